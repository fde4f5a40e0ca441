// Random operations on a fixed set of keys.  They have no rule of their own: TxnLedger knows what
// each result must be.
#include "e2e/sim/loads/txn_load.h"
#include "e2e/sim/plan/distributions.h"

namespace tikv::sim {
namespace {

class RandomOpsLoad : public TxnLoad {
 public:
  using TxnLoad::TxnLoad;

 protected:
  // Keys are prefixes of one another, and some end at a group boundary of the key encoding.
  std::string DrawKey(Random* random) const {
    std::string key = prefix();
    for (uint64_t n = 1 + random->Uniform(workload().keys); n > 0; n /= 3) {
      key.append(3, static_cast<char>('a' + n % 3));
    }
    return key;
  }

  std::vector<std::string> DrawKeys(Random* random) const {
    std::vector<std::string> keys(random->OneIn(3) ? random->Between(2, 4) : 1);
    for (std::string& key : keys) key = DrawKey(random);
    return keys;
  }

  TxnStep DrawWrite(Random* random, const std::string& key) {
    using Write = TxnLedger::Write;
    const uint64_t dice = random->Uniform(10);
    const Write kind = dice < 6 ? Write::kPut : dice < 9 ? Write::kDelete : Write::kInsert;
    const std::string value = Padded(std::to_string(++writes_), DrawValueBytes(random));
    return TxnStep::Write(key, TxnWrite{kind, value});
  }

 private:
  uint64_t writes_ = 0;
};

class MixedLoad final : public RandomOpsLoad {
 public:
  using RandomOpsLoad::RandomOpsLoad;

 private:
  void Compose(Random* random, TxnScript* script) override {
    // Each kind of step is missing from some scripts, so that they can be pipelined or read the
    // past.
    const bool scans = random->OneIn(2), locks = random->OneIn(3), writes = !random->OneIn(4);
    for (uint64_t ops = LogCount(random, 1, 10); ops > 0; --ops) {
      TxnStep step = writes && random->OneIn(2)  ? DrawWrite(random, DrawKey(random))
                     : scans && random->OneIn(2) ? DrawScan(random)
                     : locks && random->OneIn(2) ? TxnStep::Lock(DrawKeys(random))
                                                 : DrawRead(random, locks);
      step.may_fail = random->OneIn(3);
      script->steps.push_back(std::move(step));
    }
    script->rolls_back = random->OneIn(20);
  }

  TxnStep DrawRead(Random* random, bool may_lock) const {
    const bool locking = may_lock && random->OneIn(2);
    return TxnStep::Read(DrawKeys(random), locking);
  }

  TxnStep DrawScan(Random* random) const {
    ScanRange range = AllKeys(/*reverse=*/random->OneIn(2));
    if (random->OneIn(2)) range.start = DrawKey(random);
    if (random->OneIn(2)) range.end = DrawKey(random);
    if (range.end < range.start) std::swap(range.start, range.end);
    if (random->OneIn(20)) range.start.clear();  // Through the other workloads' keys too.
    if (random->OneIn(20)) range.end.clear();
    range.limit = static_cast<uint32_t>(LogCount(random, 1, 100));
    range.key_only = random->OneIn(4);
    return TxnStep::Scan(std::move(range));
  }
};

class LockStormLoad final : public RandomOpsLoad {
 public:
  using RandomOpsLoad::RandomOpsLoad;

 private:
  void Compose(Random* random, TxnScript* script) override {
    for (uint64_t locks = random->Between(2, 4); locks > 0; --locks) {
      const std::vector<std::string> keys = DrawKeys(random);
      TxnStep lock = random->OneIn(2) ? TxnStep::Lock(keys) : TxnStep::Read(keys, /*locking=*/true);
      lock.may_fail = random->OneIn(3);
      script->steps.push_back(std::move(lock));
      if (random->OneIn(2)) script->steps.push_back(DrawWrite(random, keys[0]));
      // Some locks are held for long enough to be replicated, or to need heartbeats.
      const Duration longest =
          random->OneIn(150) ? workload().longest_hold : std::chrono::milliseconds(10);
      script->steps.push_back(TxnStep::Pause(Within(random, longest)));
    }
    script->rolls_back = random->OneIn(5);
  }
};

}  // namespace

std::unique_ptr<ClientLoad> NewMixedLoad(const Workload& workload, std::string prefix,
                                         Stamp* stamps) {
  return std::make_unique<MixedLoad>(workload, std::move(prefix), stamps);
}

std::unique_ptr<ClientLoad> NewLockStormLoad(const Workload& workload, std::string prefix,
                                             Stamp* stamps) {
  return std::make_unique<LockStormLoad>(workload, std::move(prefix), stamps);
}

}  // namespace tikv::sim
