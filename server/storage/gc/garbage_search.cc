#include "server/storage/gc/garbage_search.h"

#include "lib/base/memcomparable.h"
#include "lib/base/status.h"
#include "server/codec/keys.h"
#include "server/codec/records.h"
#include "server/codec/timestamp.h"
#include "server/storage/mvcc/version_summary.h"

namespace tikv::server {
namespace {

// Looks keys up in ascending order, and never steps over a tombstone twice.
class VersionProbe {
 public:
  explicit VersionProbe(engine::Iterator* it) : it_(it) {}

  // Whether the key has anything below the safe point but one put.
  bool HasGarbage(std::string_view key, uint64_t safe_point) {
    std::string target = DataKey(key);
    AppendTimestamp(&target, safe_point - 1);
    if (!std::exchange(positioned_, true) || (it_->Valid() && it_->key() < target)) {
      it_->Seek(target);
    }
    if (!IsAt(key)) return false;
    if (!it_->value().starts_with(static_cast<char>(RecordType::kPut))) return true;
    it_->Next();
    return IsAt(key);
  }

 private:
  bool IsAt(std::string_view key) const { return it_->Valid() && KeyOfVersion(it_->key()) == key; }

  engine::Iterator* const it_;
  bool positioned_ = false;
};

// As Seek, and cheaper when the target is just ahead.
void SkipTo(engine::Iterator* it, std::string_view target) {
  constexpr int kStepsPerSeek = 8;
  for (int step = 0; it->Valid() && it->key() < target; ++step) {
    step == kStepsPerSeek ? it->Seek(target) : it->Next();
  }
}

}  // namespace

absl::StatusOr<GarbageBatch> FindGarbage(engine::Iterator* written, engine::Iterator* stored,
                                         const SafePoints& from, const SafePoints& to,
                                         size_t max_keys) {
  GarbageBatch batch;
  VersionProbe probe(stored);
  size_t key_bytes = 0;
  for (written->SeekToFirst(); written->Valid(); ++batch.visits) {
    const std::string_view key = KeyOfVersion(written->key());
    const uint64_t point = to.At(key);
    if (batch.visits == GarbageBatch::kMaxVisits || batch.keys.size() >= max_keys ||
        key_bytes >= GarbageBatch::kMaxKeyBytes ||
        (!batch.keys.empty() && point != batch.safe_point)) {
      batch.resume = written->key();
      break;
    }
    const uint64_t commit_ts = key.empty() ? kMaxTimestamp : DecodeTimestamp(written->key());
    if (commit_ts >= point || commit_ts < from.At(key)) {
      written->Next();
      continue;
    }
    if (probe.HasGarbage(key, point)) {
      std::string_view rest = key;
      if (std::optional<std::string> plain = DecodeMemcomparable(&rest); plain && rest.empty()) {
        key_bytes += plain->size();
        batch.keys.push_back(*std::move(plain));
        batch.safe_point = point;
      }
    }
    if (!stored->Valid()) break;
    // What `written` shows before the next stored record has been deleted.
    std::string next = DataKey(key);
    AppendTimestamp(&next, 0);
    next.push_back('\0');
    SkipTo(written, std::max<std::string_view>(next, stored->key()));
  }
  RETURN_IF_ERROR(written->status());
  RETURN_IF_ERROR(stored->status());
  return batch;
}

}  // namespace tikv::server
