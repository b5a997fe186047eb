# The tests' own code takes longer to optimize than to run, and each of a hundred programs links most of the product.
if(COORD_SANITIZE AND NOT COORD_FUZZ)
  add_compile_options(-O0)
  find_program(COORD_MOLD mold)
  if(COORD_MOLD)
    add_link_options(-fuse-ld=mold)
  endif()
endif()

coord_room(test_main SOURCES test.c LINKS cmocka)

add_executable(beyond_array beyond_array.c)
target_link_libraries(beyond_array PRIVATE coord_core)

# Every room brings its tests in a file of its own: tests/<kind>/<room>.cmake.
file(GLOB test_lists CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*/*.cmake)
foreach(test_list ${test_lists})
  include(${test_list})
endforeach()
