tikv_library(NAME lib_engine_conformance
  SOURCES bodies.cc
  DEPS lib_engine_mem lib_engine_rocks lib_env_posix)
tikv_test(NAME lib_engine_conformance_test OPTIMIZE
  SOURCES conformance_test.cc differential_test.cc
  DEPS lib_engine_conformance)
