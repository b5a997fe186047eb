coord_test(test_data_dir unit SOURCES ${CMAKE_CURRENT_LIST_DIR}/test_data_dir.c LINKS coord_fencing)
if(TARGET test_data_dir)
  target_link_options(test_data_dir PRIVATE -Wl,--wrap=clock_gettime,--wrap=statx)
endif()
