// RemovalNotices: which backups are being removed.
//
// A name can be used again, and a bucket deletes by name alone.  So a removal that stalls could hit
// the next backup of that name.  It therefore posts a notice first, and looks only then whether the
// backup is still the one to remove.  A writer looks for notices after its claim and after its
// commit.  One of the two sees the other.
#pragma once

#include <absl/status/statusor.h>

#include <set>
#include <string>

#include "lib/env/clock.h"
#include "lib/objstore/object_store.h"

namespace tikv::client {

// Those of one cluster's folder.  Calls block.  Thread-safe.
class RemovalNotices {
 public:
  using Id = std::string;

  // `store` must outlive it.
  RemovalNotices(objstore::ObjectStore* store, uint64_t cluster_id);

  // No two are alike.
  static Id NewId(const std::string& backup_name, WallTime now);
  // Credentials that allow no deletions would leave a notice there for good.
  absl::Status CheckCanWithdraw();
  absl::Status Post(const Id& id);
  absl::Status Withdraw(const Id& id);

  absl::StatusOr<std::set<std::string>> BackupNames();
  // AlreadyExists if there is a notice for this name.
  absl::Status CheckNone(const std::string& backup_name);

  // These two declare that the runs which have posted the notices are gone.
  absl::Status WithdrawAllOf(const std::string& backup_name);
  absl::Status WithdrawOlderThan(WallTime time);

 private:
  absl::Status WithdrawIf(absl::FunctionRef<bool(const Id&)> matches);

  objstore::ObjectStore& store_;
  const std::string folder_;
};

}  // namespace tikv::client
