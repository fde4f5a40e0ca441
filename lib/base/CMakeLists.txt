# The precompiled header that most targets reuse.
tikv_add_pch(std pch.cc lib/base/pch_std.h)

tikv_library(NAME lib_base
  SOURCES boundaries.cc bytes.cc check.cc cluster_format.cc fmt_clang.cc memcomparable.cc status.cc version.cc
  DEPS absl::status absl::statusor absl::any_invocable absl::strings fmt::fmt)

# A library of its own, so that a new commit relinks only the programs that name it.
set(build_info ${CMAKE_CURRENT_BINARY_DIR}/build_info.cc)
add_custom_target(build_info_source BYPRODUCTS ${build_info} COMMENT "Reading the commit"
  COMMAND ${CMAKE_COMMAND} -Dversion=${PROJECT_VERSION} -Doutput=${build_info} -P ${CMAKE_SOURCE_DIR}/cmake/BuildInfo.cmake)
tikv_library(NAME lib_build_info PCH none SOURCES ${build_info})
add_dependencies(lib_build_info build_info_source)

tikv_test(NAME lib_base_test
  SOURCES base_test.cc boundaries_test.cc cluster_format_test.cc
  DEPS lib_base)
