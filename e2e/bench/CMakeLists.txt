# Benchmarks, built when asked for by name.
foreach(folder IN ITEMS clients disk libs locks operator pd)
  if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${folder}/CMakeLists.txt)
    add_subdirectory(${folder} EXCLUDE_FROM_ALL)
  endif()
endforeach()
