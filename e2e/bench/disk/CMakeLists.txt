# libtikv_slow_disk.so, which the `cold/` lines preload into the store.
add_library(tikv_slow_disk SHARED slow_disk.cc)
set_target_properties(tikv_slow_disk PROPERTIES LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)
