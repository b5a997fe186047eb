# lease_guard's clock, over clocks of the test's own.
coord_test(test_lease_guard_clock integration
           SOURCES ${CMAKE_CURRENT_LIST_DIR}/test_lease_guard_clock.c ${CMAKE_SOURCE_DIR}/fencing/lease_guard/guard_clock.c)
target_include_directories(test_lease_guard_clock PRIVATE ${CMAKE_CURRENT_LIST_DIR}/lease_guard_stub
                           ${CMAKE_SOURCE_DIR}/fencing/lease_guard)
target_link_options(test_lease_guard_clock PRIVATE -Wl,--wrap=clock_gettime)

# An extension with a worker of its own, which the guard must not take for one of PostgreSQL's.
coord_postgres_module(test_lease_guard_worker ${CMAKE_CURRENT_LIST_DIR}/test_lease_guard_worker.c)

# lease_guard on a real server.
foreach(subject commit after_flush server socket setup peers clients holding partner timelines seal clone)
  add_test(NAME lease_guard_${subject}
           COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_LIST_DIR}/test_lease_guard_${subject}.py -v)
  set_tests_properties(lease_guard_${subject} PROPERTIES LABELS integration TIMEOUT 600
                       ENVIRONMENT "LEASE_GUARD_SO=$<TARGET_FILE:lease_guard>;TEST_WORKER_SO=$<TARGET_FILE:test_lease_guard_worker>;PG_BINDIR=${COORD_PG_BINDIR}")
endforeach()

# coord-rejoin, with the same servers.
add_test(NAME rejoin COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_LIST_DIR}/test_rejoin.py -v)
add_test(NAME rejoin_saved COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_LIST_DIR}/test_rejoin_saved.py -v)
add_test(NAME rejoin_histories COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_LIST_DIR}/test_rejoin_histories.py -v)
add_test(NAME rejoin_standbys COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_LIST_DIR}/test_rejoin_standbys.py -v)
add_test(NAME rejoin_files COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_LIST_DIR}/test_rejoin_files.py -v)
add_test(NAME rejoin_tablespaces COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_LIST_DIR}/test_rejoin_tablespaces.py -v)
add_test(NAME rejoin_layouts COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_LIST_DIR}/test_rejoin_layouts.py -v)
set_tests_properties(rejoin rejoin_saved rejoin_histories rejoin_standbys rejoin_files rejoin_layouts rejoin_tablespaces PROPERTIES LABELS integration TIMEOUT 600
                     ENVIRONMENT "LEASE_GUARD_SO=$<TARGET_FILE:lease_guard>;PG_BINDIR=${COORD_PG_BINDIR};COORD_REJOIN=${CMAKE_SOURCE_DIR}/postgres/rejoin.sh")

# coord-clone, likewise.
add_test(NAME clone COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_LIST_DIR}/test_clone.py -v)
set_tests_properties(clone PROPERTIES LABELS integration TIMEOUT 600
                     ENVIRONMENT "LEASE_GUARD_SO=$<TARGET_FILE:lease_guard>;PG_BINDIR=${COORD_PG_BINDIR};COORD_CLONE=${CMAKE_SOURCE_DIR}/postgres/clone.sh")
