foreach(folder IN ITEMS types codec expr exec analyze)
  add_subdirectory(${folder})
endforeach()

tikv_library(NAME server_coprocessor
  SOURCES endpoint.cc range_scanner.cc region_task.cc request_metrics.cc
  DEPS server_coprocessor_analyze server_coprocessor_exec server_storage_txn lib_metrics
  PCH proto)

tikv_test(NAME server_coprocessor_test
  SOURCES analyze/analyze_test.cc analyze/sketches_test.cc endpoint_test.cc exec/query_test.cc
  DEPS server_coprocessor lib_engine_mem lib_env_posix lib_sim
  PCH proto)
