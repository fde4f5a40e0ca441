#include "server/storage/mvcc/txn_values.h"

#include <optional>
#include <string>

#include "lib/base/boundaries.h"
#include "lib/base/bytes.h"
#include "lib/base/memcomparable.h"
#include "lib/base/status.h"
#include "server/codec/keys.h"
#include "server/codec/records.h"
#include "server/codec/timestamp.h"

namespace tikv::server {

bool IsTxnRecord(engine::Cf cf, std::string_view key) {
  if (cf == engine::Cf::kDefault) return false;
  return IsEncodedKey(key, cf == engine::Cf::kLock ? 0 : kTimestampBytes);
}

bool IsWholeVersion(engine::Cf cf, std::string_view key, std::string_view value) {
  const std::optional<WriteRecord> write = WriteRecord::Decode(value);
  if (cf != engine::Cf::kWrite || !write || write->Encode() != value ||
      write->start_ts >= DecodeTimestamp(key))
    return false;
  return write->type == RecordType::kDelete ||
         (write->type == RecordType::kPut && write->short_value);
}

absl::StatusOr<bool> TxnValueFinder::IsTxnValue(std::string_view key) {
  if (!IsEncodedKey(key, kTimestampBytes)) return false;
  const std::string_view owner = key.substr(0, key.size() - kTimestampBytes);
  const uint64_t start_ts = DecodeTimestamp(key);
  if (writes_ == nullptr) {
    writes_ = view_.NewIterator(engine::Cf::kWrite, "", "", {.fill_cache = false});
  }
  // From the start timestamp upwards, so the commit is usually the first.
  for (writes_->SeekForPrev(DataKey(key));
       writes_->Valid() && StripDataPrefix(writes_->key()).starts_with(owner); writes_->Prev()) {
    const std::optional<WriteRecord> write = WriteRecord::Decode(writes_->value());
    if (write && write->start_ts == start_ts) return true;
  }
  RETURN_IF_ERROR(writes_->status());
  if (!view_.Contains(owner)) return false;
  engine::PinnedValue value;
  ASSIGN_OR_RETURN(const bool locked, view_.Get(engine::Cf::kLock, owner, &value));
  if (!locked) return false;
  const std::optional<LockRecord> lock = LockRecord::Decode(value.view());
  return lock && lock->start_ts == start_ts;
}

absl::StatusOr<bool> TxnValueFinder::MayBeIn(std::string_view start, std::string_view end) const {
  const std::string_view last = WithoutVersionSuffix(end);
  const std::string upper = last == end ? std::string(end) : PrefixEnd(last);
  for (const engine::Cf cf : {engine::Cf::kWrite, engine::Cf::kLock}) {
    const auto it = view_.NewIterator(cf, WithoutVersionSuffix(start), upper);
    it->SeekToFirst();
    if (it->Valid()) return true;
    RETURN_IF_ERROR(it->status());
  }
  return false;
}

}  // namespace tikv::server
