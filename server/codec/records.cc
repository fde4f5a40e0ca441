#include "server/codec/records.h"

#include "lib/base/bytes.h"
#include "lib/base/check.h"
#include "server/codec/timestamp.h"

namespace tikv::server {
namespace {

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
  std::string Key() { return std::string(Bytes(Varint() / 2)); }
  std::optional<std::string> ShortValue() {
    if (!Tag('v')) return std::nullopt;
    return std::string(Bytes(Byte()));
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

}  // namespace

bool LockRecord::ExpiredAt(uint64_t ts) const {
  return ts == kMaxTimestamp || (ts > start_ts && PhysicalMs(ts) - PhysicalMs(start_ts) > ttl_ms);
}

std::string LockRecord::Encode() const {
  std::string out(1, static_cast<char>(type));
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
  return out;
}

std::optional<LockRecord> LockRecord::Decode(std::string_view bytes) {
  Fields in(bytes);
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
  if (!in.ok()) return std::nullopt;
  return lock;
}

WriteRecord WriteRecord::Rollback(uint64_t start_ts, bool is_protected) {
  WriteRecord write{.type = RecordType::kRollback, .start_ts = start_ts};
  if (is_protected) write.short_value = "p";
  return write;
}

std::string WriteRecord::Encode() const {
  std::string out(1, static_cast<char>(type));
  PutVarint(&out, start_ts);
  PutShortValue(&out, short_value);
  if (overlapped_rollback) out.push_back('R');
  if (last_change) {
    out.push_back('l');
    PutBig64(&out, last_change->commit_ts);
    PutVarint(&out, last_change->distance);
  }
  return out;
}

std::optional<WriteRecord> WriteRecord::Decode(std::string_view bytes) {
  Fields in(bytes);
  WriteRecord write{.type = in.Type(RecordType::kRollback),
                    .start_ts = in.Varint(),
                    .short_value = in.ShortValue(),
                    .overlapped_rollback = in.Tag('R'),
                    .last_change = in.LastChangeHint()};
  if (!in.ok()) return std::nullopt;
  return write;
}

}  // namespace tikv::server
