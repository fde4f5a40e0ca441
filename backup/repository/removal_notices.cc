#include "backup/repository/removal_notices.h"

#include <utility>

#include "lib/base/bytes.h"
#include "lib/base/status.h"
#include "lib/encryption/crypto.h"

namespace tikv::client {
namespace {

// An id is MILLISECONDS.RANDOM-NAME.
std::string NameIn(const RemovalNotices::Id& id) { return id.substr(id.find('-') + 1); }

}  // namespace

RemovalNotices::RemovalNotices(objstore::ObjectStore* store, uint64_t cluster_id)
    : store_(*store), folder_(fmt::format("{}/.removals", cluster_id)) {}

RemovalNotices::Id RemovalNotices::NewId(const std::string& backup_name, WallTime now) {
  return fmt::format("{}.{}-{}", now.millis(), Hex(encryption::SecureRandom(8)), backup_name);
}

absl::Status RemovalNotices::CheckCanWithdraw() {
  return Annotate(Withdraw("probe"), "a test of whether files can be deleted has failed");
}

absl::Status RemovalNotices::Post(const Id& id) { return store_.Put(folder_ + "/" + id, ""); }

absl::Status RemovalNotices::Withdraw(const Id& id) { return store_.Remove(folder_ + "/" + id); }

absl::StatusOr<std::set<std::string>> RemovalNotices::BackupNames() {
  ASSIGN_OR_RETURN(const auto entries, store_.List(folder_));
  std::set<std::string> names;
  for (const objstore::Entry& entry : entries) names.insert(NameIn(entry.name));
  return names;
}

absl::Status RemovalNotices::CheckNone(const std::string& backup_name) {
  ASSIGN_OR_RETURN(const std::set<std::string> names, BackupNames());
  if (!names.contains(backup_name)) return absl::OkStatus();
  return AlreadyExists(
      "another run is removing backup {0}; if that run is gone, run `tikv-ctl backup delete` with "
      "--name {0} --forget-removal",
      backup_name);
}

absl::Status RemovalNotices::WithdrawAllOf(const std::string& backup_name) {
  return WithdrawIf([&](const Id& id) { return NameIn(id) == backup_name; });
}

absl::Status RemovalNotices::WithdrawOlderThan(WallTime time) {
  return WithdrawIf([&](const Id& id) { return std::cmp_less(LeadingNumber(id), time.millis()); });
}

absl::Status RemovalNotices::WithdrawIf(absl::FunctionRef<bool(const Id&)> matches) {
  ASSIGN_OR_RETURN(const auto entries, store_.List(folder_));
  for (const objstore::Entry& entry : entries) {
    if (matches(entry.name)) RETURN_IF_ERROR(Withdraw(entry.name));
  }
  return absl::OkStatus();
}

}  // namespace tikv::client
