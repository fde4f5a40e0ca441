#include "pd/cluster/format.h"

#include <algorithm>

#include "lib/base/cluster_format.h"
#include "lib/base/status.h"

namespace tikv::pd {
namespace {

int UnderstoodBy(const meta::Member& member) {
  return member.binary_version.empty() ? kCurrentFormat : FormatOfMember(member.git_hash);
}

}  // namespace

bool IsFormatHeld(const ClusterState& state, const std::vector<meta::Member>& members) {
  return state.markers.contains(kFormatHoldMarker) ||
         std::ranges::any_of(members, MemberHoldsFormat, &meta::Member::git_hash);
}

int NextFormat(const ClusterState& state, const std::vector<meta::Member>& members,
               const std::set<uint64_t>& failed_stores) {
  if (state.stores.all().empty()) return state.format;
  int next = state.stores.UsableFormat(kCurrentFormat, failed_stores);
  for (const meta::Member& member : members) next = std::min(next, UnderstoodBy(member));
  if (!IsFormatHeld(state, members)) return std::max(state.format, next);
  // Without a record, the stores have been using whatever they all understand of 0.1.0.
  return state.format != 0 ? state.format : std::min(next, kLegacyFormat);
}

std::vector<std::string> FormatBlockers(const ClusterState& state,
                                        const std::vector<meta::Member>& members) {
  std::vector<std::string> blockers;
  if (state.markers.contains(kFormatHoldMarker)) {
    blockers.emplace_back("the format is held until `tikv-ctl format release`");
  }
  for (const meta::Member& member : members) {
    if (MemberHoldsFormat(member.git_hash)) {
      blockers.push_back(
          fmt::format("PD member {} has hold-cluster-format in its configuration", member.name));
    }
    if (UnderstoodBy(member) < kCurrentFormat) {
      blockers.push_back(
          fmt::format("PD member {} runs an older release: upgrade or remove it", member.name));
    }
  }
  for (const auto& [id, store] : state.stores.all()) {
    if (store.removed() || store.format_version() >= kCurrentFormat) continue;
    blockers.push_back(fmt::format("store {} at {} has format {}: upgrade or remove it", id,
                                   store.meta.address(), store.format_version()));
  }
  return blockers;
}

absl::Status CheckStoreFormat(const ClusterState& state, const metapb::Store& store) {
  const int format = FormatOfStore(store.git_hash());
  // Our stores of format 1 announce nothing, but always name their folder.  Tools may register
  // stores too; those are admitted, and lower only StoreTable::UsableFormat.
  const bool ours = format > 1 || (store.git_hash().empty() && !store.deploy_path().empty());
  if (!ours) return absl::OkStatus();
  absl::Status fits = CheckServerFormat(fmt::format("store {}", store.id()), format, state.format);
  // A store of 0.1.0 is normally refused at its first call.  If a raise came after that, it is
  // serving its replicas by now, and would retry any other error for ever.
  const bool serves = format <= kLegacyFormat && state.stores.Find(StoreId(store.id())) != nullptr;
  return !fits.ok() && serves ? OutOfRange("{}", Message(fits)) : fits;
}

}  // namespace tikv::pd
