#include "server/control/data_directory.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sysexits.h>

#include "lib/base/status.h"
#include "lib/sim/file_system.h"
#include "lib/sim/manual_clock.h"

namespace tikv::server {
namespace {

class DataDirectoryTest : public testing::Test {
 protected:
  DataDirectoryTest() { config_.storage.data_dir = "/data"; }

  DataDirectory Directory(config::DataIdentity expected = {}) {
    return {&config_, expected, &files_, &clock_, &log_};
  }

  NodeConfig config_;
  sim::SimFileSystem files_{Random(1)};
  sim::ManualClock clock_;
  log::Logger log_;
};

TEST_F(DataDirectoryTest, HasOneOwnerAtATime) {
  {
    DataDirectory first = Directory();
    ASSERT_TRUE(first.Lock().ok());
    EXPECT_THAT(Directory().Lock().ToString(), testing::HasSubstr("in use by another"));
  }
  EXPECT_TRUE(Directory().Lock().ok());
}

TEST_F(DataDirectoryTest, RefusesPdsDirectory) {
  ASSERT_TRUE(files_.CreateDirs("/data/region-meta").ok());
  EXPECT_THAT(Directory().Lock().ToString(), testing::HasSubstr("belongs to a PD member"));
}

TEST_F(DataDirectoryTest, ALogIsLostOnlyIfItIsInNeitherPlace) {
  config_.raft_engine.dir = "/raft";
  const absl::Status missing = FailedPrecondition("no log");
  const DataDirectory directory = Directory({.server_id = 1});
  EXPECT_EQ(config::ExitCodeOf(directory.ExplainMissingLog(missing)), EX_NOINPUT);
  EXPECT_EQ(Directory().ExplainMissingLog(missing), missing);

  ASSERT_TRUE(files_.CreateDirs("/data/raft-engine").ok());
  ASSERT_TRUE(WriteFileAtomic(&files_, "/data/raft-engine/1.log", "entries").ok());
  EXPECT_EQ(directory.ExplainMissingLog(missing), missing);
}

}  // namespace
}  // namespace tikv::server
