#include "backup/repository/write_once.h"

namespace tikv::client {
namespace {

// False if the server has refused or ignored the condition, which a second put shows.
absl::StatusOr<bool> PutConditionally(objstore::ObjectStore* store, const std::string& path,
                                      const std::string& text) {
  absl::Status put = store->PutIfAbsent(path, text);
  if (put.ok()) put = store->PutIfAbsent(path, text);
  if (absl::IsAlreadyExists(put)) return true;
  RETURN_IF_ERROR(absl::IsUnimplemented(put) ? store->Put(path, text) : put);
  return false;
}

}  // namespace

absl::StatusOr<bool> HasConditionalPut(objstore::ObjectStore* store, const std::string& folder) {
  return PutConditionally(store, folder + "/probe", "{}");
}

absl::StatusOr<bool> PutUnlessTaken(objstore::ObjectStore* store, const std::string& path,
                                    const std::string& text) {
  const absl::Status put = store->PutIfAbsent(path, text);
  if (!absl::IsAlreadyExists(put)) {
    RETURN_IF_ERROR(absl::IsUnimplemented(put) ? store->Put(path, text) : put);
    return true;
  }
  // An earlier attempt of this very put may have succeeded.
  const absl::StatusOr<std::string> found = store->Get(path, text.size() + kMaxRecordBytes);
  if (!absl::IsNotFound(found.status())) RETURN_IF_ERROR(found.status());
  return found.ok() && *found == text;
}

absl::StatusOr<std::string> PutOnce(objstore::ObjectStore* store, Threads* threads,
                                    const std::string& path, const std::string& text) {
  if (auto found = store->Get(path, kMaxRecordBytes); !absl::IsNotFound(found.status()))
    return found;
  ASSIGN_OR_RETURN(const bool enforced, PutConditionally(store, path, text));
  if (!enforced) threads->Sleep(std::chrono::seconds(1));
  return store->Get(path, kMaxRecordBytes);
}

}  // namespace tikv::client
