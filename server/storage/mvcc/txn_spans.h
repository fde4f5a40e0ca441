// Finds where the keys of transactions lie among raw keys, which share the column families with
// them under API V1.
#pragma once

#include <absl/functional/function_ref.h>
#include <absl/status/statusor.h>

#include <memory>
#include <string_view>
#include <vector>

#include "lib/engine/engine.h"
#include "server/storage/mvcc/txn_key.h"
#include "server/storage/mvcc/txn_values.h"

namespace tikv::server {

// The summary of a table file of the default column family in which all keys have the form of a
// long value's.
inline constexpr std::string_view kNoRawKeys = "txn";

// Whether the key has the form that transactions use in this column family.
bool HasTxnForm(engine::Cf cf, std::string_view key);
// Skips the table files of this column family whose summaries rule out keys of another form.
engine::SummaryFilter FilesWithRawKeys(engine::Cf cf);

// Makes an iterator over the data keys of one span.  The filter may be null.
using NewSpanIterator =
    absl::FunctionRef<std::unique_ptr<engine::Iterator>(const engine::SummaryFilter*)>;

// The parts of `span` that hold all its keys of that form, and no others.  Without raw keys that is
// `span` itself, and the files that can be skipped are not read.  With `values`, which takes a
// lookup for each key, raw keys that have the form of a long value's are left out too.  Blocks on
// the disk.
absl::StatusOr<std::vector<KeySpan>> FindTxnSpans(engine::Cf cf, const KeySpan& span,
                                                  NewSpanIterator iterate, TxnValueFinder* values);

}  // namespace tikv::server
