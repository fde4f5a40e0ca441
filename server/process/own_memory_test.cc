#include "server/process/own_memory.h"

#include <gtest/gtest.h>

#include "lib/env/posix/file_system.h"

namespace tikv::server {
namespace {

TEST(OwnMemoryTest, SeesWhatIsTaken) {
  constexpr size_t kBytes = size_t{64} << 20;
  PosixFileSystem files;
  OwnMemory memory(&files);
  const uint64_t before = memory.Resident();
  const std::string taken(kBytes, 'x');
  EXPECT_GE(memory.Resident(), before + kBytes / 2) << taken.back();
}

}  // namespace
}  // namespace tikv::server
