#include "backup/repository/repository.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <functional>

#include "lib/env/posix/file_system.h"
#include "lib/env/posix/threads.h"
#include "lib/objstore/folder_store.h"

namespace tikv::client {
namespace {

// Calls `hook` before each conditional put, which an error then replaces.
class HookedStore final : public objstore::ObjectStore {
 public:
  HookedStore(ObjectStore* inner, const std::function<absl::Status()>* hook)
      : inner_(*inner), hook_(*hook) {}

  absl::Status PutIfAbsent(const std::string& name, std::string_view bytes) override {
    const absl::Status status = hook_();
    return status.ok() ? inner_.PutIfAbsent(name, bytes) : status;
  }
  absl::Status Put(const std::string& name, std::string_view bytes) override {
    return inner_.Put(name, bytes);
  }
  absl::StatusOr<std::unique_ptr<objstore::ObjectWriter>> Create(const std::string& name) override {
    return inner_.Create(name);
  }
  absl::Status Read(const std::string& name, Sink sink) override { return inner_.Read(name, sink); }
  absl::StatusOr<std::vector<objstore::Entry>> List(const std::string& name) override {
    return inner_.List(name);
  }
  absl::Status Remove(const std::string& name) override { return inner_.Remove(name); }
  absl::Status CreateFolder(const std::string& name) override { return inner_.CreateFolder(name); }
  absl::Status RemoveFolder(const std::string& name) override { return inner_.RemoveFolder(name); }

 private:
  ObjectStore& inner_;
  const std::function<absl::Status()>& hook_;
};

// `run_` has written all of a backup but the manifest.
class CommitTest : public testing::Test {
 protected:
  ~CommitTest() override { std::filesystem::remove_all(dir_); }

  static Manifest Prepare(Repository* run, uint64_t ts) {
    Manifest backup{.cluster_id = 1, .name = "job", .ts = ts};
    EXPECT_TRUE(run->Claim(backup).ok());
    EXPECT_TRUE(run->Begin(backup).ok());
    backup.details_sha256 = run->WriteDetails(backup, {}).value();
    return backup;
  }
  absl::Status PutManifest() {
    return other_.objects().Put(backup_.Folder() + kManifestFile, backup_.Encode());
  }
  Catalog Listing() { return other_.catalog().Load(1).value(); }

  const std::string dir_ = mkdtemp((testing::TempDir() + "commit-XXXXXX").data());
  PosixFileSystem files_;
  std::function<absl::Status()> before_put_;
  Repository other_{objstore::NewFolderStore(&files_, dir_), {}, {""}, &PosixThreads()};
  Repository run_{
      std::make_unique<HookedStore>(&other_.objects(), &before_put_), {}, {""}, &PosixThreads()};
  const Manifest backup_ = Prepare(&run_, 10);
};

TEST_F(CommitTest, DoesNotReplaceAnotherRunsManifest) {
  before_put_ = [this] { return other_.Commit(Prepare(&other_, 20)); };
  EXPECT_TRUE(absl::IsAlreadyExists(run_.Commit(backup_)));
  EXPECT_EQ(Listing().complete.at("job").ts, 20U);
}

TEST_F(CommitTest, IsUndoneIfTheBackupWasRemoved) {
  before_put_ = [this] { return other_.Remove(backup_); };
  EXPECT_TRUE(absl::IsAlreadyExists(run_.Commit(backup_)));
  EXPECT_TRUE(run_.WasRemoved(backup_));
}

TEST_F(CommitTest, AManifestWithoutFilesOffersNoTime) {
  ASSERT_TRUE(other_.Remove(backup_).ok());
  ASSERT_TRUE(PutManifest().ok());
  EXPECT_TRUE(Listing().Windows().empty());
}

TEST_F(CommitTest, RecognizesItsOwnEarlierAttempt) {
  before_put_ = [this] { return PutManifest(); };
  EXPECT_TRUE(run_.Commit(backup_).ok());
  EXPECT_EQ(Listing().Windows().size(), 1U);
}

TEST_F(CommitTest, WorksWithoutAConditionalPut) {
  before_put_ = [] { return absl::UnimplementedError("no such header"); };
  EXPECT_TRUE(run_.Commit(backup_).ok());
  EXPECT_EQ(Listing().Windows().size(), 1U);
}

TEST_F(CommitTest, ADefaultNameIsNotTakenOver) {
  EXPECT_TRUE(absl::IsAlreadyExists(other_.ClaimUnused(backup_)));
  EXPECT_TRUE(run_.CheckClaim(backup_).ok());
}

}  // namespace
}  // namespace tikv::client
