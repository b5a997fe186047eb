# A coordd that knows a cluster version which does not exist yet: the other side of a rolling upgrade.
add_executable(coordd_next e2e/next_version.c ${CMAKE_SOURCE_DIR}/coordinator/coordd.c)
target_compile_definitions(coordd_next PRIVATE COORD_VERSION="next")
target_link_libraries(coordd_next PRIVATE coord_daemon)
