// PdItems: the records that backups and restores keep among PD's etcd keys.
#pragma once

#include <absl/status/statusor.h>

#include <map>
#include <string>
#include <string_view>

namespace etcdserverpb {
class TxnRequest;
}

namespace tikv::client {

class ClusterLink;

// A view of a ClusterLink, which must outlive it.  Calls block.  Thread-safe.
class PdItems {
 public:
  explicit PdItems(ClusterLink* cluster) : cluster_(*cluster) {}

  // Items of protocol/backup.h; "" stands for none.
  absl::StatusOr<std::string> Read(std::string_view name);
  absl::Status Write(std::string_view name, const std::string& value);
  // False if the item was not as `expected`.  Otherwise `also` is written in the same step.
  absl::StatusOr<bool> Swap(std::string_view name, const std::string& expected,
                            const std::string& value,
                            const std::map<std::string_view, std::string>& also = {});
  // Commits `txn` only if the item is as `expected`, and says whether it was.
  absl::StatusOr<bool> CommitIf(std::string_view name, const std::string& expected,
                                etcdserverpb::TxnRequest txn);
  // By their names within the folder, which ends with a slash.
  absl::StatusOr<std::map<std::string, std::string>> ReadFolder(std::string_view folder);
  // The same for any of PD's etcd keys.
  absl::StatusOr<std::map<std::string, std::string>> ReadEtcdFolder(std::string_view folder);

 private:
  // Adds the link's claim to the conditions, and says whether the others held.
  absl::StatusOr<bool> Commit(const etcdserverpb::TxnRequest& txn);

  ClusterLink& cluster_;
};

}  // namespace tikv::client
