if(TARGET coord_core)
  coord_room(core_fixture SOURCES ${CMAKE_CURRENT_LIST_DIR}/core_apply.c ${CMAKE_CURRENT_LIST_DIR}/core_fixture.c ${CMAKE_CURRENT_LIST_DIR}/core_leader_fixture.c LINKS coord_core cmocka)
  set(core_tests admission clocks mark partner partner_paused promotion rejoin rival glass standby policy opinion lease certificate verdict gates operation plan switch_off state fsm_cluster fsm_lease fsm_operation promises takeover runbook outage
      drill drill_stay drill_sync isolated schedule early others executor leader leader_drive leader_successor give_up members switchover)
  foreach(module ${core_tests})
    coord_test(test_core_${module} unit SOURCES ${CMAKE_CURRENT_LIST_DIR}/test_core_${module}.c LINKS core_fixture)
  endforeach()
endif()
if(TARGET coord_node)
  coord_test(test_kept_states unit SOURCES ${CMAKE_CURRENT_LIST_DIR}/test_kept_states.c ${CMAKE_CURRENT_LIST_DIR}/kept_fixture.c
             LINKS core_fixture coord_daemon)
  coord_test(test_kept_reports unit SOURCES ${CMAKE_CURRENT_LIST_DIR}/test_kept_reports.c ${CMAKE_CURRENT_LIST_DIR}/kept_fixture.c
             LINKS core_fixture coord_daemon)
  foreach(module holder holder_identity holder_partner holder_promises)
    coord_test(test_${module} unit SOURCES ${CMAKE_CURRENT_LIST_DIR}/test_${module}.c ${CMAKE_CURRENT_LIST_DIR}/holder_fixture.c LINKS core_fixture coord_node)
  endforeach()
  coord_test(test_node_missed unit SOURCES ${CMAKE_CURRENT_LIST_DIR}/test_node_missed.c LINKS core_fixture coord_node)
  coord_test(test_node_rejoin unit SOURCES ${CMAKE_CURRENT_LIST_DIR}/test_node_rejoin.c LINKS core_fixture coord_node)
  coord_test(test_node_watch unit SOURCES ${CMAKE_CURRENT_LIST_DIR}/test_node_watch.c LINKS core_fixture coord_node)
  coord_test(test_promise unit SOURCES ${CMAKE_CURRENT_LIST_DIR}/test_promise.c
             LINKS core_fixture coord_node)
endif()
