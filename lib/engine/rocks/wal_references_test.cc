#include <thread>

#include "lib/base/cluster_format.h"
#include "lib/base/status.h"
#include "lib/engine/rocks/peek.h"
#include "lib/engine/rocks/testing/rocks_fixture.h"

namespace tikv::engine {
namespace {

// The reference "i" stands for the ten rows from i on.
class WalReferences : public TableFilesFixture {
 protected:
  static constexpr uint64_t kFileBytes = 100;

  void SetUp() override {
    options_.max_referenced_bytes = 4 * kFileBytes;
    options_.resolve_reference = AddRows;
    Open();
    ASSERT_TRUE(db_->UseFormat(kWalReferenceFormat).ok());
  }

  static absl::Status AddRows(std::string_view reference, WriteBatch* batch) {
    const int first = std::stoi(std::string(reference));
    for (int i = first; i < first + 10; ++i) batch->Put(kCf, Key(i), Value(i));
    return absl::OkStatus();
  }

  // Leaves nine of the rows, if the changes around the reference keep their order.
  void WriteLogged(int first, std::shared_ptr<const void> file) {
    WriteBatch batch;
    batch.Delete(kCf, Key(first));
    LoggedChanges logged{batch.Here(), {}, std::to_string(first), std::move(file), kFileBytes};
    CHECK_OK(AddRows(logged.reference, &batch));
    logged.end = batch.Here();
    batch.Delete(kCf, Key(first + 1));
    batch.Put(Cf::kRaft, "applied", Key(first));
    CHECK_OK(db_->Write(&batch, {.logged = {&logged, 1}}));
  }

  // Goes on with the folder as a kill would leave it.
  void Crash() {
    const std::string copy = options_.dir + "+";
    std::filesystem::create_directory(copy);
    std::error_code gone;  // RocksDB removes what it no longer needs at any time.
    for (const auto& file : std::filesystem::directory_iterator(options_.dir))
      std::filesystem::copy(file, copy, gone);
    options_.dir = copy;
    db_.reset();
  }

  const std::shared_ptr<const void> file_ = std::make_shared<int>();
};

TEST_F(WalReferences, ReplayRestoresConcurrentWritesOfBothKinds) {
  {
    std::vector<std::jthread> writers(4);
    for (int w = 0; w < 4; ++w) {
      writers[w] = std::jthread([this, w] {
        for (int i = w * 10; i < 20'000; i += 40)
          w == 0 ? PutRange(i, i + 9) : WriteLogged(i, file_);
      });
    }
  }
  DeleteRange(0, 1'000);
  EXPECT_LT(Stat("rocksdb.wal.bytes"), 20'000U * 200 / 3);
  const std::vector<std::string> keys = Scan().keys;
  ASSERT_EQ(keys.size(), 19'000U / 10 * 9);
  Crash();
  Open();
  EXPECT_EQ(Scan().keys, keys);
  // The other log is needed only once, and the sequence numbers go on.
  DeleteEach(0, 20'000);
  Crash();
  options_.resolve_reference = nullptr;
  Open();
  EXPECT_TRUE(Scan().keys.empty());
}

TEST_F(WalReferences, AnOpeningThatCannotResolveThemFailsAndLosesNothing) {
  PutRange(100, 101);
  WriteLogged(0, file_);
  Crash();
  EXPECT_EQ(*PeekWriteOnceKey(options_.dir, kCf, Key(100), nullptr), Value(100));
  RocksOptions other = options_;
  other.resolve_reference = nullptr;  // As in release 0.1.0.
  EXPECT_FALSE(OpenRocksEngine(other).ok());
  other.resolve_reference = [](std::string_view, WriteBatch*) { return NotFound("no log"); };
  EXPECT_TRUE(absl::IsNotFound(OpenRocksEngine(other).status()));
  other.resolve_reference = [](std::string_view, WriteBatch*) { return absl::OkStatus(); };
  EXPECT_TRUE(absl::IsDataLoss(OpenRocksEngine(other).status()));
  Open();
  EXPECT_EQ(Scan().keys.size(), 10U);
}

TEST_F(WalReferences, NoneRemainAfterClosingAndNoneAreWrittenInAnOlderFormat) {
  WriteLogged(0, file_);
  options_.resolve_reference = nullptr;
  Open();
  ASSERT_TRUE(db_->UseFormat(kLegacyFormat).ok());
  WriteLogged(10, file_);
  EXPECT_EQ(file_.use_count(), 1);
  Crash();
  Open();
  EXPECT_EQ(Scan().keys.size(), 18U);
}

TEST_F(WalReferences, AnIdleEngineReleasesItsFiles) {
  WriteLogged(0, file_);
  WriteLogged(10, std::make_shared<int>());
  ASSERT_TRUE(db_->ReleaseIdleReferences().ok());
  EXPECT_EQ(Stat("wal-referenced-bytes"), 2 * kFileBytes);
  ASSERT_TRUE(db_->ReleaseIdleReferences().ok());
  while (Stat("wal-referenced-bytes") > 0) std::this_thread::yield();
}

TEST_F(WalReferences, AFileIsHeldUntilEveryFamilyIsFlushed) {
  WriteLogged(0, file_);
  ASSERT_TRUE(db_->CompactRange(kCf, "", "").ok());
  EXPECT_EQ(file_.use_count(), 2);
  for (int i = 1; i <= 4; ++i) WriteLogged(10 * i, std::make_shared<int>());  // Beyond the limit.
  while (file_.use_count() > 1) std::this_thread::yield();
}

}  // namespace
}  // namespace tikv::engine
