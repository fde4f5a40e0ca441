#include "backup/repository/prune.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>

#include "lib/env/posix/file_system.h"
#include "lib/env/posix/threads.h"
#include "lib/objstore/folder_store.h"

namespace tikv::client {
namespace {

// An old full backup and a new one, and a listing that has only those.
class PruneTest : public testing::Test {
 protected:
  PruneTest() {
    for (const Manifest& backup : {old_, Manifest{.cluster_id = 1, .name = "new", .ts = 20}}) {
      EXPECT_TRUE(repository_.Claim(backup).ok());
      EXPECT_TRUE(repository_.Commit(backup).ok());
    }
    listing_ = repository_.catalog().Load(1).value();
  }
  ~PruneTest() override { std::filesystem::remove_all(dir_); }

  std::vector<std::string> PruneListing(bool dry_run, WallTime now = {}) {
    Progress progress(&PosixThreads().clock(), [](std::string_view) {});
    return Prune(&repository_, &listing_, {}, now, dry_run, &progress).value();
  }
  bool OldIsClosed() { return repository_.catalog().IsClosed(old_).value(); }

  const std::string dir_ = mkdtemp((testing::TempDir() + "prune-XXXXXX").data());
  PosixFileSystem files_;
  Repository repository_{objstore::NewFolderStore(&files_, dir_), {}, {""}, &PosixThreads()};
  const Manifest old_{.cluster_id = 1, .name = "old", .ts = 10};
  Catalog listing_;
};

TEST_F(PruneTest, KeepsTheChainOfAnIncrementThatBeganAfterItsListing) {
  Manifest increment{.cluster_id = 1, .name = "late", .ts = 30, .parent = "old", .parent_ts = 10};
  increment.base = old_.Id();
  ASSERT_TRUE(repository_.Begin(increment).ok());
  EXPECT_THAT(PruneListing(/*dry_run=*/false), testing::IsEmpty());
  EXPECT_TRUE(repository_.catalog().Read(1, old_.Id()).ok());
  EXPECT_TRUE(OldIsClosed());
}

TEST_F(PruneTest, LeavesNothingOfABackupThatAnotherRunHasRemoved) {
  ASSERT_TRUE(repository_.Remove(old_).ok());
  EXPECT_THAT(PruneListing(/*dry_run=*/false), testing::IsEmpty());
  EXPECT_FALSE(std::filesystem::exists(dir_ + "/1/old"));
}

TEST_F(PruneTest, ARunThatItHasClosedDoesNotReportSuccess) {
  const Manifest slow{.cluster_id = 1, .name = "slow", .ts = 15};
  ASSERT_TRUE(repository_.Claim(slow).ok());
  ASSERT_TRUE(repository_.catalog().Close(slow).ok());
  EXPECT_TRUE(absl::IsAlreadyExists(repository_.Commit(slow)));
}

TEST_F(PruneTest, ADryRunClosesNothingAndARealOneLeavesNothing) {
  EXPECT_THAT(PruneListing(/*dry_run=*/true), testing::ElementsAre("old"));
  EXPECT_FALSE(OldIsClosed());
  listing_ = repository_.catalog().Load(1).value();
  EXPECT_THAT(PruneListing(/*dry_run=*/false), testing::ElementsAre("old"));
  EXPECT_FALSE(std::filesystem::exists(dir_ + "/1/old"));
}

TEST_F(PruneTest, DoesNotRelyOnABackupThatIsBeingRemovedUntilTheNoticeIsAWeekOld) {
  ASSERT_TRUE(repository_.catalog().Removals(1).Post("new", RemovalNotices::NewRemoval({})).ok());
  for (const int day : {6, 8}) {
    listing_ = repository_.catalog().Load(1).value();
    EXPECT_THAT(PruneListing(/*dry_run=*/false, WallTime() + std::chrono::days(day)),
                testing::IsEmpty());
  }
  listing_ = repository_.catalog().Load(1).value();
  EXPECT_THAT(PruneListing(/*dry_run=*/false), testing::ElementsAre("old"));
}

}  // namespace
}  // namespace tikv::client
