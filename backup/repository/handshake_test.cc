#include "backup/repository/handshake.h"

#include <gtest/gtest.h>

#include <filesystem>

#include "lib/env/posix/file_system.h"
#include "lib/env/posix/threads.h"
#include "lib/objstore/folder_store.h"

namespace tikv::client {
namespace {

// The primary has made its offer.  The folder can be unmounted, which leaves an empty one.
class HandshakeTest : public testing::Test {
 protected:
  ~HandshakeTest() override { std::filesystem::remove_all(dir_); }

  void SetUp() override {
    std::filesystem::create_directory(dir_ + "/shared");
    std::filesystem::create_directory(dir_ + "/empty");
    Mount("shared");
    ASSERT_TRUE(handshake_.Request({.id = "a", .successor = 2}).ok());
    ASSERT_TRUE(handshake_.Acknowledge("a").ok());
    ASSERT_TRUE(handshake_.Offer("a", {.ts = 20}).ok());
    promotion_.ts = 20;
    promotion_.successor = 2;
    promotion_.handshake = "a";
  }

  void Mount(const char* folder) {
    std::filesystem::remove(mount_);
    std::filesystem::create_directory_symlink(folder, mount_);
  }

  const std::string dir_ = mkdtemp((testing::TempDir() + "handshake-XXXXXX").data());
  const std::string mount_ = dir_ + "/mount";
  PosixFileSystem files_;
  Repository repository_{objstore::NewFolderStore(&files_, mount_), {}, {""}, &PosixThreads()};
  Handshake handshake_{&repository_, 1, 0};
  Promotion promotion_;
};

TEST_F(HandshakeTest, ThePrimaryCannotCancelInAnEmptyFolder) {
  ASSERT_TRUE(handshake_.Commit("a", promotion_).value().committed());
  Mount("empty");
  EXPECT_TRUE(absl::IsUnavailable(handshake_.CancelOffer("a", "a test").status()));

  // Its own files are no evidence.
  ASSERT_TRUE(handshake_.Acknowledge("a").ok());
  ASSERT_TRUE(handshake_.Offer("a", {.ts = 20}).ok());
  ASSERT_TRUE(handshake_.Cancel("a", "a test").ok());
  EXPECT_TRUE(absl::IsUnavailable(handshake_.CancelOffer("a", "a test").status()));

  Mount("shared");
  EXPECT_TRUE(handshake_.CancelOffer("a", "a test").value().committed());
}

TEST_F(HandshakeTest, TheStandbyCannotCommitInAnEmptyFolder) {
  ASSERT_FALSE(handshake_.CancelOffer("a", "a test").value().committed());
  Mount("empty");
  EXPECT_TRUE(absl::IsUnavailable(handshake_.Commit("a", promotion_).status()));
  Mount("shared");
  EXPECT_FALSE(handshake_.Commit("a", promotion_).value().committed());
}

TEST_F(HandshakeTest, ACommitThatHasLandedInAnEmptyFolderEndsNoGeneration) {
  ASSERT_TRUE(handshake_.Commit("a", promotion_).ok());
  const std::string outcome = "/1/.handshake/0/a.outcome";
  std::filesystem::create_directories(dir_ + "/empty/1/.handshake/0");
  std::filesystem::copy_file(dir_ + "/shared" + outcome, dir_ + "/empty" + outcome);
  Mount("empty");
  EXPECT_TRUE(absl::IsUnavailable(handshake_.Cancel("a", "a test").status()));
  EXPECT_TRUE(repository_.catalog().CheckNotPromoted(1, 0).ok());
}

}  // namespace
}  // namespace tikv::client
