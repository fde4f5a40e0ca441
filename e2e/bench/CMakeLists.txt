# Benchmarks, built when asked for by name.
foreach(folder IN ITEMS libs locks operator pd)
  if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${folder}/CMakeLists.txt)
    add_subdirectory(${folder} EXCLUDE_FROM_ALL)
  endif()
endforeach()

# That the program itself works: a few lines, a second each, no figure checked.
add_test(NAME e2e_bench
  COMMAND sh -c "go build -o ${CMAKE_BINARY_DIR}/bench ./bench &&
    ${CMAKE_BINARY_DIR}/bench --bin ${E2E_BIN} --quick --out ${CMAKE_BINARY_DIR}/bench-smoke/1.json \\
      --lines '^1store/(get/batched|put/unary|ycsb-a)/16$|^1store/txn/(scan|hot-key)/|^sql/(like|top-n)|^tso/one|^heartbeat|^start/empty' &&
    ${CMAKE_BINARY_DIR}/bench report ${CMAKE_BINARY_DIR}/bench-smoke/1.json"
  WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR}/..)
add_test(NAME e2e_bench_unit COMMAND go test -count=1 ./bench
  WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR}/..)
set_tests_properties(e2e_bench e2e_bench_unit PROPERTIES LABELS e2e TIMEOUT 300)
