add_executable(lab_relay relay.c relay_queue.c)
add_executable(lab_writer writer.c)
target_link_libraries(lab_writer PRIVATE PkgConfig::PQ PkgConfig::LDNS pthread)
