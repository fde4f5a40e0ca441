# The precompiled header that most targets reuse.
tikv_add_pch(std pch.cc lib/base/pch_std.h)

tikv_library(NAME lib_base
  SOURCES bytes.cc check.cc fmt_clang.cc memcomparable.cc status.cc version.cc
  DEPS absl::status absl::statusor absl::any_invocable absl::strings fmt::fmt)

tikv_test(NAME lib_base_test
  SOURCES base_test.cc
  DEPS lib_base)
