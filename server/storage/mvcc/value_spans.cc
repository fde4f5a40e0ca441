#include "server/storage/mvcc/value_spans.h"

#include <string>
#include <utility>

#include "lib/base/boundaries.h"
#include "lib/base/status.h"
#include "server/codec/keys.h"
#include "server/codec/timestamp.h"

namespace tikv::server {
namespace {

bool IsAtValue(const engine::Iterator& it) {
  return IsEncodedKey(StripDataPrefix(it.key()), kTimestampBytes);
}

}  // namespace

absl::StatusOr<std::vector<KeySpan>> FindValueSpans(const KeySpan& span, NewSpanIterator iterate) {
  const engine::SummaryFilter may_have_raw_keys = [](std::string_view summary) {
    return summary != kNoRawKeys;
  };
  std::unique_ptr<engine::Iterator> it = iterate(&may_have_raw_keys);
  for (it->SeekToFirst(); it->Valid() && IsAtValue(*it);) it->Next();
  RETURN_IF_ERROR(it->status());
  if (!it->Valid()) return std::vector{span};

  std::vector<KeySpan> spans;
  bool after_value = false;
  it = iterate(nullptr);
  for (it->SeekToFirst(); it->Valid(); it->Next()) {
    const bool continues = std::exchange(after_value, IsAtValue(*it));
    if (!after_value) continue;
    const std::string_view key = StripDataPrefix(it->key());
    if (!continues) spans.emplace_back().lower = key;
    spans.back().upper.assign(key).push_back('\0');
  }
  RETURN_IF_ERROR(it->status());
  return spans;
}

}  // namespace tikv::server
