// Region label rules of a Cluster: loading, changing and expiring them.
#include "lib/base/status.h"
#include "pd/cluster/cluster.h"
#include "pd/core/json.h"

namespace tikv::pd {
namespace {

void RequestSplits(const std::vector<std::string>& rule_ids, ClusterState* state) {
  for (const std::string& id : rule_ids) {
    const RegionLabelRule* rule = state->labels.Find(id);
    if (rule == nullptr) continue;
    for (const auto& [start, end] : rule->ranges) {
      state->patrol.RequestSplitAt(state->regions, start);
      state->patrol.RequestSplitAt(state->regions, end);
    }
  }
  state->patrol.Hurry();
}

}  // namespace

void Cluster::PatchLabelRules(std::vector<RegionLabelRule> sets,
                              const std::vector<std::string>& deletes, Done done) {
  absl::Status outcome = Unavailable("not leader");
  if (std::lock_guard lock(mu_); term_ != 0) {
    const auto changed = state_.labels.Patch(std::move(sets), deletes);
    if (changed.ok() && !changed->empty()) {
      RequestSplits(*changed, &state_);
      return PersistLabelRules(*changed, std::move(done));
    }
    outcome = changed.status();
  }
  Refuse(std::move(outcome), std::move(done));
}

void Cluster::ExpireLabels() { PersistLabelRules(state_.labels.Expire(NowMs()), nullptr); }

// The writer keeps the order and fails everything behind a failed write, so the last write's
// outcome stands for all.
void Cluster::PersistLabelRules(const std::vector<std::string>& ids, Done done) {
  std::vector<meta::Op> ops;
  for (const std::string& id : ids) {
    if (ops.size() == MetaWriter::kMaxOpsPerWrite) {
      writer_.Write(term_, std::exchange(ops, {}), nullptr);
    }
    const RegionLabelRule* rule = state_.labels.Find(id);
    const std::string key = keys_->LabelRules() + id;
    ops.push_back(rule == nullptr ? meta::Op::Delete(key)
                                  : meta::Op::Put(key, SerializeLabelRule(*rule)));
  }
  if (!ops.empty()) writer_.Write(term_, std::move(ops), std::move(done));
}

// A damaged rule is skipped: labels are not worth keeping the leader from serving.
void Cluster::LoadLabelRules(const std::vector<meta::KeyValue>& records,
                             ClusterState* state) const {
  const std::string prefix = keys_->LabelRules();
  std::vector<RegionLabelRule> rules;
  for (const meta::KeyValue& record : records) {
    if (!record.key.starts_with(prefix)) continue;
    auto rule = ParseLabelRule(ParseJson(record.value).value_or(nullptr), NowMs());
    if (rule.ok() && record.key == prefix + rule->id) {
      rules.push_back(*std::move(rule));
    } else if (host_.report) {
      host_.report("ignoring an invalid region label rule", record.key);
    }
  }
  state->labels.Load(std::move(rules));
}

}  // namespace tikv::pd
