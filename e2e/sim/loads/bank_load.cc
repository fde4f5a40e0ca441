#include <charconv>

#include "e2e/sim/loads/txn_load.h"
#include "lib/base/status.h"

namespace tikv::sim {
namespace {

int64_t BalanceOf(std::string_view value) {
  int64_t balance = 0;
  std::from_chars(value.data(), value.data() + value.size(), balance);
  return balance;
}

// Balances may be negative and add up to 0.  An account exists only while its balance is not 0, so
// transfers also insert and delete.
class BankLoad final : public TxnLoad {
 public:
  using TxnLoad::TxnLoad;

 private:
  std::string Account(uint64_t number) const {
    return fmt::format("{}account-{:04}", prefix(), number);
  }

  void Compose(Random* random, TxnScript* script) override {
    const uint32_t accounts = std::max(workload().keys, 2u);
    if (random->OneIn(3)) return script->steps.push_back(Audit(random, accounts));
    const uint64_t from = random->Uniform(accounts);
    const uint64_t to = (from + random->Between(1, accounts - 1)) % accounts;
    const auto amount = static_cast<int64_t>(random->Between(1, 2));
    const bool locking = script->options.pessimistic;
    if (random->OneIn(2)) {
      script->steps.push_back(TxnStep::Read({Account(from), Account(to)}, locking));
    } else {
      script->steps.push_back(TxnStep::Read({Account(from)}, locking));
      script->steps.push_back(TxnStep::Read({Account(to)}, locking));
    }
    script->steps.push_back(Add(random, Account(from), -amount));
    script->steps.push_back(Add(random, Account(to), amount));
  }

  TxnStep Audit(Random* random, uint32_t accounts) const {
    if (!random->OneIn(3)) return TxnStep::Scan(AllKeys(/*reverse=*/random->OneIn(2)));
    std::vector<std::string> keys;
    for (uint32_t i = 0; i < accounts; ++i) keys.push_back(Account(i));
    return TxnStep::Read(std::move(keys));
  }

  TxnStep Add(Random* random, const std::string& key, int64_t amount) const {
    return TxnStep::Write(key, [key, amount, bytes = DrawValueBytes(random)](const TxnView& view) {
      using Write = TxnLedger::Write;
      const auto old = view.find(key);
      const int64_t balance = amount + (old == view.end() ? 0 : BalanceOf(old->second));
      const Write kind = balance == 0        ? Write::kDelete
                         : old == view.end() ? Write::kInsert
                                             : Write::kPut;
      return TxnWrite{kind, Padded(std::to_string(balance), bytes)};
    });
  }

  void Record(const Finished& txn) override {
    const std::vector<TxnStep>& steps = txn.result.script.steps;
    if (steps.size() != 1 || !steps[0].succeeded) return;
    int64_t total = 0;
    for (const auto& [key, value] : steps[0].found) total += BalanceOf(value);
    if (total == 0) return;
    ReportViolation(DataLoss("the balances at {} add up to {}", txn.result.start_ts, total));
  }
};

}  // namespace

std::unique_ptr<ClientLoad> NewBankLoad(const Workload& workload, std::string prefix,
                                        Stamp* stamps) {
  return std::make_unique<BankLoad>(workload, std::move(prefix), stamps);
}

}  // namespace tikv::sim
