foreach(folder IN ITEMS plan checkers invariants marks loads pd world runner mutants)
  add_subdirectory(${folder})
endforeach()

tikv_binary(NAME sim COLD PCH proto
  SOURCES main.cc
  DEPS e2e_sim_marks e2e_sim_runner)
