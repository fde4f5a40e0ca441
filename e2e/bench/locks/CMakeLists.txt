# libtikv_lock_counts.so, which the line `threads` preloads into the store.
add_library(tikv_lock_counts SHARED lock_counts.cc)
set_target_properties(tikv_lock_counts PROPERTIES LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)
target_link_libraries(tikv_lock_counts PRIVATE ${CMAKE_DL_LIBS})
