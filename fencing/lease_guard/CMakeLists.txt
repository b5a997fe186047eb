# The PostgreSQL extension. It is loaded into somebody else's process: no sanitizers, PostgreSQL's own code generation flags, and none of
# our libraries. The room's flags replace the project's; PostgreSQL's headers are system headers, so our warnings judge our code alone.
find_program(PG_CONFIG pg_config REQUIRED DOC "of the PostgreSQL that lease_guard is built for")
foreach(item includedir-server pkglibdir sharedir bindir)
  execute_process(COMMAND ${PG_CONFIG} --${item} OUTPUT_VARIABLE pg_${item} OUTPUT_STRIP_TRAILING_WHITESPACE
                  COMMAND_ERROR_IS_FATAL ANY)
endforeach()
set(COORD_PG_INCLUDE_DIR ${pg_includedir-server} CACHE INTERNAL "PostgreSQL's server headers")
set(COORD_PG_BINDIR ${pg_bindir} CACHE INTERNAL "programs of the PostgreSQL that lease_guard is built for")

# coord_postgres_module(NAME SOURCES...): a library that PostgreSQL loads.
function(coord_postgres_module name)
  add_library(${name} MODULE ${ARGN})
  set_target_properties(${name} PROPERTIES PREFIX "" COMPILE_OPTIONS "" LINK_OPTIONS "")
  target_include_directories(${name} SYSTEM PRIVATE ${COORD_PG_INCLUDE_DIR})
  target_compile_options(${name} PRIVATE -Wall -Wextra -Wconversion -Wshadow -Wstrict-prototypes -Wmissing-prototypes -Wvla -Wformat=2
                         -Werror -fno-common -fno-strict-aliasing -fwrapv)
  if(COORD_HARDEN)
    target_compile_options(${name} PRIVATE ${COORD_FORTIFY} -fstack-protector-strong -fstack-clash-protection)
    target_link_options(${name} PRIVATE -Wl,-z,relro,-z,now)
  endif()
endfunction()

coord_postgres_module(lease_guard lease_guard.c guard_clock.c guard_rules.c guard_state.c guard_commit.c guard_protocol.c guard_worker.c
                      guard_sql.c guard_lock.c guard_clients.c guard_held.c guard_holding.c guard_partner.c partner_rules.c guard_timeline.c guard_seal.c guard_volumes.c break_glass.c clone_mark.c)
target_link_options(lease_guard PRIVATE -Wl,--version-script=${CMAKE_CURRENT_SOURCE_DIR}/lease_guard.map -Wl,--no-undefined-version)
set_target_properties(lease_guard PROPERTIES LINK_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/lease_guard.map)

install(TARGETS lease_guard LIBRARY DESTINATION ${pg_pkglibdir})
install(FILES lease_guard.control lease_guard--1.0.sql DESTINATION ${pg_sharedir}/extension)
