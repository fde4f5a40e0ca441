#include <fmt/core.h>

#include <cmath>

#include "operator/reconcile/steps.h"

namespace tikv_operator::reconcile {
namespace {

void LearnMember(Member* member) {
  api::MemberStatus& status = member->status;
  status.leader = member->pd != nullptr && member->pd->leader;
  if (member->healthy()) member->id = status.id = std::to_string(member->pd->id);
  if (member->leaving()) {
    status.state = "Leaving";
  } else if (status.id.empty()) {
    status.state = "Joining";
  } else {
    status.state = member->healthy() ? "Healthy" : "Unhealthy";
  }
}

void LearnStore(Pass& pass, Store* store) {
  if (store->pd == nullptr) return;
  api::StoreStatus& status = store->status;
  store->id = status.id = std::to_string(store->pd->id);
  status.state = store->pd->state;
  status.address = store->pd->address;
  status.leaders = store->pd->leaders;
  status.regions = store->pd->regions;
  status.progress.clear();
  const auto found = pass.seen.pd->progress.find(store->pd->id);
  if (found == pass.seen.pd->progress.end()) return;
  const pdapi::Progress& progress = found->second;
  // Without a speed, PD gives the largest number there is.
  const int64_t left = progress.left_seconds < 1e9 ? std::lround(progress.left_seconds) : 0;
  const int64_t percent = std::lround(progress.done * 100);
  const char* what = progress.action == "preparing"  ? "filling"
                     : progress.action == "removing" ? "draining"
                                                     : "repairing";
  status.progress = fmt::format("{} {}%", what, percent);
  if (left > 0) status.progress += fmt::format(", {}m left", (left + 59) / 60);
  if (status.removal) {
    status.removal->percent = percent;
    status.removal->left_seconds = left;
  }
}

}  // namespace

void LearnFromPd(Pass& pass) {
  if (!pass.seen.pd) return;
  if (pass.cluster.status.cluster_id.empty()) {
    pass.cluster.status.cluster_id = std::to_string(pass.seen.pd->cluster_id);
  }
  for (Member& member : pass.members) LearnMember(&member);
  for (Store& store : pass.stores) LearnStore(pass, &store);
}

}  // namespace tikv_operator::reconcile
