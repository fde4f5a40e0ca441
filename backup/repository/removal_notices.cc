#include "backup/repository/removal_notices.h"

#include "backup/repository/manifest.h"
#include "lib/base/bytes.h"
#include "lib/base/status.h"
#include "lib/encryption/crypto.h"

namespace tikv::client {

RemovalNotices::RemovalNotices(objstore::ObjectStore* store, uint64_t cluster_id)
    : store_(*store), folder_(fmt::format("{}/.removals", cluster_id)) {}

std::string RemovalNotices::NewRemoval(WallTime now) {
  return fmt::format("{}.{}", now.millis() / 1000, Hex(encryption::SecureRandom(8)));
}

WallTime RemovalNotices::StartOf(const std::string& removal) {
  return WallTime() + std::chrono::seconds(LeadingNumber<uint32_t>(removal));
}

std::string RemovalNotices::PathOf(const std::string& backup_name,
                                   const std::string& removal) const {
  return fmt::format("{}/{}-{}", folder_, backup_name, removal);
}

absl::Status RemovalNotices::CheckCanWithdraw() {
  return Annotate(store_.Remove(folder_ + "/probe"),
                  "a test of whether files can be deleted has failed");
}

absl::Status RemovalNotices::Post(const std::string& backup_name, const std::string& removal) {
  return store_.Put(PathOf(backup_name, removal), "");
}

absl::Status RemovalNotices::Withdraw(const std::string& backup_name, const std::string& removal) {
  return store_.Remove(PathOf(backup_name, removal));
}

absl::StatusOr<std::multimap<std::string, std::string>> RemovalNotices::List() {
  ASSIGN_OR_RETURN(const auto entries, store_.List(folder_));
  std::multimap<std::string, std::string> notices;
  for (const objstore::Entry& entry : entries) {
    const size_t dash = entry.name.rfind('-');  // A folder's temporary file counts too.
    if (dash == std::string::npos) continue;
    if (std::string name = entry.name.substr(0, dash); CheckBackupName(name).ok())
      notices.emplace(std::move(name), entry.name.substr(dash + 1));
  }
  return notices;
}

absl::Status RemovalNotices::CheckNone(const std::string& backup_name) {
  ASSIGN_OR_RETURN(const auto names, List());
  if (!names.contains(backup_name)) return absl::OkStatus();
  return AlreadyExists(
      "another run is removing backup {0}; if that run is gone, run `tikv-ctl backup delete` with "
      "--name {0} --forget-removal",
      backup_name);
}

}  // namespace tikv::client
