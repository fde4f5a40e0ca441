tikv_library(NAME lib_engine_conformance
  SOURCES bodies.cc
  DEPS lib_engine_mem lib_engine_rocks lib_env_posix)
tikv_test(NAME lib_engine_conformance_test OPTIMIZE
  SOURCES conformance_test.cc differential_test.cc
  DEPS lib_engine_conformance)

# The long run, on all cores: other seeds than those above.
foreach(seed IN ITEMS 1000 2000)
  add_test(NAME long_engine_differential_${seed}
    COMMAND lib_engine_conformance_test --gtest_filter=DifferentialTest.RocksAndMemAgree)
  set_tests_properties(long_engine_differential_${seed} PROPERTIES LABELS long TIMEOUT 900
    ENVIRONMENT "TIKV_SEED=${seed};TIKV_DIFFERENTIAL_OPS=5000000")
endforeach()
