// An API server in memory, cut down to what the reconcilers ask of it: uids, resource versions,
// finalizers, owners, disruption budgets.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "operator/reconcile/reconcile.h"

namespace tikv_operator::reconcile {

// Not thread-safe.
class FakeKube {
 public:
  absl::Time now;

  bool quota_exceeded = false;  // No pod can be created.

  // As the API server would answer.
  absl::Status Do(const Apply& action);
  absl::Status Do(const DryRun& action) const { return Admit(action.object); }
  absl::Status Do(const Patch& action);
  // False when it would refuse.
  bool Do(const PutStatus& action);
  bool Do(const SetFinalizers& action);
  bool Do(const Delete& action);

  // As people do it.
  void Create(api::Json object);
  void Edit(const api::Ref& ref, const api::Json& merge_patch);
  void DeleteByHand(const api::Ref& ref);

  // Null when there is none.
  api::Json* Find(const api::Ref& ref);
  std::vector<api::Json*> List(std::string_view kind);
  // Those that the operator watches.
  template <class T>
  std::vector<T> Parse() {
    std::vector<T> out;
    for (const api::Json* object : List(T::kResource.kind)) {
      T parsed = T::Parse(*object).value();
      const bool ours = api::Meta::Parse(*object)->Label(api::kManagedBy) == api::kOperatorName;
      if (ours || T::kResource.kind == api::kTikvClusters.kind) out.push_back(std::move(parsed));
    }
    return out;
  }
  // Takes the object away for good, and what it owned.
  void Remove(const api::Ref& ref);

 private:
  absl::Status Admit(const api::Json& object) const;
  void Touch(api::Json* object);
  void Finish(const api::Ref& ref);
  bool MayEvict(const api::Json& pod);

  std::map<api::Ref, api::Json> objects_;
  std::map<api::Ref, api::Json> applied_;  // The annotations of each one's last Apply.
  int last_uid_ = 0, last_version_ = 0;
};

}  // namespace tikv_operator::reconcile
