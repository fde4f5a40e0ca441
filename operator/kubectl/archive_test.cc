#include "operator/kubectl/archive.h"

#include <absl/strings/escaping.h>
#include <gtest/gtest.h>

#include "lib/env/posix/program.h"

namespace tikv_operator::kubectl {
namespace {

TEST(ArchiveTest, TarReadsEveryFileBack) {
  const Files files = {{"empty", ""},
                       {"logs/block", std::string(512, 'b')},
                       {std::string(96, 'n'), "the longest short name"},
                       {std::string(253, 'p') + "/tikv.log", std::string(513, '\0')}};
  const std::string archive = absl::Base64Escape(TarGzip("top", files, absl::UnixEpoch()).value());
  for (const auto& [path, data] : files) {
    const tikv::Program tar{{"sh", "-c", "echo $0 | base64 -d | tar xzOf - top/$1", archive, path}};
    EXPECT_EQ(tikv::OutputOf(tar, [] { return false; }).value_or("failed"), data) << path;
  }
}

}  // namespace
}  // namespace tikv_operator::kubectl
