add_executable(test_raft_peer ${CMAKE_CURRENT_LIST_DIR}/test_raft_peer.c)
target_compile_options(test_raft_peer PRIVATE "SHELL:-iquote ${CMAKE_SOURCE_DIR}" "SHELL:-iquote ${CMAKE_SOURCE_DIR}/coordinator")
target_link_libraries(test_raft_peer PRIVATE coord_raft)
add_library(test_raft_harness STATIC ${CMAKE_CURRENT_LIST_DIR}/test_raft_harness.c)
target_compile_options(test_raft_harness PRIVATE "SHELL:-iquote ${CMAKE_SOURCE_DIR}" "SHELL:-iquote ${CMAKE_SOURCE_DIR}/coordinator")
target_link_libraries(test_raft_harness PUBLIC tls_fixture coord_raft)
target_compile_definitions(test_raft_harness PRIVATE RAFT_PEER_PATH="$<TARGET_FILE:test_raft_peer>")
add_dependencies(test_raft_harness test_raft_peer)
coord_test(test_raft_cluster integration SOURCES ${CMAKE_CURRENT_LIST_DIR}/test_raft_cluster.c LINKS test_raft_harness)
set_tests_properties(test_raft_cluster PROPERTIES TIMEOUT 600)
coord_test(test_raft_transport integration SOURCES ${CMAKE_CURRENT_LIST_DIR}/test_raft_transport.c LINKS coord_raft tls_fixture)
coord_test(test_raft_messages integration SOURCES ${CMAKE_CURRENT_LIST_DIR}/test_raft_messages.c LINKS coord_raft tls_fixture)
coord_test(test_raft_storage integration SOURCES ${CMAKE_CURRENT_LIST_DIR}/test_raft_storage.c
           ${CMAKE_CURRENT_LIST_DIR}/test_raft_dir.c
           LINKS test_raft_harness coord_raft)
set_tests_properties(test_raft_storage PROPERTIES TIMEOUT 600)
coord_test(test_raft_damage integration SOURCES ${CMAKE_CURRENT_LIST_DIR}/test_raft_damage.c
           ${CMAKE_CURRENT_LIST_DIR}/test_raft_dir.c
           LINKS test_raft_harness coord_raft)
set_tests_properties(test_raft_damage PROPERTIES TIMEOUT 600)
coord_test(test_raft_forgot integration SOURCES ${CMAKE_CURRENT_LIST_DIR}/test_raft_forgot.c LINKS test_raft_harness)
set_tests_properties(test_raft_forgot PROPERTIES TIMEOUT 600)
add_executable(faultfs ${CMAKE_SOURCE_DIR}/tests/faultfs/faultfs.c ${CMAKE_SOURCE_DIR}/tests/faultfs/store.c)
coord_test(test_raft_disk integration SOURCES ${CMAKE_CURRENT_LIST_DIR}/test_raft_disk.c
           ${CMAKE_CURRENT_LIST_DIR}/fault_disk.c LINKS test_raft_harness)
target_compile_definitions(test_raft_disk PRIVATE FAULTFS_PATH="$<TARGET_FILE:faultfs>")
add_dependencies(test_raft_disk faultfs)
set_tests_properties(test_raft_disk PROPERTIES TIMEOUT 180)
coord_test(test_raft_failed_write integration SOURCES ${CMAKE_CURRENT_LIST_DIR}/test_raft_failed_write.c LINKS coord_raft)
