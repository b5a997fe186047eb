coord_test(test_log unit SOURCES ${CMAKE_CURRENT_LIST_DIR}/test_log.c LINKS coord_io_base)
coord_test(test_door unit SOURCES ${CMAKE_CURRENT_LIST_DIR}/test_door.c LINKS coord_io_address)
coord_test(test_address_book unit SOURCES ${CMAKE_CURRENT_LIST_DIR}/test_address_book.c LINKS coord_io_net)
coord_test(test_sigv4 unit SOURCES ${CMAKE_CURRENT_LIST_DIR}/test_sigv4.c LINKS coord_io_net)
