tikv_library(NAME lib_metrics
  SOURCES concurrency.cc metrics.cc process.cc
  DEPS lib_base prometheus-cpp::core)
target_link_libraries(lib_metrics PRIVATE absl::strings)

tikv_test(NAME lib_metrics_test
  UNEMULATED "ProcessTest.ThisProcessIsMeasured"  # QEMU fills /proc/self/stat with zeros.
  SOURCES concurrency_test.cc metrics_test.cc
  DEPS lib_metrics)
