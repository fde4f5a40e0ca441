// The two anomalies that separate snapshot isolation from its neighbours: it forbids a long fork,
// and allows write skew.  Both workloads use keys "<prefix><member>/<group>", so that the members
// of a group end up in different regions.
#include <set>

#include "e2e/sim/loads/keys.h"
#include "e2e/sim/loads/txn_load.h"
#include "lib/base/status.h"

namespace tikv::sim {
namespace {

std::string MemberKey(const std::string& prefix, uint64_t member, uint64_t group) {
  return fmt::format("{}{}/{:06}", prefix, member, group);
}

// Each key of a group is written once, by a transaction of its own.  Of the sets of keys that any
// two readers find, one must contain the other.
class LongForkLoad final : public TxnLoad {
 public:
  using TxnLoad::TxnLoad;

 private:
  static constexpr uint64_t kMembers = 4;

  void Compose(Random* random, TxnScript* script) override {
    if (written_ == 0 || random->OneIn(2)) {
      const std::string key = MemberKey(prefix(), written_ % kMembers, written_ / kMembers);
      ++written_;
      if (script->options.pessimistic) script->steps.push_back(TxnStep::Lock({key}));
      const TxnWrite write{TxnLedger::Write::kInsert, Padded("1", DrawValueBytes(random))};
      return script->steps.push_back(TxnStep::Write(key, write));
    }
    const uint64_t group = (written_ - 1) / kMembers;
    const uint64_t first = random->Uniform(kMembers);
    for (uint64_t i = 0; i < kMembers; ++i) {
      script->steps.push_back(TxnStep::Read({MemberKey(prefix(), (first + i) % kMembers, group)}));
    }
  }

  void Record(const Finished& txn) override {
    const std::vector<TxnStep>& steps = txn.result.script.steps;
    if (steps.size() != kMembers || !steps.back().succeeded) return;
    uint32_t seen = 0;
    for (const TxnStep& step : steps) {
      if (!step.found.empty()) seen |= 1u << NumberOf(step.keys[0].substr(prefix().size()));
    }
    const uint64_t group = NumberOf(steps[0].keys[0].substr(prefix().size() + 2));
    for (const uint32_t other : seen_[group]) {
      if ((seen & other) == seen || (seen & other) == other) continue;
      ReportViolation(DataLoss("long fork: readers of group {} found members {:04b} and {:04b}",
                               group, seen, other));
    }
    seen_[group].insert(seen);
  }

  uint64_t written_ = 0;
  std::map<uint64_t, std::set<uint32_t>> seen_;  // Bit sets of members, by group.
};

// A transaction reads a pair of keys and writes one of them if both are absent.
class WriteSkewLoad final : public TxnLoad {
 public:
  using TxnLoad::TxnLoad;

  void AddCounts(std::map<std::string, uint64_t>* counts) const override {
    (*counts)["write skews"] += skews_;
  }

 private:
  void Compose(Random* random, TxnScript* script) override {
    const uint64_t pair = begun() / std::max(workload().clients, 2u);
    const std::vector<std::string> keys = {MemberKey(prefix(), 0, pair),
                                           MemberKey(prefix(), 1, pair)};
    script->steps.push_back(TxnStep::Read(keys, workload().locking_reads));
    const TxnWrite write{.value = Padded("1", DrawValueBytes(random))};
    script->steps.push_back(TxnStep::Write(keys[random->Uniform(2)], [write](const TxnView& view) {
      return view.empty() ? std::optional(write) : std::nullopt;
    }));
  }

  void RecordReadBack(const Finished& txn) override {
    std::set<uint64_t> pairs;
    for (const auto& [key, value] : txn.result.script.steps[0].found) {
      if (pairs.insert(NumberOf(key.substr(prefix().size() + 2))).second) continue;
      ++skews_;
      if (workload().locking_reads)
        ReportViolation(DataLoss("write skew despite locks: both {} and its twin exist", key));
    }
  }

  uint64_t skews_ = 0;
};

}  // namespace

std::unique_ptr<ClientLoad> NewLongForkLoad(const Workload& workload, std::string prefix,
                                            Stamp* stamps) {
  return std::make_unique<LongForkLoad>(workload, std::move(prefix), stamps);
}

std::unique_ptr<ClientLoad> NewWriteSkewLoad(const Workload& workload, std::string prefix,
                                             Stamp* stamps) {
  return std::make_unique<WriteSkewLoad>(workload, std::move(prefix), stamps);
}

}  // namespace tikv::sim
