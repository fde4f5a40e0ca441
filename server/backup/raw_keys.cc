#include "server/backup/raw_keys.h"

#include "lib/base/status.h"
#include "server/codec/key_shapes.h"
#include "server/codec/keys.h"
#include "server/storage/gc/version_summary.h"

namespace tikv::server {
namespace {

constexpr std::string_view kNoRawKeys = "txn";

class RawKeySummarizer final : public engine::FileSummarizer {
 public:
  void Add(std::string_view key, std::string_view) override {
    found_ = found_ ||
             (key.starts_with(kDataPrefix) && !IsEncodedKey(StripDataPrefix(key), kTimestampBytes));
  }
  std::string Finish() override { return std::string(found_ ? "raw" : kNoRawKeys); }

 private:
  bool found_ = false;
};

}  // namespace

std::unique_ptr<engine::FileSummarizer> NewRawKeySummarizer() {
  return std::make_unique<RawKeySummarizer>();
}

absl::StatusOr<std::optional<std::string>> FindRawKey(const RegionView& view, engine::Cf cf,
                                                      const KeySpan& span) {
  const engine::SummaryFilter needs_file = [cf](std::string_view summary) {
    if (cf != engine::Cf::kWrite) return summary != kNoRawKeys;
    return !VersionSummary::Decode(summary).value_or(VersionSummary()).only_versions;
  };
  const auto it = view.NewIterator(cf, span.lower, span.upper, {.fill_cache = false}, &needs_file);
  for (it->SeekToFirst(); it->Valid(); it->Next()) {
    const std::string_view key = StripDataPrefix(it->key());
    if (IsEncodedKey(key, cf == engine::Cf::kLock ? 0 : kTimestampBytes)) continue;
    // A skipped file may delete it.
    engine::PinnedValue value;
    ASSIGN_OR_RETURN(const bool exists, view.Get(cf, key, &value, {.fill_cache = false}));
    if (exists) return std::string(key);
  }
  RETURN_IF_ERROR(it->status());
  return std::nullopt;
}

}  // namespace tikv::server
