#include <absl/strings/str_split.h>

#include "e2e/sim/checkers/list_append.h"
#include "e2e/sim/loads/keys.h"
#include "e2e/sim/loads/txn_load.h"

namespace tikv::sim {
namespace {

// A list is stored as "3,17,18," and then padding, if any.
std::string WithoutPadding(const std::string& value) { return value.substr(0, value.find('.')); }

std::vector<uint64_t> ElementsOf(const std::string& value) {
  const std::vector<std::string> texts =
      absl::StrSplit(WithoutPadding(value), ',', absl::SkipEmpty());
  std::vector<uint64_t> elements;
  for (const std::string& text : texts) elements.push_back(NumberOf(text));
  return elements;
}

// Transactions of up to five reads and appends.  ListAppendChecker judges the history without
// looking at timestamps, and so independently of the ledger.
class ListAppendLoad final : public TxnLoad {
 public:
  using TxnLoad::TxnLoad;

  absl::Status Check() override { return checker_.Finish().ToStatus(); }

 private:
  struct NoState {};

  std::string DrawKey(Random* random) {
    const std::string key = keys_.Begin(random)->name;
    numbers_.try_emplace(key, numbers_.size());
    return key;
  }

  void Compose(Random* random, TxnScript* script) override {
    const bool read_only = random->OneIn(4);
    for (uint64_t ops = random->Between(1, 5); ops > 0; --ops) {
      const std::string key = DrawKey(random);
      const bool appends = !read_only && random->OneIn(2);
      const bool locking =
          (appends && script->options.pessimistic) || (!read_only && random->OneIn(10));
      script->steps.push_back(TxnStep::Read({key}, locking));
      if (appends) script->steps.push_back(Append(key, ++last_element_, DrawValueBytes(random)));
    }
    script->rolls_back = random->OneIn(30);
  }

  static TxnStep Append(const std::string& key, uint64_t element, uint32_t bytes) {
    return TxnStep::Write(key, [=](const TxnView& view) {
      const auto old = view.find(key);
      const std::string list = old == view.end() ? "" : WithoutPadding(old->second);
      return TxnWrite{.value = Padded(fmt::format("{}{},", list, element), bytes)};
    });
  }

  static ListTxn HeadOf(const Finished& txn) {
    const TxnResult& result = txn.result;
    return {.id = result.start_ts,
            .call = txn.call,
            .done = txn.done,
            .outcome = result.outcome == TxnResult::kCommitted      ? ListTxn::kCommitted
                       : result.outcome == TxnResult::kUndetermined ? ListTxn::kUnknown
                                                                    : ListTxn::kFailed,
            .pessimistic = result.script.options.pessimistic,
            .real_time = result.script.read_at == 0};
  }

  void Record(const Finished& txn) override {
    ListTxn entry = HeadOf(txn);
    for (const TxnStep& step : txn.result.script.steps) {
      const uint64_t key = numbers_.at(step.keys[0]);
      if (step.kind == TxnStep::kWrite) {
        // Also if its flush failed, since the element may have reached a store.
        entry.ops.push_back(ListTxnOp::Append(key, ElementsOf(step.decide({})->value).back()));
      } else if (step.succeeded) {
        const std::vector<uint64_t> list =
            ElementsOf(step.found.empty() ? "" : step.found[0].second);
        entry.ops.push_back(step.kind == TxnStep::kRead ? ListTxnOp::Read(key, list)
                                                        : ListTxnOp::LockingRead(key, list));
      }
      if (!step.succeeded) break;
    }
    checker_.Add(entry);
  }

  void RecordReadBack(const Finished& txn) override {
    const KeyValues& found = txn.result.script.steps[0].found;
    TxnView lists(found.begin(), found.end());
    ListTxn entry = HeadOf(txn);
    for (const auto& [key, number] : numbers_) {
      entry.ops.push_back(ListTxnOp::Read(number, ElementsOf(lists[key])));
    }
    checker_.Add(entry);
  }

  LoadKeys<NoState> keys_{prefix(), workload().keys, workload().ops_per_key};
  std::map<std::string, uint64_t> numbers_;  // The checker's name for each key.
  uint64_t last_element_ = 0;
  ListAppendChecker checker_;
};

}  // namespace

std::unique_ptr<ClientLoad> NewListAppendLoad(const Workload& workload, std::string prefix,
                                              Stamp* stamps) {
  return std::make_unique<ListAppendLoad>(workload, std::move(prefix), stamps);
}

}  // namespace tikv::sim
