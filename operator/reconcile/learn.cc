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
  const auto progress = pass.seen.pd->removals.find(store->pd->id);
  if (status.removal && progress != pass.seen.pd->removals.end()) {
    status.removal->percent = std::lround(progress->second.done * 100);
    status.removal->left_seconds = std::lround(progress->second.left_seconds);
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
