add_library(libtikv SHARED client.cc convert.cc future.cc queue.cc raw.cc transactions.cc watch.cc)
tikv_pch(libtikv proto)
set(exports ${CMAKE_CURRENT_SOURCE_DIR}/tikv.map)
set_target_properties(libtikv PROPERTIES OUTPUT_NAME tikv EXPORT_NAME tikv LINK_DEPENDS ${exports}
                      LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)
if(NOT SKBUILD)  # A wheel has no symbolic links.
  set_target_properties(libtikv PROPERTIES SOVERSION 1)
endif()
target_compile_definitions(libtikv PRIVATE TIKV_RELEASE="${PROJECT_VERSION}")
target_include_directories(libtikv INTERFACE $<BUILD_INTERFACE:${CMAKE_CURRENT_SOURCE_DIR}>)
target_link_libraries(libtikv PRIVATE client absl::flat_hash_set)
if(NOT TIKV_SANITIZE)  # A process that loads the library may have an older libstdc++ already.
  target_link_options(libtikv PRIVATE -static-libstdc++)
endif()
# nodelete: threads that look up names may outlive a dlclose.
target_link_options(libtikv PRIVATE LINKER:--version-script=${exports} LINKER:-z,nodelete LINKER:--gc-sections)
