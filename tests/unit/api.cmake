if(TARGET coord_api)
  add_library(api_fixture STATIC ${CMAKE_CURRENT_LIST_DIR}/api_fixture.c ${CMAKE_CURRENT_LIST_DIR}/program.c)
  target_link_libraries(api_fixture PUBLIC coord_api coord_io_http_call tls_fixture)
  foreach(name test_api test_api_config test_api_members test_api_metrics test_api_tls)
    coord_test(${name} unit SOURCES ${CMAKE_CURRENT_LIST_DIR}/${name}.c LINKS api_fixture)
  endforeach()
  foreach(name test_coordctl test_coordctl_line test_coordctl_drill test_coordctl_plan test_coordctl_remote test_coordctl_report)
    coord_test(${name} unit SOURCES ${CMAKE_CURRENT_LIST_DIR}/${name}.c LINKS api_fixture)
    target_compile_definitions(${name} PRIVATE COORDCTL="$<TARGET_FILE:coordctl>"
                               COMPLETION="${CMAKE_SOURCE_DIR}/packaging/coordctl.bash")
    add_dependencies(${name} coordctl)
  endforeach()
  coord_test(test_ctl_call unit SOURCES ${CMAKE_CURRENT_LIST_DIR}/test_ctl_call.c LINKS coord_ctl)
  target_link_options(test_ctl_call PRIVATE -Wl,--wrap=ctl_request,--wrap=clock_now_us,--wrap=usleep)
  foreach(name test_api_judge test_api_links test_api_plan test_api_primary)
    coord_test(${name} unit SOURCES ${CMAKE_CURRENT_LIST_DIR}/${name}.c LINKS core_fixture coord_api)
  endforeach()
  coord_test(test_daemon_describe unit SOURCES ${CMAKE_CURRENT_LIST_DIR}/test_daemon_describe.c
             ${CMAKE_SOURCE_DIR}/coordinator/daemon/daemon_describe.c ${CMAKE_SOURCE_DIR}/coordinator/daemon/daemon_watch.c
             LINKS coord_api coord_probe coord_raft coord_postgres)
endif()

# What wakes people, against invented series: no server runs.
add_test(NAME alerts COMMAND promtool test rules ${CMAKE_CURRENT_LIST_DIR}/alerts_test.yaml)
set_tests_properties(alerts PROPERTIES LABELS unit)
