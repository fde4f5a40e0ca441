#include "pd/service/guard/confinement.h"

#include <fmt/core.h>

#include <algorithm>

#include "lib/base/bytes.h"
#include "pd/cluster/gc_state.h"
#include "pd/cluster/tidb_keys.h"
#include "pd/core/resource_controller.h"
#include "pd/meta/reserved_keys.h"
#include "protocol/backup.h"

namespace tikv::pd::guard {
namespace {

using protocol::Rights;

constexpr std::string_view kKeyspaceFolders = "/keyspaces/tidb/";

std::string FolderOf(uint32_t keyspace) { return fmt::format("{}{}/", kKeyspaceFolders, keyspace); }

bool Within(const meta::KeySelector& range, std::string_view prefix) {
  if (!range.key.starts_with(prefix)) return false;
  const std::string end = PrefixEnd(prefix);
  return end.empty() || (range.end != std::string_view("\0", 1) && range.end <= end);
}

bool IsSavedSafePoint(std::string_view key) {
  if (!key.starts_with(kKeyspaceFolders)) return key == SavedSafePointKey(kNullKeyspace);
  std::string_view rest = key.substr(kKeyspaceFolders.size());
  return key == SavedSafePointKey(ParseDecimal<uint32_t>(TakeUntil(&rest, '/')).value_or(0));
}

// What clients read in order to connect, and the key of etcd's health check.
bool IsPublic(const meta::KeySelector& range) {
  if (Within(range, "/ms/") || Within(range, "/client/url-mapping")) return true;
  return range.end.empty() && (range.key == "health" || IsSavedSafePoint(range.key));
}

// What resource controllers and watches of data read.
bool IsShared(const meta::KeySelector& range) {
  if (Within(range, kControllerKey)) return true;
  if (!range.end.empty() || !range.key.starts_with(protocol::kBackupConfigPath)) return false;
  const std::string item = range.key.substr(protocol::kBackupConfigPath.size());
  return item == protocol::kHistoryItem || item == protocol::kUnversionedChangeItem;
}

bool InGrantedPrefix(const Rights& rights, const meta::KeySelector& range) {
  for (const std::string& prefix : rights.grant().etcd_prefixes()) {
    if (Within(range, prefix)) return meta::ReservedPrefixIn(range).empty();
  }
  return false;
}

bool MayRead(const Rights& rights, const meta::KeySelector& range) {
  for (const uint32_t id : rights.grant().keyspaces()) {
    if (Within(range, FolderOf(id))) return true;
    if (Within(range, fmt::format("resource_group/keyspace/settings/{}/", id))) return true;
  }
  return InGrantedPrefix(rights, range) || IsPublic(range) || IsShared(range);
}

bool MayWrite(const Rights& rights, const meta::KeySelector& range, const Facts& facts) {
  for (const uint32_t id : rights.grant().keyspaces()) {
    if (!Within(range, FolderOf(id))) continue;
    // Where it finds TiDB's keys, PD leaves the whole scope's garbage to TiDB.
    return !meta::TouchesPrefix(range, FolderOf(id) + "tidb/") || facts.has_own_gc(id);
  }
  return InGrantedPrefix(rights, range);
}

// Every member builds the whole answer to a transaction that writes, and nesting multiplies etcd's
// own limit.
std::string_view ObjectionToSize(const Needs& needs) {
  if (needs.reads.size() > 256 || needs.writes.size() > 256) {
    return "a transaction may have at most 256 reads and comparisons, and 256 writes";
  }
  const auto scans = std::ranges::count_if(needs.reads, [](auto& r) { return !r.end.empty(); });
  return scans + needs.range_change_reads > 4 ? "a transaction may read at most 4 ranges of keys"
                                              : "";
}

std::string_view ObjectionToKeys(const Rights& rights, const Needs& needs, const Facts& facts) {
  for (const meta::KeySelector& range : needs.reads) {
    if (!MayRead(rights, range)) return "it reads outside the granted etcd prefixes";
  }
  for (const meta::KeySelector& range : needs.writes) {
    if (!MayWrite(rights, range, facts)) return "it writes outside the granted etcd prefixes";
  }
  for (const int64_t lease : needs.leases) {
    const std::optional<std::string> owner = facts.lease_owner(lease);
    if (owner && *owner != rights.grant().name()) return "the lease belongs to another name";
  }
  if (needs.new_lease && EtcdPrefixesOf(rights.grant()).empty()) {
    return "a lease needs a granted etcd prefix or keyspace";
  }
  return ObjectionToSize(needs);
}

std::string_view ObjectionToData(const Rights& rights, const Needs& needs, const Facts& facts) {
  for (const uint32_t id : needs.safe_points) {
    if (rights.HasKeyspace(id) && facts.has_own_gc(id)) continue;
    return "the safe point must be that of a granted, enabled keyspace with keyspace-level GC";
  }
  if (needs.only_shows && rights.grant().role() == protocol::Grant::MONITOR) return "";
  for (const uint32_t id : needs.groups) {
    if (!rights.HasKeyspace(id)) return "the resource group is not in a granted keyspace";
  }
  for (const uint64_t id : needs.regions) {
    const std::optional<Facts::Bounds> bounds = facts.region_bounds(id);
    // Right after a split, clients expect the handler's "not found".
    const bool allowed = bounds ? rights.RangeAround(bounds->first, bounds->second) != nullptr
                                : !needs.awaits_regions && !rights.ranges().empty();
    if (!allowed) return "the region is not within the granted keys";
  }
  return "";
}

// A lease counts, because its end deletes keys.
bool ChangesSomething(const Needs& needs) {
  return !needs.writes.empty() || needs.new_lease || !needs.leases.empty() ||
         !needs.safe_points.empty() || needs.changes_groups ||
         (!needs.regions.empty() && !needs.only_shows);
}

}  // namespace

std::vector<std::string> EtcdPrefixesOf(const protocol::Grant& grant) {
  std::vector<std::string> prefixes(grant.etcd_prefixes().begin(), grant.etcd_prefixes().end());
  for (const uint32_t id : grant.keyspaces()) prefixes.push_back(FolderOf(id));
  return prefixes;
}

std::string_view Objection(const Rights* rights, const Needs& needs, const Facts& facts) {
  if (!needs.admin_only.empty()) return needs.admin_only;
  if (rights == nullptr) {
    if (needs.grant || !std::ranges::all_of(needs.reads, IsPublic)) return "it needs a grant";
    const Rights none{protocol::Grant()};
    return Objection(&none, needs, facts);
  }
  if (rights->grant().read_only() && ChangesSomething(needs)) return "the grant is read-only";
  const std::string_view objection = ObjectionToKeys(*rights, needs, facts);
  return objection.empty() ? ObjectionToData(*rights, needs, facts) : objection;
}

}  // namespace tikv::pd::guard
