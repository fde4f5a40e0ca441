#include "server/storage/mvcc/txn_spans.h"

#include <string>
#include <utility>

#include "lib/base/boundaries.h"
#include "lib/base/status.h"
#include "server/codec/keys.h"
#include "server/codec/timestamp.h"
#include "server/storage/mvcc/version_summary.h"

namespace tikv::server {

bool HasTxnForm(engine::Cf cf, std::string_view key) {
  return IsEncodedKey(key, cf == engine::Cf::kLock ? 0 : kTimestampBytes);
}

engine::SummaryFilter FilesWithRawKeys(engine::Cf cf) {
  return [cf](std::string_view summary) {
    if (cf != engine::Cf::kWrite) return summary != kNoRawKeys;
    return !VersionSummary::Decode(summary).value_or(VersionSummary()).only_versions;
  };
}

absl::StatusOr<std::vector<KeySpan>> FindTxnSpans(engine::Cf cf, const KeySpan& span,
                                                  NewSpanIterator iterate, TxnValueFinder* values) {
  const bool by_form = values == nullptr || cf != engine::Cf::kDefault;
  if (by_form) {
    const engine::SummaryFilter needs_file = FilesWithRawKeys(cf);
    const std::unique_ptr<engine::Iterator> it = iterate(&needs_file);
    for (it->SeekToFirst(); it->Valid() && HasTxnForm(cf, StripDataPrefix(it->key()));) it->Next();
    RETURN_IF_ERROR(it->status());
    if (!it->Valid()) return std::vector{span};
  }
  std::vector<KeySpan> spans;
  bool in_span = false;
  const std::unique_ptr<engine::Iterator> it = iterate(nullptr);
  for (it->SeekToFirst(); it->Valid(); it->Next()) {
    const std::string_view key = StripDataPrefix(it->key());
    ASSIGN_OR_RETURN(const bool is_txn, by_form ? HasTxnForm(cf, key) : values->IsTxnValue(key));
    const bool continues = std::exchange(in_span, is_txn);
    if (!in_span) continue;
    if (!continues) spans.emplace_back().lower = key;
    spans.back().upper.assign(key).push_back('\0');
  }
  RETURN_IF_ERROR(it->status());
  return spans;
}

}  // namespace tikv::server
