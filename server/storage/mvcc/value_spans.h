// Finds where the long values of transactions lie among raw keys, which share the default column
// family with them under API V1.
#pragma once

#include <absl/functional/function_ref.h>
#include <absl/status/statusor.h>

#include <memory>
#include <string_view>
#include <vector>

#include "lib/engine/engine.h"
#include "server/storage/mvcc/txn_key.h"

namespace tikv::server {

// The summary of a table file of that column family in which all keys have the form of a value's.
inline constexpr std::string_view kNoRawKeys = "txn";

// Makes an iterator over the data keys of one span.  The filter may be null.
using NewSpanIterator =
    absl::FunctionRef<std::unique_ptr<engine::Iterator>(const engine::SummaryFilter*)>;

// The parts of `span` that hold all its keys of that form, and no others.  Without raw keys that is
// `span` itself, and files with the summary above are not read.  Blocks on the disk.
absl::StatusOr<std::vector<KeySpan>> FindValueSpans(const KeySpan& span, NewSpanIterator iterate);

}  // namespace tikv::server
