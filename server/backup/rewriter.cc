#include "server/backup/rewriter.h"

#include "lib/base/memcomparable.h"
#include "lib/base/status.h"
#include "protocol/keyspace.h"
#include "server/codec/keys.h"
#include "server/codec/records.h"
#include "server/codec/timestamp.h"

namespace tikv::server {
namespace {

absl::Status Unreadable(std::string_view what) {
  return InvalidArgument("it has {}; is it from a backup of another kind or API version?", what);
}

bool IsVersioned(std::string_view key) {
  return WithoutVersionSuffix(key).size() + kTimestampBytes == key.size();
}

}  // namespace

Rewriter::Rewriter(const import_sstpb::DownloadRequest* request, ApiVersion api,
                   std::string_view region_end, bool newest_only)
    : rule_(request->rewrite_rule()),
      api_(api),
      cf_(request->sst().cf_name() == engine::CfName(engine::Cf::kWrite) ? engine::Cf::kWrite
                                                                         : engine::Cf::kDefault),
      plain_(request->request_type() == import_sstpb::Keyspace),
      newest_only_(newest_only),
      start_(request->sst().range().start()),
      end_(request->sst().range().end()) {
  // An encoded end sorts before all versions of its key, so it makes no difference whether it is
  // included.  BR includes a region's end, and means "no end" by ten bytes of 0xff.
  if (request->sst().end_key_exclusive() || end_.empty() || end_ == region_end) return;
  if (end_ == rule_.new_key_prefix() + std::string(10, '\xff')) {
    end_.clear();
  } else if (!plain_) {
    end_.push_back('\0');
  }
}

absl::StatusOr<Rewriter::Verdict> Rewriter::Rewrite(std::string_view data_key,
                                                    std::string_view value) {
  if (!data_key.starts_with(kDataPrefix)) return Unreadable("a key without the data prefix");
  value_ = value;
  ASSIGN_OR_RETURN(const Verdict verdict, RewriteKey(StripDataPrefix(data_key)));
  if (verdict != Verdict::kKeep) return verdict;
  if (api_ == ApiVersion::kV1Ttl && !RawCodec(api_).Decode(value).ok())
    return Unreadable("a value without a TTL");
  const bool uses_timestamps = (rule_.new_timestamp() | rule_.ignore_after_timestamp() |
                                rule_.ignore_before_timestamp()) != 0;
  if (api_ != ApiVersion::kV2 && !uses_timestamps) return verdict;
  if (!IsVersioned(key_)) return Unreadable("a key without a timestamp");
  if (api_ == ApiVersion::kV2) {
    if (key_.starts_with(protocol::kRawKeyMode) && cf_ == engine::Cf::kDefault)
      return RewriteRawV2();
    if (std::string_view("xmt").find(key_.front()) == std::string_view::npos)
      return Unreadable("a key without a keyspace");
  }
  return RewriteVersion();
}

absl::StatusOr<Rewriter::Verdict> Rewriter::RewriteKey(std::string_view key) {
  std::optional<std::string> decoded;
  std::string_view suffix = key;
  if (plain_) {
    decoded = DecodeMemcomparable(&suffix);
    if (!decoded || suffix.size() != kTimestampBytes)
      return Unreadable("a key without a timestamp");
    key = *decoded;
  }
  const std::string& old_prefix = rule_.old_key_prefix();
  if (!key.starts_with(old_prefix)) return key < old_prefix ? Verdict::kSkip : Verdict::kPastEnd;
  key_.assign(rule_.new_key_prefix()).append(key.substr(old_prefix.size()));
  if (!InRange(key_, start_, end_)) return key_ < start_ ? Verdict::kSkip : Verdict::kPastEnd;
  if (plain_) key_ = EncodeMemcomparable(key_).append(suffix);
  return Verdict::kKeep;
}

absl::StatusOr<Rewriter::Verdict> Rewriter::RewriteVersion() {
  const uint64_t ts = DecodeTimestamp(key_);
  if (ts < rule_.ignore_before_timestamp() ||
      (rule_.ignore_after_timestamp() != 0 && ts > rule_.ignore_after_timestamp()))
    return Verdict::kSkip;
  if (rule_.new_timestamp() == 0) return Verdict::kKeep;
  if (cf_ == engine::Cf::kWrite) {
    const std::optional<WriteRecord> old = WriteRecord::Decode(value_);
    if (!old) return Unreadable("a damaged write record");
    if (newest_only_ && !ChangesValue(old->type)) return Verdict::kSkip;
    long_value_ts_.reset();
    if (old->type == RecordType::kPut && !old->short_value) long_value_ts_ = old->start_ts;
    record_ = WriteRecord{old->type, rule_.new_timestamp(), old->short_value}.Encode();
    value_ = record_;
  }
  if (SetTimestamp(rule_.new_timestamp())) return Verdict::kKeep;
  if (newest_only_ && cf_ == engine::Cf::kWrite) return Verdict::kSkip;
  // The newest value in one file need not belong to the newest record in the other.
  return InvalidArgument(
      "it has several versions of a key, which cannot all get the new timestamp");
}

// Upstream keeps versions of raw keys; this store keeps one, at timestamp 0.
absl::StatusOr<Rewriter::Verdict> Rewriter::RewriteRawV2() {
  const absl::StatusOr<RawValue> value = RawCodec(api_).Decode(value_);
  if (!value.ok()) return Unreadable("a raw value without flags");
  return SetTimestamp(0) && !value->deleted ? Verdict::kKeep : Verdict::kSkip;
}

bool Rewriter::SetTimestamp(uint64_t ts) {
  key_.resize(key_.size() - kTimestampBytes);
  AppendTimestamp(&key_, ts);
  if (key_ == previous_key_) return false;
  previous_key_ = key_;
  return true;
}

}  // namespace tikv::server
