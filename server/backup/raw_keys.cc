#include "server/backup/raw_keys.h"

#include "lib/base/status.h"
#include "server/codec/key_shapes.h"
#include "server/codec/keys.h"
#include "server/storage/mvcc/txn_spans.h"

namespace tikv::server {
namespace {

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

// Whether one of the family's first keys has the form of a version, or else whether one has not.
absl::StatusOr<bool> FindsKey(const engine::Reader& engine, engine::Cf cf, bool of_version,
                              const engine::SummaryFilter* needs_file) {
  constexpr int kMaxKeys = 1'000'000;
  const auto it = engine.NewIterator(cf, {.lower = DataKey(""),
                                          .upper = DataEndKey(""),
                                          .fill_cache = false,
                                          .needs_file = needs_file,
                                          .keys_only = true});
  it->SeekToFirst();
  for (int i = 0; i < kMaxKeys && it->Valid(); ++i, it->Next()) {
    if (IsEncodedKey(StripDataPrefix(it->key()), kTimestampBytes) == of_version) return true;
  }
  RETURN_IF_ERROR(it->status());
  return false;
}

}  // namespace

std::unique_ptr<engine::FileSummarizer> NewRawKeySummarizer() {
  return std::make_unique<RawKeySummarizer>();
}

absl::StatusOr<std::optional<std::string>> FindRawKey(const RegionView& view, engine::Cf cf,
                                                      const KeySpan& span) {
  const engine::SummaryFilter needs_file = FilesWithRawKeys(cf);
  const auto it = view.NewIterator(cf, span.lower, span.upper, {.fill_cache = false}, &needs_file);
  for (it->SeekToFirst(); it->Valid(); it->Next()) {
    const std::string_view key = StripDataPrefix(it->key());
    if (HasTxnForm(cf, key)) continue;
    // A skipped file may delete it.
    engine::PinnedValue value;
    ASSIGN_OR_RETURN(const bool exists, view.Get(cf, key, &value, {.fill_cache = false}));
    if (exists) return std::string(key);
  }
  RETURN_IF_ERROR(it->status());
  return std::nullopt;
}

absl::Status SurveyKeyKinds(const engine::Reader& engine, SeenKeyKinds* seen) {
  ASSIGN_OR_RETURN(const bool txn,
                   FindsKey(engine, engine::Cf::kWrite, /*of_version=*/true, nullptr));
  if (txn) seen->Note(protocol::kTxnKeys);
  // A key that a skipped file deletes may show, but the cluster has held it.
  const engine::SummaryFilter may_have_raw_keys = FilesWithRawKeys(engine::Cf::kDefault);
  ASSIGN_OR_RETURN(const bool raw, FindsKey(engine, engine::Cf::kDefault, /*of_version=*/false,
                                            &may_have_raw_keys));
  if (raw) seen->Note(protocol::kRawKeys);
  return absl::OkStatus();
}

}  // namespace tikv::server
