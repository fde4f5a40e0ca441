tikv_library(NAME lib_sim
  SOURCES fibers.cc file_image.cc file_system.cc machine_clock.cc network.cc network_stream.cc probes.cc scheduler.cc
  DEPS lib_env)
tikv_test(NAME lib_sim_test
  SOURCES file_system_test.cc network_test.cc probes_test.cc scheduler_test.cc
  DEPS lib_sim)
