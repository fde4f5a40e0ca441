#include "pd/cluster/format.h"

#include <algorithm>

#include "lib/base/check.h"
#include "lib/base/cluster_format.h"
#include "lib/base/status.h"
#include "protocol/announcement.h"

namespace tikv::pd {
namespace {

int UnderstoodBy(const meta::Member& member) {
  return member.binary_version.empty() ? kCurrentFormat
                                       : static_cast<int>(member.Announced().format());
}

}  // namespace

bool FormatView::Held() const {
  return hold_marker || std::ranges::any_of(members, &meta::Member::HoldsFormat);
}

int FormatView::Next(const std::set<uint64_t>& failed_stores) const {
  if (stores.all().empty()) return format;
  int next = stores.UsableFormat(kCurrentFormat, failed_stores);
  for (const meta::Member& member : members) next = std::min(next, UnderstoodBy(member));
  if (!Held()) return std::max(format, next);
  return format != 0 ? format : std::min(next, first_held_format);
}

std::vector<std::string> FormatView::Blockers() const {
  std::vector<std::string> blockers;
  if (hold_marker) {
    blockers.emplace_back("the format is held until `tikv-ctl format release`");
  }
  for (const meta::Member& member : members) {
    if (member.HoldsFormat()) {
      blockers.push_back(
          fmt::format("PD member {} has hold-cluster-format in its configuration", member.name));
    }
    if (UnderstoodBy(member) < kCurrentFormat) {
      blockers.push_back(
          fmt::format("PD member {} runs an older release: upgrade or remove it", member.name));
    }
  }
  for (const auto& [id, store] : stores.all()) {
    if (store.removed() || store.format_version() >= kCurrentFormat) continue;
    blockers.push_back(fmt::format("store {} at {} has format {}: upgrade or remove it", id,
                                   store.meta.address(), store.format_version()));
  }
  return blockers;
}

absl::Status CheckStoreFormat(const StoreTable& stores, int cluster_format,
                              const metapb::Store& store) {
  const int format = protocol::FormatOf(store);
  // Our stores of format 1 announce nothing, but always name their folder.  Tools may register
  // stores too; those are admitted, and lower only StoreTable::UsableFormat.
  const bool ours = format > 1 || (store.git_hash().empty() && !store.deploy_path().empty());
  if (!ours) return absl::OkStatus();
  absl::Status fits =
      CheckServerFormat(fmt::format("store {}", store.id()), format, cluster_format);
  // A store of 0.1.0 is normally refused at its first call.  If a raise came after that, it is
  // serving its replicas by now, and would retry any other error for ever.
  const bool serves = format <= kLegacyFormat && stores.Find(StoreId(store.id())) != nullptr;
  return !fits.ok() && serves ? OutOfRange("{}", Message(fits)) : fits;
}

void FormatTracker::Raise(const LockedState& state, int in_use) {
  if (format_ >= kCurrentFormat) return;
  RaiseTo(state, std::max(FormatView::Of(*state, leader_->host().meta->Members()).Next(), in_use));
}

void FormatTracker::RaiseAfterLoad(const LockedState& state) {
  FormatView view = FormatView::Of(*state, leader_->host().meta->Members());
  view.first_held_format = kLegacyFormat;
  RaiseTo(state, view.Next());
}

void FormatTracker::RaiseTo(const LockedState& state, int next) {
  CHECK_GE(next, format_);
  if (next == format_) return;
  const int before = std::exchange(format_, next);
  leader_->Write(state, {meta::Op::Put(leader_->keys().Format(), std::to_string(next))},
                 [this, before, next](const absl::Status& s) {
                   if (!s.ok() || before == 0) return;
                   leader_->Warn({fmt::format(
                       "the cluster format has risen from {} to {}: older servers are now refused",
                       before, next)});
                 });
}

void FormatTracker::LearnFromStore(const LockedState& state, const StoreInfo& store,
                                   uint64_t reported) {
  if (std::cmp_greater(reported, format_) &&
      std::cmp_less_equal(reported, std::min(kCurrentFormat, store.format_version()))) {
    Raise(state, static_cast<int>(reported));
  }
}

}  // namespace tikv::pd
