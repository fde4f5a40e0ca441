#include "e2e/sim/loads/txn_load.h"

#include <algorithm>

#include "e2e/sim/loads/txn_runner.h"
#include "e2e/sim/plan/distributions.h"
#include "lib/base/bytes.h"

namespace tikv::sim {

void TxnLoad::DrawMode(Random* random, TxnScript* script) const {
  const Workload& w = workload();
  client::TxnOptions& options = script->options;
  options.pessimistic = Chance(random, w.pessimistic);
  const double mode = random->Fraction();
  options.commit_mode = mode < w.async_commits                 ? client::CommitMode::kAsync
                        : mode < w.async_commits + w.one_phase ? client::CommitMode::kOnePhase
                                                               : client::CommitMode::kTwoPhase;
  options.causal_consistency = random->OneIn(3);
  if (options.pessimistic) {
    options.fair_locking = random->OneIn(2);
    options.lock_wait_timeout =
        std::chrono::milliseconds(random->OneIn(10) ? 0 : LogCount(random, 10, 3'000));
  }
  Mishap& mishap = script->mishap;
  if (Chance(random, w.mishaps)) mishap.kind = random->OneIn(2) ? Mishap::kDies : Mishap::kStalls;
  mishap.request = static_cast<uint32_t>(LogCount(random, 1, 10) - 1);
  mishap.gives_up = w.mishaps > 0 && random->OneIn(2);
}

// What only some scripts allow.
void TxnLoad::DrawVariant(Random* random, TxnScript* script) const {
  const auto has = [script](TxnStep::Kind kind) {
    return std::ranges::count(script->steps, kind, &TxnStep::kind) > 0;
  };
  if (has(TxnStep::kLock) || has(TxnStep::kLockingRead)) return;
  if (!has(TxnStep::kWrite)) {
    if (workload().stale_reads > 0 && Chance(random, workload().stale_reads)) {
      // On both sides of the replicas' safe timestamps.
      script->staleness = Within(random, std::chrono::seconds(random->OneIn(4) ? 6 : 2));
    }
    if (start_timestamps_.empty() || !Chance(random, workload().past_reads)) return;
    const uint64_t back = LogCount(random, 1, static_cast<double>(start_timestamps_.size()));
    script->read_at = start_timestamps_[start_timestamps_.size() - back];
  } else if (!has(TxnStep::kScan) && Chance(random, workload().pipelined)) {
    script->options = {.commit_mode = client::CommitMode::kTwoPhase, .pipelined = true};
  }
}

void TxnLoad::Step(ClientNode* client, Random* random, Callback<> done) {
  TxnScript script;
  DrawMode(random, &script);
  Compose(random, &script);
  DrawVariant(random, &script);
  script.options.follower_reads =
      workload().any_replica > 0 && Chance(random, workload().any_replica);
  client->transactions()->Run(std::move(script), [this, call = Call(), done = std::move(done)](
                                                     const TxnResult& result) mutable {
    if (result.start_ts != 0 && result.script.read_at == 0)
      start_timestamps_.push_back(result.start_ts);
    const bool definite =
        result.outcome == TxnResult::kCommitted || result.outcome == TxnResult::kAborted;
    Record({result, call, definite ? Return() : kNever});
    std::move(done)();
  });
}

void TxnLoad::ReadBack(ClientNode* client, Callback<> done) {
  TxnScript script;
  script.steps.push_back(TxnStep::Scan(AllKeys(/*reverse=*/false)));
  client->transactions()->Run(
      std::move(script),
      [this, client, call = Call(), done = std::move(done)](const TxnResult& result) mutable {
        if (result.outcome == TxnResult::kCommitted) {
          RecordReadBack({result, call, Return()});
          return std::move(done)();
        }
        client->strand()->PostAfter(std::chrono::seconds(1),
                                    [this, client, done = std::move(done)]() mutable {
                                      ReadBack(client, std::move(done));
                                    });
      });
}

ScanRange TxnLoad::AllKeys(bool reverse) const {
  return {.start = prefix(), .end = PrefixEnd(prefix()), .reverse = reverse};
}

}  // namespace tikv::sim
