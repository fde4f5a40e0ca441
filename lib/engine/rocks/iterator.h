// Iterator and option translation shared by engine and snapshot.  Included by this folder only.
#pragma once

#include <rocksdb/db.h>

#include <functional>

#include "lib/engine/engine.h"

namespace tikv::engine {

class Activity;
class SuspectFiles;

inline rocksdb::Slice ToSlice(std::string_view s) { return {s.data(), s.size()}; }
inline std::string_view ToView(const rocksdb::Slice& s) { return {s.data(), s.size()}; }
// In a table file, eight bytes follow each key: the entry's type, then its sequence number.
inline std::string_view UserKeyOf(std::string_view internal) {
  return internal.substr(0, internal.size() - 8);
}

// Whether an iterator reads a file; empty: it reads all.
using TableFilter = std::function<bool(const rocksdb::TableProperties&)>;

// `snapshot` may be null: the state of now.  `activity` is told how long some of them
// took, and `suspects` of errors; they must outlive the iterator.
absl::StatusOr<bool> RocksGet(rocksdb::DB* db, rocksdb::ColumnFamilyHandle* cf,
                              const rocksdb::Snapshot* snapshot, std::string_view key,
                              PinnedValue* value, const ReadOptions& options, Activity* activity,
                              SuspectFiles* suspects);
std::unique_ptr<Iterator> NewRocksIterator(rocksdb::DB* db, rocksdb::ColumnFamilyHandle* cf,
                                           const rocksdb::Snapshot* snapshot,
                                           IteratorOptions options, Activity* activity,
                                           SuspectFiles* suspects, TableFilter filter = nullptr);

}  // namespace tikv::engine
