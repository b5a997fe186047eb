add_library(coord_pg_fixture STATIC ${CMAKE_SOURCE_DIR}/tests/integration/pg_fixture.c)
target_compile_options(coord_pg_fixture PRIVATE "SHELL:-iquote ${CMAKE_SOURCE_DIR}")
target_compile_definitions(coord_pg_fixture PUBLIC PG_BIN_DIR="${COORD_PG_BINDIR}")
target_compile_definitions(coord_pg_fixture PRIVATE SETUP_SQL="${CMAKE_SOURCE_DIR}/examples/setup.sql")
target_link_libraries(coord_pg_fixture PUBLIC PkgConfig::PQ PkgConfig::UV)

coord_test(test_postgres integration SOURCES ${CMAKE_SOURCE_DIR}/tests/integration/test_postgres.c
           LINKS coord_postgres coord_pg_fixture)

coord_test(test_postgres_unsever integration SOURCES ${CMAKE_SOURCE_DIR}/tests/integration/test_postgres_unsever.c
           LINKS coord_postgres coord_pg_fixture)

coord_test(test_postgres_slots integration SOURCES ${CMAKE_SOURCE_DIR}/tests/integration/test_postgres_slots.c
           LINKS coord_postgres coord_pg_fixture)

coord_test(test_postgres_summarizer integration SOURCES ${CMAKE_SOURCE_DIR}/tests/integration/test_postgres_summarizer.c
           LINKS coord_postgres coord_pg_fixture)

coord_test(test_probe_postgres integration SOURCES ${CMAKE_SOURCE_DIR}/tests/integration/test_probe_postgres.c
           LINKS coord_probe coord_pg_fixture)

coord_test(test_probe_lines integration SOURCES ${CMAKE_SOURCE_DIR}/tests/integration/test_probe_lines.c
           LINKS coord_probe coord_pg_fixture)

coord_test(test_pg_tls integration SOURCES ${CMAKE_SOURCE_DIR}/tests/integration/test_pg_tls.c
           LINKS coord_io_pg coord_io_pki coord_pg_fixture)

coord_test(test_pg integration SOURCES ${CMAKE_SOURCE_DIR}/tests/integration/test_pg.c LINKS coord_io_pg coord_pg_fixture)
if(TARGET test_probe_lines)
  target_link_options(test_probe_lines PRIVATE -Wl,--wrap=PQconnectPoll)
  target_link_options(test_pg_tls PRIVATE -Wl,--wrap=PQconnectPoll)
  target_link_options(test_pg PRIVATE -Wl,--wrap=PQconsumeInput)
endif()
