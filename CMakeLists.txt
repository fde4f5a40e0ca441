cmake_minimum_required(VERSION 3.25)
project(tikv VERSION 0.1.0 LANGUAGES C CXX)

list(APPEND CMAKE_MODULE_PATH ${CMAKE_SOURCE_DIR}/cmake)
include(Toolchain)     # compiler flags, sanitizers, linker, ccache
include(Dependencies)  # Debian packages as imported targets
include(Targets)       # tikv_library, tikv_test, tikv_binary, tikv_proto

enable_testing()

# One folder, one target.  Order is free: dependencies are named in each folder.
foreach(folder IN ITEMS proto lib server pd client operator e2e)
  if(EXISTS ${CMAKE_SOURCE_DIR}/${folder}/CMakeLists.txt)
    add_subdirectory(${folder})
  endif()
endforeach()

include(Packages)
