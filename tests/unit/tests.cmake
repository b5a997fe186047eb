# What the tests themselves rely on: the judge of the soak must find what it must, and no more; a second chance is for what may have one; a busy machine gets no more jobs.
foreach(name soak_judge second_chance side_by_side)
  add_test(NAME ${name} COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_LIST_DIR}/test_${name}.py -v)
  set_tests_properties(${name} PROPERTIES LABELS unit)
endforeach()
