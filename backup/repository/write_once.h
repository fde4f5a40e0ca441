// Small files of JSON that decide something, and so never change.  Calls block.
#pragma once

#include <optional>
#include <string>

#include "backup/repository/manifest.h"
#include "lib/base/status.h"
#include "lib/env/threads.h"
#include "lib/objstore/object_store.h"

namespace tikv::client {

// Whether PutIfAbsent works in the folder, as a trial with a file of its own shows.
absl::StatusOr<bool> HasConditionalPut(objstore::ObjectStore* store, const std::string& folder);
// False if the file exists with another text.  Without a conditional put, this replaces it.
absl::StatusOr<bool> PutUnlessTaken(objstore::ObjectStore* store, const std::string& path,
                                    const std::string& text);
// Returns the text of whoever came first.  Without a conditional put, that holds only if no put
// takes longer than a second.
absl::StatusOr<std::string> PutOnce(objstore::ObjectStore* store, Threads* threads,
                                    const std::string& path, const std::string& text);

inline constexpr size_t kMaxRecordBytes = 1 << 20;

template <class Record>
absl::StatusOr<Record> DecodeRecord(const std::string& path,
                                    const absl::StatusOr<std::string>& text) {
  RETURN_IF_ERROR(text.status());
  if (Record record; DecodeJson(*text, &record)) return record;
  return DataLoss("{} is damaged", path);
}

// nullopt if the file is missing.
template <class Record>
absl::StatusOr<std::optional<Record>> ReadRecord(objstore::ObjectStore* store,
                                                 const std::string& path) {
  const absl::StatusOr<std::string> text = store->Get(path, kMaxRecordBytes);
  if (absl::IsNotFound(text.status())) return std::nullopt;
  ASSIGN_OR_RETURN(Record record, DecodeRecord<Record>(path, text));
  return record;
}

}  // namespace tikv::client
