#include "backup/repository/deletion.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>

#include "lib/env/posix/file_system.h"
#include "lib/env/posix/threads.h"
#include "lib/objstore/folder_store.h"

namespace tikv::client {
namespace {

class DeletionTest : public testing::Test {
 protected:
  ~DeletionTest() override { std::filesystem::remove_all(dir_); }

  void Make(const Manifest& backup) {
    ASSERT_TRUE(repository_.Claim(backup).ok());
    ASSERT_TRUE(repository_.Commit(backup).ok());
  }
  Catalog Listing() { return repository_.catalog().Load(1).value(); }
  absl::Status Delete(const Catalog& listing, const Deletion& deletion) {
    Progress progress(&PosixThreads().clock(), [](std::string_view) {});
    return DeleteBackup(&repository_, listing, deletion, &progress).status();
  }

  const std::string dir_ = mkdtemp((testing::TempDir() + "deletion-XXXXXX").data());
  PosixFileSystem files_;
  Repository repository_{objstore::NewFolderStore(&files_, dir_), {}, {""}, &PosixThreads()};
  const Manifest full_{.cluster_id = 1, .name = "full", .ts = 10};
};

TEST_F(DeletionTest, SparesTheParentOfAnIncrementThatItsListingLacks) {
  Make(full_);
  const Catalog stale = Listing();
  Make({.cluster_id = 1, .name = "late", .ts = 20, .parent = "full", .parent_ts = 10});
  EXPECT_TRUE(absl::IsAborted(Delete(stale, {.name = "full", .with_increments = true})));
  EXPECT_EQ(Listing().complete.size(), 2U);
  EXPECT_TRUE(Delete(Listing(), {.name = "full", .with_increments = true}).ok());
  EXPECT_THAT(Listing().complete, testing::IsEmpty());
}

TEST_F(DeletionTest, SparesABackupThatHasTakenTheNameSinceItsListing) {
  const Catalog stale = Listing();
  Make(full_);
  EXPECT_TRUE(absl::IsAborted(Delete(stale, {.name = "full"})));
  EXPECT_EQ(Listing().complete.size(), 1U);
}

TEST_F(DeletionTest, ForgetsAnotherRunsRemovalOnlyIfAsked) {
  ASSERT_TRUE(repository_.catalog().Removals(1).Post(RemovalNotices::NewId("full", {})).ok());
  ASSERT_TRUE(Delete(Listing(), {.name = "full"}).ok());
  EXPECT_THAT(Listing().being_removed, testing::ElementsAre("full"));
  ASSERT_TRUE(Delete(Listing(), {.name = "full", .forget_removal = true}).ok());
  EXPECT_THAT(Listing().being_removed, testing::IsEmpty());
}

}  // namespace
}  // namespace tikv::client
