// RemovalNotices: which backups are being removed.
//
// A name can be used again, and a bucket deletes by name alone.  So a removal that stalls could hit
// the next backup of that name.  It therefore posts a notice first, and looks only then whether the
// backup is still the one to remove.  A writer looks for notices after its claim and after its
// commit.  One of the two sees the other.
#pragma once

#include <absl/status/statusor.h>

#include <map>
#include <string>

#include "lib/env/clock.h"
#include "lib/objstore/object_store.h"

namespace tikv::client {

// Those of one cluster's folder.  Calls block.  Thread-safe.
class RemovalNotices {
 public:
  // `store` must outlive it.
  RemovalNotices(objstore::ObjectStore* store, uint64_t cluster_id);

  // The id of a removal, which may take several backups.  It has the time at which that began.
  static std::string NewRemoval(WallTime now);
  static WallTime StartOf(const std::string& removal);

  // Credentials that allow no deletions would leave a notice there for good.
  absl::Status CheckCanWithdraw();
  absl::Status Post(const std::string& backup_name, const std::string& removal);
  absl::Status Withdraw(const std::string& backup_name, const std::string& removal);

  // The removals, by the names of their backups.
  absl::StatusOr<std::multimap<std::string, std::string>> List();
  // AlreadyExists if there is a notice for this name.
  absl::Status CheckNone(const std::string& backup_name);

 private:
  std::string PathOf(const std::string& backup_name, const std::string& removal) const;

  objstore::ObjectStore& store_;
  const std::string folder_;
};

}  // namespace tikv::client
