cmake_minimum_required(VERSION 4.4)
file(STRINGS VERSION release)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS VERSION)
project(tikv VERSION ${release} LANGUAGES C CXX)

option(TIKV_CLIENT_ONLY "Build only the C library and the C++ driver, which need just client/deps.txt" OFF)

list(APPEND CMAKE_MODULE_PATH ${CMAKE_SOURCE_DIR}/cmake)
include(Toolchain)     # compiler flags, sanitizers, linker, ccache
include(Dependencies)  # Debian packages as imported targets
include(Targets)       # tikv_library, tikv_test, tikv_binary, tikv_proto

if(TIKV_CLIENT_ONLY)
  foreach(folder IN ITEMS proto protocol lib/base lib/encryption lib/env lib/pdchannel lib/rpc lib/tls)
    add_subdirectory(${folder} EXCLUDE_FROM_ALL)
  endforeach()
  add_subdirectory(client)
  return()
endif()

include(Runtime)
enable_testing()

# One folder, one target.  Order is free: dependencies are named in each folder.
foreach(folder IN ITEMS proto lib protocol server pd client backup)
  add_subdirectory(${folder})
endforeach()
if(TIKV_OPERATOR)
  add_subdirectory(operator)
endif()
if(TIKV_TESTS)
  add_subdirectory(e2e)
endif()

include(Packages)
