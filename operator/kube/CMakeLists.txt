tikv_library(NAME operator_kube COLD
  SOURCES client.cc config.cc controller.cc events.cc exec_plugin.cc lease.cc object.cc
          reflector.cc status.cc token.cc transport.cc work_queue.cc
  DEPS operator_api lib_base lib_env_posix lib_http lib_http_rest lib_log lib_metrics absl::strings
       absl::time yaml-cpp)
tikv_library(NAME operator_kube_testing COLD
  SOURCES testing/api_server.cc testing/apply.cc testing/object_store.cc
  DEPS operator_kube)
tikv_test(NAME operator_kube_test
  UNEMULATED "TransportTest.ExplainsWhyAPluginFailed"  # Under QEMU, posix_spawn does not report a failed exec.
  SOURCES client_test.cc config_test.cc controller_test.cc events_test.cc informer_test.cc
          lease_test.cc transport_test.cc
  DEPS operator_kube operator_kube_testing lib_env_posix lib_sim
  ENVIRONMENT "LSAN_OPTIONS=print_suppressions=0:suppressions=${CMAKE_SOURCE_DIR}/cmake/lsan.supp")
