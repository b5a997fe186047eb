# One small library per foreign library, so that a program links only what it uses.
file(GLOB io_sources RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} CONFIGURE_DEPENDS *.c)

# io_part(NAME MATCH LINKS...): coord_io_NAME from the sources that MATCH.
function(io_part name match)
  list(FILTER io_sources INCLUDE REGEX "^(${match})\\.c$")
  coord_room(coord_io_${name} SOURCES ${io_sources} LINKS ${ARGN})
endfunction()

io_part(base "allowed|clock|disk_file|log|refusals|secret" coord_base)
io_part(child "child" coord_io_base PkgConfig::UV)
io_part(address "address|door|shortage" coord_base)
io_part(net "address_book|kept_text|resolve|http_client|http_mailing|http_outcome|sigv4|url" coord_io_base coord_io_address PkgConfig::UV PkgConfig::CARES PkgConfig::CURL PkgConfig::OPENSSL)
io_part(dns "dns_wire" coord_io_base PkgConfig::LDNS)
io_part(pg "pg(_.*)?" coord_io_base coord_io_address PkgConfig::UV PkgConfig::PQ PkgConfig::OPENSSL)
io_part(yaml "yaml(_.*)?" coord_io_base PkgConfig::FYAML)
io_part(json "json(_.*)?" coord_io_base PkgConfig::JANSSON)
io_part(xml "xml" coord_base PkgConfig::EXPAT)
io_part(pki "pki" coord_base PkgConfig::OPENSSL)
io_part(tls "tls(_identity|_context|_expiry|_flood|_signed)?" coord_io_base PkgConfig::OPENSSL)
io_part(channel "acceptor|channel" coord_io_address coord_io_tls PkgConfig::UV)
io_part(http_call "http_call" coord_io_base coord_io_address coord_io_tls PkgConfig::CURL)

io_part(aws "aws_.*" coord_io_net coord_io_child coord_io_json coord_io_xml coord_io_http_call)

# Strict: a bare CR as a header's end and "Host : a" are known ways to smuggle a request. llhttp 9 is a library and strict by itself;
# Debian 12 has 8 as a source, which is strict when told.
pkg_check_modules(LLHTTP IMPORTED_TARGET libllhttp>=9)
if(LLHTTP_FOUND)
  add_library(coord_llhttp ALIAS PkgConfig::LLHTTP)
else()
  set(llhttp /usr/share/llhttp)
  add_library(coord_llhttp STATIC ${llhttp}/api.c ${llhttp}/http.c ${llhttp}/llhttp.c)
  target_include_directories(coord_llhttp SYSTEM PUBLIC /usr/share/include /usr/share/include/llhttp)
  target_compile_definitions(coord_llhttp PUBLIC LLHTTP_STRICT_MODE=1)
  target_compile_options(coord_llhttp PRIVATE -w)
endif()
io_part(http_server "http_server.*" coord_io_base coord_io_channel coord_llhttp)

# The supervisor stands between coordd and everything that it runs: libc only, so that it starts fast and cannot hang in a library.
add_executable(coord-supervise supervise.c)
target_compile_options(coord-supervise PRIVATE "SHELL:-iquote ${CMAKE_SOURCE_DIR}/coordinator")
target_link_libraries(coord-supervise PRIVATE coord_io_base)
# Beside coordd, which looks for it there.
set_target_properties(coord-supervise PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/coordinator)
