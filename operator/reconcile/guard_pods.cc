#include <algorithm>

#include "operator/reconcile/rules.h"
#include "operator/reconcile/steps.h"
#include "operator/spec/objects.h"

namespace tikv_operator::reconcile {
namespace {

// A store that is about to be evicted is to have no leaders by then.
bool MustStay(const Pass& pass, const Store& store) {
  return pass.IsDraining(store) && store.up() && store.pd->leaders > 0 &&
         WantedVoters(pass).most > 1;
}

// A budget cannot tell pods apart.  It follows the stores that are being prepared to go, or else
// all.
bool EvictionCostsAQuorum(const Pass& pass) {
  if (pass.seen.pd && pass.IsReplicating()) return true;
  const auto is_next = [&](const Store& s) {
    return (s.status.eviction && s.outdated()) || pass.IsDraining(s);
  };
  const bool any_next = std::ranges::any_of(pass.stores, is_next);
  return std::ranges::any_of(pass.stores, [&](const Store& s) {
    return !s.removed && (!any_next || is_next(s)) && !pass.WhyNotStop(s).empty();
  });
}

// One that has never run holds no data, and its pod cannot be ready.
bool Counts(const Store& store) {
  return !store.removed && (!store.id.empty() || (store.pod != nullptr && store.pod->runs));
}

api::Json StoreBudget(Pass& pass) {
  const int64_t stores = std::ranges::count_if(pass.stores, Counts);
  // A new store may turn ready before the next pass, and must not open the budget.
  api::Json closed = spec::Budget(pass.cluster, spec::kTikv,
                                  std::ranges::count(pass.stores, false, &Store::removed));
  if (pass.frozen) return closed;
  if (std::ranges::any_of(pass.stores, [&](const Store& s) {
        return (stores > 1 && MustStay(pass, s)) || (s.volume_doomed() && !s.removed);
      })) {
    return closed;
  }
  // It closes before a pod turns ready, or a waiting drain would act before PD has been asked.
  const int64_t unready =
      std::ranges::count_if(pass.stores, [](const Store& s) { return Counts(s) && !s.ready(); });
  if (unready == 1) closed["spec"]["unhealthyPodEvictionPolicy"] = "AlwaysAllow";
  if (unready > 0 || pass.HoldsDrains(spec::kTikv)) return closed;
  if (!EvictionCostsAQuorum(pass))
    return spec::Budget(pass.cluster, spec::kTikv, std::max<int64_t>(stores - 1, 0));
  pass.Wait(absl::Seconds(3));
  return closed;
}

// Of PD's members none may be spared while there are two, as between one and three: a majority is
// both.
int64_t MembersToStay(int64_t members) {
  return members > 1 ? std::max(members - 1, members / 2 + 1) : 0;
}

}  // namespace

// One pod of each component may be away.  A lone one may, too: else its node could not be drained.
// None may while the data of one would end with it, or while it might not start again.  Budgets
// that hold drains are always closed, since a drain evicts as soon as it has cordoned.
void GuardPods(Pass& pass) {
  const int64_t members = std::ssize(pass.members);
  const bool closed = pass.frozen || pass.HoldsDrains(spec::kPd) ||
                      std::ranges::any_of(pass.members, &Member::volume_doomed);
  pass.Ensure(spec::Budget(pass.cluster, spec::kPd, closed ? members : MembersToStay(members)),
              pass.seen.budgets);
  pass.BeginTask();
  pass.Ensure(StoreBudget(pass), pass.seen.budgets);
}

}  // namespace tikv_operator::reconcile
