#include "server/node/own_memory.h"

#include <gtest/gtest.h>

#include "lib/env/posix/file_system.h"
#include "lib/env/posix/machine.h"
#include "server/node/config.h"

namespace tikv::server {
namespace {

TEST(MemoryLimit, IsWhatIsAskedForOrThreeQuartersAndNeverMoreThanThereIs) {
  PosixFileSystem files;
  const uint64_t all = MachineMemory(&files);
  NodeConfig config;
  config.machine.memory_bytes = all;
  EXPECT_EQ(config.memory_limit(), all / 4 * 3);
  config.memory_usage_limit = Size::MiB(256);
  EXPECT_EQ(config.memory_limit(), uint64_t{256} << 20);
  config.memory_usage_limit = Size{all + 1};
  EXPECT_EQ(config.memory_limit(), all);
}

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
