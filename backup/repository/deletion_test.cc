#include "backup/repository/deletion.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>

#include "backup/repository/handshake.h"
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
  ASSERT_TRUE(repository_.catalog().Removals(1).Post("full", RemovalNotices::NewRemoval({})).ok());
  ASSERT_TRUE(Delete(Listing(), {.name = "full"}).ok());
  EXPECT_THAT(Listing().being_removed, testing::ElementsAre(testing::Key("full")));
  ASSERT_TRUE(Delete(Listing(), {.name = "full", .forget_removal = true}).ok());
  EXPECT_THAT(Listing().being_removed, testing::IsEmpty());
}

TEST_F(DeletionTest, ForgetsAllNoticesOfThatRemovalButNoLaterOne) {
  RemovalNotices notices = repository_.catalog().Removals(1);
  ASSERT_TRUE(notices.Post("full", "1.early").ok());
  ASSERT_TRUE(notices.Post("increment", "1.early").ok());
  const Catalog stale = Listing();
  ASSERT_TRUE(notices.Post("full", "2.late").ok());
  ASSERT_TRUE(Delete(stale, {.name = "full", .forget_removal = true}).ok());
  EXPECT_THAT(Listing().being_removed, testing::ElementsAre(testing::Pair("full", "2.late")));
}

TEST_F(DeletionTest, EndsTheChainOfAnIncrementThatCommitsAfterIt) {
  Manifest middle{.cluster_id = 1, .name = "middle", .ts = 20, .parent = "full", .parent_ts = 10};
  Manifest late{.cluster_id = 1, .name = "late", .ts = 30, .parent = "middle", .parent_ts = 20};
  middle.base = late.base = full_.Id();
  Make(full_);
  Make(middle);
  ASSERT_TRUE(repository_.Begin(late).ok());
  RemovalNotices notices = repository_.catalog().Removals(1);
  ASSERT_TRUE(notices.Post("middle", "1.other").ok());
  EXPECT_TRUE(absl::IsDataLoss(repository_.catalog().CheckChainStands(late)));

  ASSERT_TRUE(Delete(Listing(), {.name = "middle", .forget_removal = true}).ok());
  Make(late);
  EXPECT_TRUE(absl::IsDataLoss(repository_.catalog().CheckChainStands(late)));
}

TEST_F(DeletionTest, SparesTheBackupOfAnOfferUntilItIsCancelledOrTheSuccessorHasOpened) {
  const auto is_spared = [&] {
    return absl::IsFailedPrecondition(Delete(Listing(), {.name = "full", .dry_run = true}));
  };
  Handshake handshake(&repository_, 1, 0);
  const auto offer = [&](const std::string& id) {
    ASSERT_TRUE(handshake.Request({.id = id, .successor = 2}).ok());
    ASSERT_TRUE(handshake.Offer(id, {.ts = 20, .backup = full_.Id(), .successor = 2}).ok());
  };
  Make(full_);
  ASSERT_TRUE(repository_.catalog().Pin(1, 2, 10, /*loading=*/false).ok());
  offer("first");
  EXPECT_TRUE(is_spared());
  ASSERT_TRUE(handshake.Request({.id = "rival", .successor = 3}).ok());
  EXPECT_TRUE(is_spared());
  ASSERT_TRUE(handshake.Cancel("first", "a test").ok());
  EXPECT_FALSE(is_spared());

  offer("second");
  const Promotion promotion{2, 20, "epoch", "second", full_.Id()};
  ASSERT_TRUE(handshake.Commit("second", promotion).ok());
  EXPECT_TRUE(is_spared());
  ASSERT_TRUE(repository_.catalog().Unpin(1, 2).ok());
  EXPECT_FALSE(is_spared());
}

TEST_F(DeletionTest, TheLogStaysWhileABackupIsUnderWay) {
  ASSERT_TRUE(repository_.objects().Put("1/.log/7/piece", "").ok());
  ASSERT_TRUE(repository_.Begin(full_).ok());
  EXPECT_FALSE(DeleteUnusedLog(&repository_, 1).value());
  ASSERT_TRUE(Delete(Listing(), {.name = "full"}).ok());
  EXPECT_TRUE(DeleteUnusedLog(&repository_, 1).value());
  EXPECT_FALSE(std::filesystem::exists(dir_ + "/1/.log"));
}

}  // namespace
}  // namespace tikv::client
