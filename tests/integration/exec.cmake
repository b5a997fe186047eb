if(TARGET coord_action AND TARGET lease_guard)
  coord_test(test_exec_steps integration SOURCES ${CMAKE_SOURCE_DIR}/tests/integration/test_exec_steps.c ${CMAKE_SOURCE_DIR}/tests/integration/exec_fences.c
             ${CMAKE_SOURCE_DIR}/tests/integration/exec_checks.c
             ${CMAKE_SOURCE_DIR}/tests/integration/exec_rig.c
             ${CMAKE_SOURCE_DIR}/tests/integration/dns_servers.c ${CMAKE_SOURCE_DIR}/tests/integration/script_server.c
             LINKS coord_action coord_pg_fixture)
  target_compile_definitions(test_exec_steps PRIVATE SUPERVISE_PATH="$<TARGET_FILE:coord-supervise>"
                             LEASE_GUARD_PATH="$<TARGET_FILE:lease_guard>")
  add_dependencies(test_exec_steps coord-supervise lease_guard)
endif()
if(TARGET coord_action)
  coord_test(test_names integration SOURCES ${CMAKE_CURRENT_LIST_DIR}/test_names.c ${CMAKE_CURRENT_LIST_DIR}/dns_servers.c
             ${CMAKE_CURRENT_LIST_DIR}/dns_rig.c ${CMAKE_CURRENT_LIST_DIR}/script_server.c LINKS coord_action)
  coord_test(test_requests integration SOURCES ${CMAKE_CURRENT_LIST_DIR}/test_requests.c ${CMAKE_CURRENT_LIST_DIR}/script_server.c
             LINKS coord_action)
  coord_test(test_notifier integration SOURCES ${CMAKE_CURRENT_LIST_DIR}/test_notifier.c ${CMAKE_CURRENT_LIST_DIR}/script_server.c
             LINKS coord_action)
  coord_test(test_no_leader integration SOURCES ${CMAKE_CURRENT_LIST_DIR}/test_no_leader.c ${CMAKE_CURRENT_LIST_DIR}/script_server.c
             LINKS coord_action)
  coord_test(test_checks integration SOURCES ${CMAKE_CURRENT_LIST_DIR}/test_checks.c ${CMAKE_CURRENT_LIST_DIR}/script_server.c
             LINKS coord_action)
  target_link_options(test_checks PRIVATE -Wl,--wrap=exec_change_spreads,--wrap=exec_check,--wrap=clock_now_us,--wrap=action_ready)
  coord_test(test_machines integration SOURCES ${CMAKE_CURRENT_LIST_DIR}/test_machines.c LINKS coord_action)
  target_compile_definitions(test_machines PRIVATE SUPERVISE_PATH="$<TARGET_FILE:coord-supervise>")
  add_dependencies(test_machines coord-supervise)
  coord_test(test_own_server integration SOURCES ${CMAKE_CURRENT_LIST_DIR}/test_own_server.c LINKS coord_action coord_pg_fixture)
  target_compile_definitions(test_own_server PRIVATE SUPERVISE_PATH="$<TARGET_FILE:coord-supervise>")
  add_dependencies(test_own_server coord-supervise)
  add_executable(run_action ${CMAKE_CURRENT_LIST_DIR}/run_action.c)
  target_link_libraries(run_action PRIVATE coord_action)
  target_compile_definitions(run_action PRIVATE SUPERVISE_PATH="$<TARGET_FILE:coord-supervise>")
  add_dependencies(run_action coord-supervise)
  coordd_test(route53 300)
  coordd_test(cloudflare 300)
  coordd_test(kubernetes 600)
  coordd_test(redis 120)
  coordd_test(notify 120)
  coordd_test(fence_scripts 600)
  add_executable(aws_tool ${CMAKE_CURRENT_LIST_DIR}/aws_tool.c)
  target_link_libraries(aws_tool PRIVATE coord_io_aws)
  add_dependencies(aws_tool coord-supervise)
  coordd_test(aws_identity 300)
endif()
