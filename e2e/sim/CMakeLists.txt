foreach(folder IN ITEMS plan checkers invariants marks loads pd world runner mutants)
  add_subdirectory(${folder})
endforeach()

tikv_binary(NAME sim COLD PCH proto
  SOURCES main.cc
  DEPS e2e_sim_marks e2e_sim_runner)

# A sample of seeds, the plans that are kept, and whether a seed is all that a run depends on.
add_test(NAME e2e_sim_seeds COMMAND sim --from 1 --count 30 --no-shrink)
add_test(NAME e2e_sim_beyond_tolerance COMMAND sim --beyond-tolerance --from 1 --count 4 --no-shrink)
add_test(NAME e2e_sim_disasters COMMAND sim --disaster --from 1 --count 9 --no-shrink)
add_test(NAME long_sim_disasters COMMAND sim --disaster --from 1 --count 100 --no-shrink)
add_test(NAME long_sim_seeds COMMAND sim --from 1 --count 200 --no-shrink)
add_test(NAME long_sim_beyond_tolerance COMMAND sim --beyond-tolerance --from 1 --count 20 --no-shrink)
set_tests_properties(long_sim_disasters long_sim_seeds long_sim_beyond_tolerance PROPERTIES LABELS long TIMEOUT 900 PROCESSORS 2)
add_test(NAME e2e_sim_specs COMMAND sim --specs ${CMAKE_CURRENT_SOURCE_DIR}/specs --no-shrink)
add_test(NAME e2e_sim_twice COMMAND sim --twice --from 1 --count 4)
# Later seeds that found bugs with raw workloads; `git log --grep` tells which.
foreach(seed IN ITEMS 150 205 329 370 397 1017 1053 5197 100019 100041 100084 200018 900030
             1798012100 1798014403 1798043912 1798045388 1798050304 1798058404 1798067969
             1798074775 1798076618 1798077099 1798078927)
  add_test(NAME e2e_sim_seed_${seed} COMMAND sim --api raw --seed ${seed} --no-shrink)
  set_tests_properties(e2e_sim_seed_${seed} PROPERTIES LABELS e2e TIMEOUT 120)
endforeach()
# The same with transactions.
add_test(NAME e2e_sim_seed_1798350550 COMMAND sim --api txn --seed 1798350550 --no-shrink)
# A replica that had lost half a snapshot voted for one that was removed.
add_test(NAME e2e_sim_seed_1798365954 COMMAND sim --seed 1798365954 --no-shrink)
# A dry run left out a region whose quorum existed only on paper.
add_test(NAME e2e_sim_disaster_227 COMMAND sim --disaster --seed 227 --no-shrink)
# A forced split displaced a real region in PD.
add_test(NAME e2e_sim_disaster_305 COMMAND sim --disaster --seed 305 --no-shrink)
set_tests_properties(e2e_sim_seed_1798350550 e2e_sim_seed_1798365954 e2e_sim_disaster_227 e2e_sim_disaster_305
                     PROPERTIES LABELS e2e TIMEOUT 120)
set_tests_properties(e2e_sim_disasters e2e_sim_seeds e2e_sim_beyond_tolerance e2e_sim_specs e2e_sim_twice
                     PROPERTIES LABELS e2e TIMEOUT 900 PROCESSORS 2)
