cmake_minimum_required(VERSION 3.25)
project(coord VERSION 0.1.0 LANGUAGES C)

# One static library per room; a room links only the rooms it may include (docs/style.md), so a forbidden call does not link.
set(CMAKE_C_STANDARD 11)
set(CMAKE_C_STANDARD_REQUIRED ON)
set(CMAKE_C_EXTENSIONS OFF)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
set(CMAKE_POSITION_INDEPENDENT_CODE ON)

option(COORD_SANITIZE "AddressSanitizer and UndefinedBehaviorSanitizer" OFF)
option(COORD_HARDEN "hardening flags of a release build" OFF)

add_compile_definitions(_GNU_SOURCE)
add_compile_options(-Wall -Wextra -Wconversion -Wshadow -Wswitch-enum -Wstrict-prototypes -Wmissing-prototypes -Wvla
                    -Wformat=2 -Wno-format-zero-length -Werror -fno-common)
# An update of a library (expat 2.9 in Debian 13) may call functions old that its last version had no others for: no reason not to build.
add_compile_options(-Wno-error=deprecated-declarations)
set(COORD_BOUNDS $<IF:$<C_COMPILER_ID:GNU>,bounds-strict,bounds>) # GCC's `bounds` leaves out the last member of a struct
if(COORD_SANITIZE)
  add_compile_options(-fsanitize=address,undefined,${COORD_BOUNDS} -fno-sanitize-recover=all -fno-omit-frame-pointer)
  add_link_options(-fsanitize=address,undefined)
endif()
if(COORD_HARDEN)
  if(NOT CMAKE_C_FLAGS MATCHES _FORTIFY_SOURCE) # a packager may ask for more
    set(COORD_FORTIFY -U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=2)
  endif()
  add_compile_options(${COORD_FORTIFY} -fstack-protector-strong -fstack-clash-protection)
  # A false leader chooses every number in the state. An index beyond its array ends the program, as a failed assertion does. This needs no library.
  add_compile_options(-fsanitize=${COORD_BOUNDS} -fsanitize-undefined-trap-on-error)
  add_link_options(-Wl,-z,relro,-z,now)
endif()

find_package(PkgConfig REQUIRED)
pkg_check_modules(UV REQUIRED IMPORTED_TARGET libuv)
pkg_check_modules(RAFT REQUIRED IMPORTED_TARGET raft=0.22.1) # raft/ knows this version's defects and trace texts: docs/decisions/0001
pkg_check_modules(PQ REQUIRED IMPORTED_TARGET libpq)
pkg_check_modules(CURL REQUIRED IMPORTED_TARGET libcurl>=7.88)
pkg_check_modules(CARES REQUIRED IMPORTED_TARGET libcares)
pkg_check_modules(LDNS REQUIRED IMPORTED_TARGET ldns)
pkg_check_modules(FYAML REQUIRED IMPORTED_TARGET libfyaml)
pkg_check_modules(EXPAT REQUIRED IMPORTED_TARGET expat)
pkg_check_modules(JANSSON REQUIRED IMPORTED_TARGET jansson)
pkg_check_modules(OPENSSL REQUIRED IMPORTED_TARGET openssl>=3.0)

# coord_room(NAME SOURCES... LINKS...): the source root goes on -iquote, never -I: our folder raft/ stands beside <raft/uv.h>.
function(coord_room name)
  cmake_parse_arguments(ROOM "" "" "SOURCES;LINKS" ${ARGN})
  add_library(${name} STATIC ${ROOM_SOURCES})
  target_compile_options(${name} PUBLIC "SHELL:-iquote ${CMAKE_SOURCE_DIR}" "SHELL:-iquote ${CMAKE_SOURCE_DIR}/coordinator")
  target_link_libraries(${name} PUBLIC ${ROOM_LINKS})
endfunction()

enable_testing()
# coord_test(NAME KIND SOURCES... LINKS...): a cmocka program, run by tests/run under its KIND (unit, sim, integration).
function(coord_test name kind)
  cmake_parse_arguments(TEST "" "" "SOURCES;LINKS" ${ARGN})
  add_executable(${name} ${TEST_SOURCES})
  target_compile_options(${name} PRIVATE "SHELL:-iquote ${CMAKE_SOURCE_DIR}" "SHELL:-iquote ${CMAKE_SOURCE_DIR}/coordinator")
  target_link_libraries(${name} PRIVATE ${TEST_LINKS} test_main)
  add_test(NAME ${name} COMMAND ${name})
  set_tests_properties(${name} PROPERTIES LABELS ${kind})
endfunction()

foreach(room coordinator/base coordinator/core coordinator/io raft coordinator/probe coordinator/node postgres dns fencing
             fencing/lease_guard deploy coordinator/action coordinator/config coordinator/api coordinator/ctl coordinator/daemon
             coordinator lab)
  add_subdirectory(${room})
endforeach()
pkg_check_modules(CMOCKA cmocka)
if(CMOCKA_FOUND)
  add_subdirectory(tests)
else()
  message(STATUS "The tests are left out: `packaging/install-deps test` installs what they need")
endif()
