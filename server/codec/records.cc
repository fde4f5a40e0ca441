#include "server/codec/records.h"

#include <algorithm>

#include "lib/base/bytes.h"
#include "lib/base/check.h"
#include "server/codec/timestamp.h"

namespace tikv::server {
namespace {

constexpr uint8_t kShrinkOnlyFlag = 1;

// With room for `payload` bytes and the usual numbers.
std::string StartRecord(RecordType type, size_t payload) {
  constexpr size_t kNumberBytes = 48;
  std::string out;
  out.reserve(payload + kNumberBytes);
  out.push_back(static_cast<char>(type));
  return out;
}

void PutKey(std::string* out, std::string_view key) {
  PutVarint(out, key.size() * 2);
  out->append(key);
}

void PutShortValue(std::string* out, const std::optional<std::string>& value) {
  if (!value.has_value()) return;
  CHECK_LE(value->size(), kMaxShortValue);
  out->append({'v', static_cast<char>(value->size())}).append(*value);
}

void PutNumber(std::string* out, char tag, uint64_t number) {
  if (number == 0) return;
  out->push_back(tag);
  PutBig64(out, number);
}

void PutSource(std::string* out, char tag, uint64_t txn_source) {
  if (txn_source == 0) return;
  out->push_back(tag);
  PutVarint(out, txn_source);
}

// Takes fields from the front of a record; what is cut off reads as nothing and clears ok().
class Fields {
 public:
  explicit Fields(std::string_view bytes) : rest_(bytes) {}

  bool ok() const { return ok_; }
  bool Tag(char tag) { return rest_.starts_with(tag) && !Bytes(1).empty(); }
  RecordType Type(RecordType special) {
    const auto type = static_cast<RecordType>(Byte());
    ok_ &= ChangesValue(type) || type == RecordType::kLock || type == special;
    return type;
  }
  uint64_t Varint() {
    const std::optional<uint64_t> number = GetVarint(&rest_);
    ok_ &= number.has_value();
    return number.value_or(0);
  }
  uint64_t Number(char tag) {
    const std::string_view bytes = Tag(tag) ? Bytes(8) : std::string_view();
    return bytes.empty() ? 0 : GetBig64(bytes);
  }
  std::string_view Framed() { return Bytes(Varint() / 2); }
  std::string Key() { return std::string(Framed()); }
  uint8_t Flags(char tag) { return Tag(tag) ? Byte() : 0; }
  std::optional<std::string> ShortValue() {
    if (!Tag('v')) return std::nullopt;
    return std::string(Bytes(Byte()));
  }
  void SkipShortValue() {
    if (Tag('v')) Bytes(Byte());
  }
  std::optional<LastChange> LastChangeHint() {
    if (!rest_.starts_with('l')) return std::nullopt;
    return LastChange{.commit_ts = Number('l'), .distance = Varint()};
  }

 private:
  uint8_t Byte() {
    const std::string_view byte = Bytes(1);
    return byte.empty() ? 0 : static_cast<uint8_t>(byte[0]);
  }
  std::string_view Bytes(uint64_t count) {
    ok_ &= count <= rest_.size();
    const std::string_view bytes = rest_.substr(0, ok_ ? count : 0);
    rest_.remove_prefix(bytes.size());
    return bytes;
  }

  std::string_view rest_;
  bool ok_ = true;
};

std::string EncodeSharedLock(const LockRecord& lock) {
  CHECK(!lock.holders.empty());
  std::string out(1, static_cast<char>(RecordType::kShared));
  if (lock.shrink_only) out.append({'i', static_cast<char>(kShrinkOnlyFlag)});
  out.push_back('h');
  PutVarint(&out, lock.holders.size());
  for (const LockRecord& holder : lock.holders) PutKey(&out, holder.Encode());
  return out;
}

std::optional<LockRecord> DecodeSingleLock(Fields in) {
  LockRecord lock{.type = in.Type(RecordType::kPessimistic),
                  .primary = in.Key(),
                  .start_ts = in.Varint(),
                  .ttl_ms = in.Varint(),
                  .short_value = in.ShortValue(),
                  .for_update_ts = in.Number('f'),
                  .txn_size = in.Number('t'),
                  .min_commit_ts = in.Number('c'),
                  .async_commit = in.Tag('a')};
  for (uint64_t left = lock.async_commit ? in.Varint() : 0; left > 0 && in.ok(); --left) {
    lock.secondaries.push_back(in.Key());
  }
  lock.generation = in.Number('g');
  lock.txn_source = in.Tag('s') ? in.Varint() : 0;
  lock.commit_floor = in.Number('m');
  if (!in.ok()) return std::nullopt;
  return lock;
}

// `in` stands behind the type.
std::optional<LockRecord> DecodeSharedLock(Fields in) {
  LockRecord lock{.type = RecordType::kShared};
  lock.shrink_only = (in.Flags('i') & kShrinkOnlyFlag) != 0;
  for (uint64_t left = in.Tag('h') ? in.Varint() : 0; left > 0; --left) {
    std::optional<LockRecord> holder = DecodeSingleLock(Fields(in.Framed()));
    if (!holder || ChangesValue(holder->type)) return std::nullopt;
    holder->shared = true;
    lock.holders.push_back(*std::move(holder));
  }
  if (!in.ok() || lock.holders.empty()) return std::nullopt;
  return lock;
}

}  // namespace

std::span<const LockRecord> LockRecord::PerTransaction() const {
  if (type == RecordType::kShared) return holders;
  return {this, 1};
}

const LockRecord* LockRecord::HeldBy(uint64_t txn_start_ts) const {
  const std::span<const LockRecord> locks = PerTransaction();
  const auto it = std::ranges::find(locks, txn_start_ts, &LockRecord::start_ts);
  return it == locks.end() ? nullptr : &*it;
}

bool LockRecord::ExpiredAt(uint64_t ts) const {
  return ts == kMaxTimestamp || (ts > start_ts && PhysicalMs(ts) - PhysicalMs(start_ts) > ttl_ms);
}

std::string LockRecord::Encode() const {
  if (type == RecordType::kShared) return EncodeSharedLock(*this);
  std::string out = StartRecord(type, primary.size() + (short_value ? short_value->size() : 0));
  PutKey(&out, primary);
  PutVarint(&out, start_ts);
  PutVarint(&out, ttl_ms);
  PutShortValue(&out, short_value);
  PutNumber(&out, 'f', for_update_ts);
  PutNumber(&out, 't', txn_size);
  PutNumber(&out, 'c', min_commit_ts);
  if (async_commit) {
    out.push_back('a');
    PutVarint(&out, secondaries.size());
    for (const std::string& key : secondaries) PutKey(&out, key);
  }
  PutNumber(&out, 'g', generation);
  PutSource(&out, 's', txn_source);
  PutNumber(&out, 'm', commit_floor);
  return out;
}

std::optional<LockRecord> LockRecord::Decode(std::string_view bytes) {
  Fields in(bytes);
  const bool is_shared = in.Tag(static_cast<char>(RecordType::kShared));
  return is_shared ? DecodeSharedLock(in) : DecodeSingleLock(in);
}

std::optional<LockSummary> LockRecord::Peek(std::string_view bytes) {
  Fields in(bytes);
  if (in.Tag(static_cast<char>(RecordType::kShared))) {
    in.Flags('i');
    if (!in.Tag('h') || in.Varint() == 0) return std::nullopt;
    in = Fields(in.Framed());
  }
  const RecordType type = in.Type(RecordType::kPessimistic);
  const std::string_view primary = in.Framed();
  const uint64_t start_ts = in.Varint();
  if (!in.ok()) return std::nullopt;
  return LockSummary{TxnId::Of(start_ts, primary), ChangesValue(type)};
}

// Steps over the fields that DecodeSingleLock reads.
uint64_t LockRecord::PeekFloor(std::string_view bytes) {
  Fields in(bytes);
  in.Type(RecordType::kPessimistic);
  in.Framed();
  in.Varint();
  in.Varint();
  in.SkipShortValue();
  for (const char tag : {'f', 't', 'c'}) in.Number(tag);
  for (uint64_t left = in.Tag('a') ? in.Varint() : 0; left > 0 && in.ok(); --left) in.Framed();
  in.Number('g');
  if (in.Tag('s')) in.Varint();
  const uint64_t floor = in.Number('m');
  return in.ok() ? floor : 0;
}

WriteRecord WriteRecord::Rollback(uint64_t start_ts, bool is_protected) {
  WriteRecord write{.type = RecordType::kRollback, .start_ts = start_ts};
  if (is_protected) write.short_value = "p";
  return write;
}

WriteRecord WriteRecord::LapsingRollback(uint64_t start_ts) {
  return {.type = RecordType::kRollback, .start_ts = start_ts, .short_value = "o"};
}

std::string WriteRecord::Encode() const {
  std::string out = StartRecord(type, short_value ? short_value->size() : 0);
  PutVarint(&out, start_ts);
  PutShortValue(&out, short_value);
  if (overlapped_rollback) out.push_back('R');
  if (last_change) {
    out.push_back('l');
    PutBig64(&out, last_change->commit_ts);
    PutVarint(&out, last_change->distance);
  }
  PutSource(&out, 'S', txn_source);
  if (secondary) out.push_back('N');
  return out;
}

std::optional<WriteRecord> WriteRecord::Decode(std::string_view bytes) {
  Fields in(bytes);
  WriteRecord write{.type = in.Type(RecordType::kRollback),
                    .start_ts = in.Varint(),
                    .short_value = in.ShortValue(),
                    .overlapped_rollback = in.Tag('R'),
                    .last_change = in.LastChangeHint(),
                    .txn_source = in.Tag('S') ? in.Varint() : 0,
                    .secondary = in.Tag('N')};
  if (!in.ok()) return std::nullopt;
  return write;
}

}  // namespace tikv::server
