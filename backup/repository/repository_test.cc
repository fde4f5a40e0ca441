#include "backup/repository/repository.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <functional>

#include "backup/repository/deletion.h"
#include "lib/env/posix/file_system.h"
#include "lib/env/posix/threads.h"
#include "lib/objstore/folder_store.h"

namespace tikv::client {
namespace {

// They run before requests, which an error then replaces.
struct Hooks {
  std::function<absl::Status()> before_put;  // A conditional one.
  std::function<absl::Status(const std::string& name)> before_remove = [](const std::string&) {
    return absl::OkStatus();
  };
};

class HookedStore final : public objstore::ObjectStore {
 public:
  HookedStore(ObjectStore* inner, const Hooks* hooks) : inner_(*inner), hooks_(*hooks) {}

  absl::Status PutIfAbsent(const std::string& name, std::string_view bytes) override {
    const absl::Status status = hooks_.before_put();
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
  absl::Status Remove(const std::string& name) override {
    const absl::Status status = hooks_.before_remove(name);
    return status.ok() ? inner_.Remove(name) : status;
  }
  absl::Status CreateFolder(const std::string& name) override { return inner_.CreateFolder(name); }
  absl::Status RemoveFolder(const std::string& name) override { return inner_.RemoveFolder(name); }

 private:
  ObjectStore& inner_;
  const Hooks& hooks_;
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
  Hooks hooks_;
  Repository other_{objstore::NewFolderStore(&files_, dir_), {}, {""}, &PosixThreads()};
  Repository run_{
      std::make_unique<HookedStore>(&other_.objects(), &hooks_), {}, {""}, &PosixThreads()};
  const Manifest backup_ = Prepare(&run_, 10);
};

TEST_F(CommitTest, DoesNotReplaceAnotherRunsManifest) {
  hooks_.before_put = [this] { return other_.Commit(Prepare(&other_, 20)); };
  EXPECT_TRUE(absl::IsAlreadyExists(run_.Commit(backup_)));
  EXPECT_EQ(Listing().complete.at("job").ts, 20U);
}

TEST_F(CommitTest, IsUndoneIfTheBackupWasRemoved) {
  hooks_.before_put = [this] { return other_.Remove(backup_); };
  EXPECT_TRUE(absl::IsAlreadyExists(run_.Commit(backup_)));
  EXPECT_TRUE(run_.WasRemoved(backup_));
}

TEST_F(CommitTest, AManifestWithoutFilesOffersNoTime) {
  ASSERT_TRUE(other_.Remove(backup_).ok());
  ASSERT_TRUE(PutManifest().ok());
  EXPECT_TRUE(Listing().Windows().empty());
}

TEST_F(CommitTest, RecognizesItsOwnEarlierAttempt) {
  hooks_.before_put = [this] { return PutManifest(); };
  EXPECT_TRUE(run_.Commit(backup_).ok());
  EXPECT_EQ(Listing().Windows().size(), 1U);
}

TEST_F(CommitTest, WorksWithoutAConditionalPut) {
  hooks_.before_put = [] { return absl::UnimplementedError("no such header"); };
  EXPECT_TRUE(run_.Commit(backup_).ok());
  EXPECT_EQ(Listing().Windows().size(), 1U);
}

TEST_F(CommitTest, ADefaultNameIsNotTakenOver) {
  EXPECT_TRUE(absl::IsAlreadyExists(other_.ClaimUnused(backup_)));
  EXPECT_TRUE(run_.CheckClaim(backup_).ok());
}

class RemovalTest : public CommitTest {
 protected:
  void BeforeRemoving(const std::string& file, const std::function<absl::Status()>& step) {
    hooks_.before_remove = [file, step](const std::string& name) {
      return name.ends_with(file) ? step() : absl::OkStatus();
    };
  }

  const Manifest next_{.cluster_id = 1, .name = "job", .ts = 20};
};

TEST_F(RemovalTest, TheNameIsRefusedUntilItEnds) {
  absl::Status claimed;
  BeforeRemoving(kManifestFile, [&] {
    EXPECT_TRUE(other_.Remove(backup_).ok());  // Another run's removal does not free the name.
    claimed = other_.Claim(next_);
    return absl::OkStatus();
  });
  ASSERT_TRUE(run_.Abandon(backup_).ok());
  EXPECT_THAT(claimed.ToString(), testing::HasSubstr("another run is removing backup job"));
  EXPECT_TRUE(other_.Commit(Prepare(&other_, 20)).ok());
}

TEST_F(RemovalTest, SparesABackupThatWasCompletedBeforeItsNotice) {
  BeforeRemoving("probe", [this] { return other_.Commit(Prepare(&other_, 20)); });
  EXPECT_TRUE(run_.Remove(backup_).ok());
  EXPECT_EQ(Listing().complete.at("job").ts, 20U);
  EXPECT_THAT(Listing().being_removed, testing::IsEmpty());
}

TEST_F(RemovalTest, ACommitMeanwhileDoesNotReportSuccess) {
  ASSERT_TRUE(other_.Claim(next_).ok());
  absl::Status committed;
  BeforeRemoving("/writer", [&] {
    committed = other_.Commit(next_);
    return absl::OkStatus();
  });
  ASSERT_TRUE(run_.Remove(backup_).ok());
  EXPECT_TRUE(absl::IsAlreadyExists(committed));
}

TEST_F(RemovalTest, AnInterruptionLeavesTheNameTaken) {
  BeforeRemoving(kManifestFile, [] { return absl::UnavailableError("no answer"); });
  ASSERT_TRUE(absl::IsUnavailable(run_.Abandon(backup_)));
  EXPECT_TRUE(absl::IsAlreadyExists(other_.Claim(next_)));
}

TEST_F(RemovalTest, OfTheLogSparesPiecesThatAreWrittenMeanwhile) {
  ASSERT_TRUE(other_.Remove(backup_).ok());
  ASSERT_TRUE(other_.objects().Put("1/.log/writer", "").ok());
  BeforeRemoving("/writer", [this] { return other_.objects().Put("1/.log/7/piece", ""); });
  EXPECT_TRUE(DeleteUnusedLog(&run_, 1).value());
  EXPECT_TRUE(other_.objects().Get("1/.log/7/piece", 1).ok());
}

TEST_F(RemovalTest, CredentialsThatCannotDeleteBlockNoName) {
  BeforeRemoving("", [] { return absl::PermissionDeniedError("no deletions"); });
  EXPECT_TRUE(absl::IsPermissionDenied(run_.Abandon(backup_)));
  EXPECT_TRUE(run_.Claim(next_).ok());
}

}  // namespace
}  // namespace tikv::client
