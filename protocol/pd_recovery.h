// How a PD that has lost all its data is rebuilt from what the stores know.
#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

namespace tikv::protocol {

// What a rebuilt or forced PD skips, because the lost one may have given it out.
inline constexpr uint64_t kIdMargin = 100'000'000;
inline constexpr uint64_t kTimeMarginMs = 5'000;
inline constexpr uint64_t kKeyspaceIdMargin = 16'384;

// What one store knows.  It serves this as JSON at /recovery-info.
struct RecoveryInfo {
  uint64_t cluster_id = 0;
  uint64_t store_id = 0;
  uint64_t max_id = 0;             // Of any store, region or replica.
  uint64_t max_ts = 0;             // At least its clock, and all that it has stored or served.
  uint64_t gc_safe_point = 0;      // The lowest of any keyspace.
  std::set<uint64_t> peer_stores;  // Those that share regions with it.
  int cluster_format = 0;          // The highest that PD has told it; 0 if none.
  uint32_t max_keyspace_id = 0;    // Of its data.
  int access_mode = 0;             // Of its copy of the access table; a replicapb.AccessTable.Mode.
};

// The first contents of the new PD.
struct RecoveredMetadata {
  uint64_t cluster_id = 0;
  uint64_t last_id = 0;
  uint64_t last_ts = 0;
  std::map<std::string, std::string> records;  // To be put in one etcd transaction.
};
inline constexpr char kClusterIdRecord[] = "/pd/cluster_id";
// An item under kBackupConfigPath (backup.h): the timestamp above which a rebuilt PD has begun.
inline constexpr char kRebuildItem[] = "rebuilt-at";

// A marker in PD, followed by "ID," for each store that it was rebuilt from.  Their heartbeats get
// an error that ends with kRegisterAgain until they have done so.  Other unknown stores may be
// removed ones.
inline constexpr char kExpectedStoresMarker[] = "rebuilt-from,";
inline constexpr char kRegisterAgain[] = "PD was rebuilt: register again";
// A marker in PD: the names in keyspace.pre-alloc may belong to keyspaces that it has forgotten.
inline constexpr char kKeyspacesLostMarker[] = "keyspaces-lost";

// The records that give the cluster's history a new identity, which ends every chain of backups.
// `nonce` is random.
std::map<std::string, std::string> NewHistoryRecords(uint64_t now_ms, uint64_t nonce);

// FailedPrecondition if the stores are of different clusters, or share regions with one that is
// neither among them nor `lost`.  REQUIRES: there is a store.
absl::StatusOr<RecoveredMetadata> RecoverMetadata(const std::vector<RecoveryInfo>& stores,
                                                  const std::set<uint64_t>& lost, uint64_t nonce);

}  // namespace tikv::protocol
