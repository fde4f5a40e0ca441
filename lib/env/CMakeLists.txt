tikv_library(NAME lib_env
  SOURCES file_system.cc random.cc threads.cc
  DEPS lib_base)
foreach(folder IN ITEMS posix)
  if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${folder}/CMakeLists.txt)
    add_subdirectory(${folder})
  endif()
endforeach()
tikv_test(NAME lib_env_test SOURCES pacer_test.cc token_bucket_test.cc DEPS lib_env)
