#include "server/config/live_config.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>

#include "lib/base/status.h"
#include "lib/env/posix/file_system.h"

namespace tikv::server {
namespace {

using testing::HasSubstr;

class LiveConfigTest : public ::testing::Test {
 protected:
  LiveConfigTest() {
    std::string pattern = ::testing::TempDir() + "config-XXXXXX";
    dir_ = mkdtemp(pattern.data());
    config_.storage.data_dir = dir_;
  }
  ~LiveConfigTest() override { EXPECT_TRUE(RemoveAll(&files_, dir_).ok()); }

  std::string Text(const std::string& name) { return *ReadFile(&files_, JoinPath(dir_, name)); }

  PosixFileSystem files_;
  std::string dir_;
  NodeConfig config_;
};

TEST_F(LiveConfigTest, PersistingChangesOnlyTheKeysInTheFile) {
  const std::string path = JoinPath(dir_, "tikv.toml");
  ASSERT_TRUE(WriteFileAtomic(&files_, path, "# mine\n[log]\nlevel = \"info\"\n").ok());
  config_.server.addr = "1.2.3.4:5";  // From a flag: none of the file's business.
  LiveConfig live(config_, path, &files_);
  ASSERT_TRUE(live.Change(R"({"coprocessor.region-split-size": "32MB"})", true).ok());
  EXPECT_EQ(Text("tikv.toml"),
            "# mine\n[log]\nlevel = \"info\"\n\n[coprocessor]\nregion-split-size = \"32MiB\"\n");
  ASSERT_TRUE(live.Change(R"({"log.level": "warn"})", false).ok());
  EXPECT_THAT(Text("tikv.toml"), HasSubstr("level = \"info\""));
  EXPECT_THAT(live.Json(), HasSubstr("\"region-split-size\": \"32MiB\""));
}

TEST_F(LiveConfigTest, PersistingKeepsTheLinkTheModeAndTheOwner) {
  const std::string link = JoinPath(dir_, "tikv.toml"), target = JoinPath(dir_, "managed.toml");
  const uid_t owner = geteuid() == 0 ? 65534 : geteuid();
  ASSERT_TRUE(WriteFileAtomic(&files_, target, "# mine\n").ok());
  ASSERT_EQ(chown(target.c_str(), owner, getegid()), 0);
  ASSERT_EQ(chmod(target.c_str(), 0640), 0);
  std::filesystem::create_symlink("managed.toml", link);
  ASSERT_TRUE(LiveConfig(config_, link, &files_).Change(R"({"log.level": "warn"})", true).ok());
  EXPECT_TRUE(std::filesystem::is_symlink(link));
  EXPECT_THAT(Text("managed.toml"), HasSubstr("level = \"warn\""));
  struct stat now = {};
  ASSERT_EQ(stat(target.c_str(), &now), 0);
  EXPECT_EQ(now.st_mode & ALLPERMS, 0640U);
  EXPECT_EQ(now.st_uid, owner);
  EXPECT_EQ(files_.List(dir_)->size(), 2U);
}

TEST_F(LiveConfigTest, WithoutAFileLastTikvTomlIsChanged) {
  LiveConfig live(config_, "", &files_);
  ASSERT_TRUE(live.WriteLast().ok());
  EXPECT_THAT(Text("last_tikv.toml"), HasSubstr("raft-log-gc-threshold = 50"));
  ASSERT_TRUE(live.Change(R"({"raftstore.raft-log-gc-threshold": 77})", true).ok());
  EXPECT_THAT(Text("last_tikv.toml"), HasSubstr("raft-log-gc-threshold = 77"));
}

TEST_F(LiveConfigTest, AFileThatCannotBeWrittenIsToldAfterTheChange) {
  LiveConfig live(config_, JoinPath(dir_, "no/such/folder.toml"), &files_);
  const absl::Status status =
      live.Change(R"({"raftstore.raft-log-gc-threshold": 77})", true).status();
  EXPECT_THAT(std::string(Message(status)), HasSubstr("config changed, but failed to persist"));
  EXPECT_EQ(live.Get()->raftstore.raft_log_gc_threshold, 77u);
}

TEST_F(LiveConfigTest, RefusesWhatIsFixedOrDoesNotFit) {
  LiveConfig live(config_, "", &files_);
  for (const char* change :
       {R"({"storage.data-dir": "x"})", R"({"raftstore.raft-base-tick-interval": "1s"})",
        R"({"server.labels": {}})", R"({"rocksdb.defaultcf.block-size": "1KB"})",
        R"({"raftstore.raft-store-max-leader-lease": "20s"})",
        R"({"rocksdb.writecf.level0-file-num-compaction-trigger": 21})",
        R"({"coprocessor.region-max-size": "1MB"})", R"({"no-such-key": 1})",
        R"({"coprocessor.sql-mode": "NO_ZERO"})", R"({"coprocessor.default-week-format": 8})"}) {
    EXPECT_EQ(live.Change(change, true).status().code(), absl::StatusCode::kInvalidArgument)
        << change;
  }
}

TEST_F(LiveConfigTest, DerivedLimitsFollowAChange) {
  LiveConfig live(config_, "", &files_);
  ASSERT_TRUE(live.Change(R"({"coprocessor.region-split-size": "1GB"})", false).ok());
  EXPECT_EQ(live.Get()->coprocessor.region_max_size, Size::MiB(1536));
}

TEST_F(LiveConfigTest, SaysWhatAChangeDoesNotDo) {
  LiveConfig live(config_, "", &files_);
  EXPECT_THAT(*live.Change(R"({"gc.ratio-threshold": -1})", false), HasSubstr("has no effect"));
  EXPECT_THAT(*live.Change(R"({"memory-usage-limit": "1PB"})", false), HasSubstr("is lowered"));
  EXPECT_EQ(*live.Change(R"({"log.level": "WARN"})", false), "");
}

TEST_F(LiveConfigTest, AKeyWithoutEffectFailsTheWholeChange) {
  LiveConfig live(config_, "", &files_);
  const auto changed =
      live.Change(R"({"gc.enable-compaction-filter": true, "log.level": "warn"})", false);
  EXPECT_TRUE(absl::IsFailedPrecondition(changed.status()));
  EXPECT_EQ(live.Get()->log.level, "info");
  EXPECT_TRUE(live.Change(R"({"gc.enable-compaction-filter": false})", false).ok());
}

TEST_F(LiveConfigTest, ShowsTheValuesInUse) {
  config_.storage.engine = "partitioned-raft-kv";
  LiveConfig live(config_, "", &files_);
  EXPECT_THAT(live.Json(), HasSubstr(R"("engine": "raft-kv")"));
  EXPECT_THAT(live.Json(), HasSubstr(R"("capacity": "192MiB")"));
  ASSERT_TRUE(live.Change(R"({"memory-usage-limit": "400MiB"})", false).ok());
  EXPECT_THAT(live.Json(), HasSubstr(R"("capacity": "100MiB")"));
}

TEST_F(LiveConfigTest, ReloadingNamesWhatNeedsARestart) {
  const std::string path = JoinPath(dir_, "tikv.toml");
  ASSERT_TRUE(WriteFileAtomic(&files_, path, "log-level = 'warn'\nstorage.max-key-size = 99").ok());
  config_.Complete();
  LiveConfig live(config_, path, &files_);
  EXPECT_THAT(*live.Reload(), testing::StartsWith("storage.max-key-size = 99 is not in effect"));
  EXPECT_EQ(live.Get()->log.level, "warn");
}

}  // namespace
}  // namespace tikv::server
