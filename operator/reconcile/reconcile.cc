#include "operator/reconcile/reconcile.h"

#include <fmt/core.h>

#include "operator/reconcile/steps.h"
#include "operator/spec/objects.h"

namespace tikv_operator::reconcile {
namespace {

// The cluster is gone, whoever did it: the API server clears away what it owned, as soon as it may.
Plan LetGo(const Observed& seen) {
  Plan plan;
  const auto release = [&plan](const auto& objects) {
    for (const auto& object : objects) {
      if (!object.meta.HasFinalizer(spec::kDataFinalizer)) continue;
      plan.actions.push_back(Release(api::RefTo(object), object.meta));
    }
  };
  release(seen.pd_members);
  release(seen.stores);
  return plan;
}

// Deciding by what another cluster's PD says would take all stores for removed.
std::string WhyNotOurPd(const Observed& seen) {
  const std::string& ours = seen.cluster.status.cluster_id;
  if (!seen.pd || ours.empty() || ours == std::to_string(seen.pd->cluster_id)) return "";
  return fmt::format("it answers as cluster {}, not {}", seen.pd->cluster_id, ours);
}

using Step = void (*)(Pass&);
constexpr Step kSteps[] = {
    ExpandCluster, LearnFromPd,  ReplaceLost,   KeepLeadersOff, GuardPods,      ScalePd,
    ScaleStores,   LetMembersGo, LetStoresGo,   RunPods,        CompareConfigs, RestartMembers,
    RestartStores, TunePd,       ChangeConfigs, GrowDisks,      RunTidb};

}  // namespace

Plan Reconcile(const Observed& seen) {
  const api::Meta& meta = seen.cluster.meta;
  if (meta.uid.empty()) return LetGo(seen);
  if (const std::string why = WhyNotOurPd(seen); !why.empty()) {
    Observed without = seen;
    without.pd.reset();
    without.pd_error = why;
    return Reconcile(without);
  }
  const bool empty = seen.pods.empty() && seen.pd_members.empty() && seen.stores.empty();
  if (meta.being_deleted() && empty) {
    if (!meta.HasFinalizer(spec::kDataFinalizer)) return {};
    return {{Release(api::RefTo(seen.cluster), meta)}, std::nullopt};
  }
  if (!meta.being_deleted() && !meta.HasFinalizer(spec::kDataFinalizer)) {
    SetFinalizers hold = Release(api::RefTo(seen.cluster), meta);
    hold.finalizers.push_back(spec::kDataFinalizer);
    return {{std::move(hold)}, std::nullopt};
  }

  Pass pass(seen);
  if (seen.cluster.spec.paused) {
    LearnFromPd(pass);
  } else if (!meta.being_deleted() || !TearDown(pass)) {
    for (const Step step : kSteps) step(pass);
  }
  ReportStatus(pass);
  return pass.Finish();
}

}  // namespace tikv_operator::reconcile
