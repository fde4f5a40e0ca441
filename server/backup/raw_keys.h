// Finds raw keys among the data of transactions, under API V1.
#pragma once

#include <optional>

#include "lib/engine/table_files.h"
#include "server/port/region_view.h"
#include "server/port/seen_key_kinds.h"
#include "server/storage/mvcc/txn_key.h"

namespace tikv::server {

// For engine::RocksOptions::default_summarizer.  The summary is "raw" if the file has a raw key,
// and "txn" otherwise.
std::unique_ptr<engine::FileSummarizer> NewRawKeySummarizer();

// The first key in `span` that does not have the form which transactions use in this column family.
// Skips the table files whose summaries rule one out.  Blocks on the disk.
absl::StatusOr<std::optional<std::string>> FindRawKey(const RegionView& view, engine::Cf cf,
                                                      const KeySpan& span);

// Notes the kinds of keys that the engine has.  It looks at a bounded number of keys, not counting
// those of the files that it can skip.  Blocks on the disk.
absl::Status SurveyKeyKinds(const engine::Reader& engine, SeenKeyKinds* seen);

}  // namespace tikv::server
