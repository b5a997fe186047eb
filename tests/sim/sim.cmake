# The simulator: the real core, holder and raft room over our own in-memory raft_io, seeded. No libuv, no sockets, no clock.
function(sim_library name)
  add_library(${name} STATIC ${ARGN})
  target_compile_options(${name} PRIVATE $<$<CONFIG:Debug>:-O1>) # unlike the other tests, the simulator computes for minutes
  target_compile_options(${name} PRIVATE "SHELL:-iquote ${CMAKE_SOURCE_DIR}" "SHELL:-iquote ${CMAKE_SOURCE_DIR}/coordinator")
endfunction()

sim_library(sim_raft sim/sim.c sim/net.c sim/disk.c sim/arena.c sim/raft_io_mem.c sim/cluster.c sim/chaos.c
            sim/member_chaos.c)
target_link_libraries(sim_raft PUBLIC coord_raft_core)
coord_test(test_raft_io_mem sim SOURCES sim/test_raft_io_mem.c LINKS sim_raft)
coord_test(test_raft_room sim SOURCES sim/test_raft_room.c LINKS sim_raft)

sim_library(sim_cluster sim/server.c sim/server_archive.c sim/server_partner.c sim/world.c sim/world_check.c sim/outage_check.c sim/advice_check.c sim/once_check.c sim/faults.c sim/faults_loss.c sim/faults_machine.c sim/people.c sim/people_busy.c sim/status_check.c
            sim/simnode.c sim/simnode_guard.c sim/simnode_watch.c sim/simnode_steps.c ${CMAKE_SOURCE_DIR}/fencing/lease_guard/guard_rules.c
            ${CMAKE_SOURCE_DIR}/fencing/lease_guard/partner_rules.c)
target_link_libraries(sim_cluster PUBLIC sim_raft coord_node coord_api)
add_executable(sim_world sim/sim_world.c)
target_compile_options(sim_world PRIVATE "SHELL:-iquote ${CMAKE_SOURCE_DIR}" "SHELL:-iquote ${CMAKE_SOURCE_DIR}/coordinator")
target_link_libraries(sim_world PRIVATE sim_cluster)
# Under the sanitizers a few; the thousands run from the release build (tests/runner.py).
add_test(NAME sim_world_1..100 COMMAND sim_world --seeds 1..100)
set_tests_properties(sim_world_1..100 PROPERTIES LABELS sim)
coord_test(test_failover sim SOURCES sim/test_failover.c LINKS sim_cluster)
coord_test(test_submit sim SOURCES sim/test_submit.c LINKS sim_cluster)
coord_test(test_clocks sim SOURCES sim/test_clocks.c LINKS sim_cluster)
coord_test(test_failsafe sim SOURCES sim/test_failsafe.c LINKS sim_cluster)
coord_test(test_partner_rules sim SOURCES sim/test_partner_rules.c LINKS sim_cluster)
coord_test(test_handover sim SOURCES sim/test_handover.c LINKS sim_cluster)
coord_test(test_behind sim SOURCES sim/test_behind.c LINKS sim_cluster)
coord_test(test_other_service sim SOURCES sim/test_other_service.c LINKS sim_cluster)
coord_test(test_restored sim SOURCES sim/test_restored.c LINKS sim_cluster)
coord_test(test_stand_in sim SOURCES sim/test_stand_in.c LINKS sim_cluster)
coord_test(test_missed sim SOURCES sim/test_missed.c LINKS sim_cluster)
