tikv_library(NAME lib_engine
  SOURCES batch_prefetcher.cc engine.cc write_batch.cc
  DEPS lib_base lib_env)
foreach(folder IN ITEMS mem rocks conformance)
  if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${folder}/CMakeLists.txt)
    add_subdirectory(${folder})
  endif()
endforeach()
