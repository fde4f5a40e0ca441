#include "pd/cluster/label_registry.h"

#include "pd/cluster/handover.h"

namespace tikv::pd {

void LabelRegistry::Patch(std::vector<RegionLabelRule> sets,
                          const std::vector<std::string>& deletes, Callback<absl::Status> done) {
  leader_->Change(
      [&](const LockedState& state, MetaOps* ops) -> absl::Status {
        RETURN_IF_ERROR(CheckNotHandingOver(leader_->host().meta));
        ASSIGN_OR_RETURN(const auto changed, labels_.Patch(std::move(sets), deletes));
        for (const std::string& id : changed) {
          const RegionLabelRule* rule = labels_.Find(id);
          if (rule == nullptr) continue;
          for (const auto& [start, end] : rule->ranges) {
            checkers_->SplitSoon(state, start);
            checkers_->SplitSoon(state, end);
          }
        }
        if (!changed.empty()) checkers_->Hurry(state);
        Persist(state, changed, ops);
        return absl::OkStatus();
      },
      std::move(done));
}

void LabelRegistry::Expire(const LockedState& state) {
  MetaOps ops;
  Persist(state, labels_.Expire(leader_->NowMs()), &ops);
  if (!ops.empty()) leader_->Write(state, std::move(ops));
}

// The writer fails everything behind a failed write, so the last outcome stands for all.
void LabelRegistry::Persist(const LockedState& state, const std::vector<std::string>& ids,
                            MetaOps* ops) {
  for (const std::string& id : ids) {
    if (ops->size() == MetaWriter::kMaxOpsPerWrite) leader_->Write(state, std::exchange(*ops, {}));
    const RegionLabelRule* rule = labels_.Find(id);
    const std::string key = leader_->keys().LabelRules() + id;
    ops->push_back(rule == nullptr ? meta::Op::Delete(key)
                                   : meta::Op::Put(key, SerializeLabelRule(*rule)));
  }
}

}  // namespace tikv::pd
