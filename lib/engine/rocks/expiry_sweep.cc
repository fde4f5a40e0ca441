#include "lib/engine/rocks/expiry_sweep.h"

#include "lib/base/check.h"
#include "lib/base/status.h"
#include "lib/engine/rocks/garbage_spans.h"
#include "lib/engine/rocks/stale_blobs.h"

namespace tikv::engine {
namespace {

class RocksExpirySweep final : public ExpirySweep {
 public:
  RocksExpirySweep(const Reader* reader, rocksdb::DB* db, Compactor* compactor,
                   const CompactionFilterFactory* filter, uint64_t now)
      : reader_(reader), db_(db), compactor_(compactor), filter_(filter), now_(now) {
    if (filter != nullptr) db->GetLiveFilesMetaData(&files_);
    std::erase_if(files_,
                  [](const auto& file) { return file.column_family_name != CfName(kBlobFamily); });
  }

  bool done() const override { return files_.empty(); }

  absl::StatusOr<bool> Step() override {
    CHECK(!done());
    const rocksdb::LiveFileMetaData file = std::move(files_.back());
    files_.pop_back();
    ASSIGN_OR_RETURN(
        const auto table,
        ReadTableProperties(db_->GetEnv(), file.directory + "/" + file.relative_filename));
    if (table == nullptr) return false;
    const KeyRange range{file.smallestkey, file.largestkey + '\0'};
    if (HasExpiredBlobs(BlobSamplesOf(*table), range)) {
      RETURN_IF_ERROR(compactor_->Compact(kBlobFamily, range, {.filter = true}));
      return true;
    }
    if (EarliestExpiryOf(*table) > now_) return false;
    return compactor_->Rewrite(kBlobFamily, file);
  }

 private:
  // The compaction reads the range's blobs in all levels, so a thin file waits until it has sunk.
  bool HasExpiredBlobs(std::span<const BlobSample> samples, const KeyRange& range) const {
    if (WhenBlobsExpire(*reader_, filter_, samples, 0) > now_) return false;
    const BlobsInRange all(db_, db_->DefaultColumnFamily(), range.start, range.end);
    return all.stored_bytes() <= 100 * StoredBytes(samples);
  }

  const Reader* const reader_;
  rocksdb::DB* const db_;
  Compactor* const compactor_;
  const CompactionFilterFactory* const filter_;
  const uint64_t now_;
  std::vector<rocksdb::LiveFileMetaData> files_;
};

}  // namespace

std::unique_ptr<ExpirySweep> NewExpirySweep(const Reader* reader, rocksdb::DB* db,
                                            Compactor* compactor,
                                            const CompactionFilterFactory* filter, uint64_t now) {
  return std::make_unique<RocksExpirySweep>(reader, db, compactor, filter, now);
}

}  // namespace tikv::engine
