#include "e2e/sim/loads/txn_runner.h"

#include <algorithm>
#include <memory>

#include "client/txn/async_txn.h"
#include "lib/base/check.h"

namespace tikv::sim {
namespace {

using client::TxnError;

std::chrono::milliseconds Millis(Duration d) {
  return std::chrono::ceil<std::chrono::milliseconds>(d);
}

client::TxnClientOptions ClientOptionsOf(const Options& o, const TxnRunner::Ports& ports) {
  client::TxnClientOptions options;
  options.pd_endpoints = ports.pd_endpoints;
  options.replicas = ports.replicas;
  options.timeout = Millis(o.client_timeout);
  options.attempt_timeout = std::min(options.attempt_timeout, options.timeout / 2);
  return options;
}

client::TxnTuning TuningOf(const Options& o) {
  client::TxnTuning tuning;
  tuning.lock_ttl = Millis(o.lock_ttl);
  tuning.managed_lock_ttl = 2 * tuning.lock_ttl;
  tuning.heartbeat_interval = Millis(o.lock_ttl / 3);
  tuning.batch_keys = o.batch_keys;
  tuning.async_commit_window = Millis(o.async_commit_window);
  return tuning;
}

const char* CounterOf(TxnError error) {
  switch (error) {
    case TxnError::kWriteConflict:
      return "write conflicts";
    case TxnError::kDeadlock:
      return "deadlocks";
    case TxnError::kLockWaitTimeout:
      return "lock wait timeouts";
    case TxnError::kRolledBack:
      return "rolled back by others";
    case TxnError::kUndetermined:
      return "undetermined";
    case TxnError::kKeyExists:
      return "duplicate inserts";
    case TxnError::kTooOld:
      return "too old";
    default:
      return "other errors";
  }
}

}  // namespace

// One transaction.  Kept alive by the callback that it waits for.
class TxnRunner::Attempt : public std::enable_shared_from_this<Attempt> {
 public:
  Attempt(TxnRunner* runner, TxnScript script, Callback<TxnResult> done)
      : runner_(runner),
        ledger_(runner->ledger_),
        script_(std::move(script)),
        done_(std::move(done)) {}

  void Begin() {
    client::TxnContext* const context = runner_->driver_.context();
    if (script_.read_at != 0) return ReadAt(script_.read_at);
    if (script_.staleness) {
      return runner_->driver_.stale_timestamps().Ago(
          Millis(*script_.staleness), std::bind_front(&Attempt::ReadAt, shared_from_this()));
    }
    client::AsyncTxn::Begin(
        context, script_.options,
        std::bind_front(&Attempt::OnBegun, shared_from_this(), ledger_->acknowledged()));
  }

 private:
  using Pairs = absl::StatusOr<std::vector<client::KeyValue>>;

  void ReadAt(const absl::StatusOr<uint64_t>& timestamp) {
    if (!timestamp.ok()) return Finish(CountError(timestamp.status()));
    start_ts_ = script_.read_at = *timestamp;
    using client::ReadMode;
    const ReadMode fresh =
        script_.options.follower_reads.value_or(false) ? ReadMode::kFollower : ReadMode::kLeader;
    snapshot_.emplace(runner_->driver_.context(), start_ts_,
                      script_.staleness ? ReadMode::kStale : fresh);
    runner_->count_("past reads");
    NextStep();
  }

  void OnBegun(uint64_t acknowledged, absl::StatusOr<std::shared_ptr<client::AsyncTxn>> txn) {
    if (!txn.ok()) return Finish(CountError(txn.status()));
    txn_ = *std::move(txn);
    start_ts_ = txn_->start_ts();
    ledger_->OnBegin(start_ts_, acknowledged);
    // It may die after Commit has returned, while it commits its secondaries.
    runner_->tap_.Follow(start_ts_, script_.mishap, [runner = runner_, weak = std::weak_ptr(txn_)] {
      runner->count_("clients died");
      if (const auto alive = weak.lock()) alive->Abandon();
    });
    if (script_.mishap.kind == Mishap::kStalls) txn_->StopHeartbeats();
    NextStep();
  }

  TxnStep& step() { return script_.steps[position_]; }

  void NextStep() {
    if (position_ == script_.steps.size()) return End();
    const auto on_status = std::bind_front(&Attempt::OnStep, shared_from_this());
    switch (step().kind) {
      case TxnStep::kRead:
      case TxnStep::kLockingRead:
      case TxnStep::kScan:
        return snapshot_ ? Read(&*snapshot_) : ReadInTxn();
      case TxnStep::kLock:
        return txn_->LockKeys(step().keys, on_status);
      case TxnStep::kWrite:
        return Write();
      case TxnStep::kPause:
        runner_->strand_->PostAfter(step().pause, [on_status] { on_status(absl::OkStatus()); });
        return;
    }
  }

  client::PairsCallback OnPairs() {
    return [self = shared_from_this()](Pairs pairs) {
      if (!pairs.ok()) return self->OnStep(pairs.status());
      for (auto& [key, value] : *pairs)
        self->step().found.emplace_back(std::move(key), std::move(value));
      self->OnStep(absl::OkStatus());
    };
  }

  client::ValueCallback OnValue() {
    return [self = shared_from_this()](absl::StatusOr<std::optional<std::string>> value) {
      TxnStep& step = self->step();
      if (!value.ok()) return self->OnStep(value.status());
      if (*value) step.found.emplace_back(step.keys[0], **std::move(value));
      self->OnStep(absl::OkStatus());
    };
  }

  template <class Source>
  void Read(Source* source) {
    if (step().kind == TxnStep::kScan) {
      const ScanRange& r = step().range;
      return source->Scan({r.start, r.end, r.reverse, r.key_only}, r.limit, OnPairs());
    }
    const std::vector<std::string>& keys = step().keys;
    keys.size() == 1 ? source->Get(keys[0], OnValue()) : source->BatchGet(keys, OnPairs());
  }

  void ReadInTxn() {
    if (step().kind != TxnStep::kLockingRead) return Read(txn_.get());
    const std::vector<std::string>& keys = step().keys;
    keys.size() == 1 ? txn_->GetForUpdate(keys[0], OnValue())
                     : txn_->BatchGetForUpdate(keys, OnPairs());
  }

  void Write() {
    const std::optional<TxnWrite> write = step().decide(view_);
    if (!write) return OnStep(absl::OkStatus());
    const std::string& key = step().keys[0];
    const bool deletes = write->kind == TxnLedger::Write::kDelete;
    const absl::Status buffered = deletes ? txn_->Delete(key)
                                  : write->kind == TxnLedger::Write::kInsert
                                      ? txn_->Insert(key, write->value)
                                      : txn_->Put(key, write->value);
    if (!buffered.ok()) return OnStep(buffered);
    ledger_->OnWrite(start_ts_, write->kind, key, write->value);
    view_.erase(key);
    if (!deletes) view_[key] = write->value;
    if (!script_.options.pipelined || runner_->random_.OneIn(3)) return OnStep(absl::OkStatus());
    step().may_fail = false;  // A failed flush ends the transaction.
    runner_->count_("flushes");
    txn_->Flush(std::bind_front(&Attempt::OnStep, shared_from_this()));
  }

  void OnStep(const absl::Status& status) {
    step().succeeded = status.ok();
    if (status.ok()) {
      Report(step());
    } else if (const TxnResult::Outcome outcome = CountError(status); !step().may_fail) {
      return RollBack(outcome);
    } else if (step().kind == TxnStep::kLockingRead && !script_.options.pessimistic) {
      ReportLocks(step(), nullptr);  // Only the read has failed.
    }
    ++position_;
    NextStep();
  }

  void Report(const TxnStep& step) {
    if (step.kind == TxnStep::kWrite || step.kind == TxnStep::kPause) return;
    const TxnLedger::Reader reader{start_ts_, txn_ != nullptr};
    if (step.kind == TxnStep::kScan) {
      if (!step.found.empty())
        runner_->count_(step.range.reverse ? "reverse scans" : "forward scans");
      return ledger_->OnScan(reader, step.range, step.found);
    }
    if (step.kind == TxnStep::kRead) {
      ledger_->OnRead(reader, step.keys, step.found);
    } else {
      ReportLocks(step, step.kind == TxnStep::kLock ? nullptr : &step.found);
      if (step.kind == TxnStep::kLock) return;
    }
    for (const std::string& key : step.keys) view_.erase(key);
    view_.insert(step.found.begin(), step.found.end());
  }

  void ReportLocks(const TxnStep& step, const KeyValues* found) {
    for (const std::string& key : step.keys) {
      const uint64_t ts =
          script_.options.pessimistic ? runner_->tap_.LockedAt(start_ts_, key) : start_ts_;
      ledger_->OnLock(start_ts_, ts, key, found);
    }
  }

  void End() {
    if (snapshot_) return Finish(TxnResult::kCommitted);
    if (script_.rolls_back) return RollBack(TxnResult::kAborted);
    ledger_->OnCommitCalled(start_ts_, script_.options.causal_consistency);
    txn_->Commit(std::bind_front(&Attempt::OnCommit, shared_from_this()));
  }

  void OnCommit(const absl::StatusOr<client::CommitResult>& result) {
    if (result.ok()) {
      ledger_->OnCommitted(start_ts_, result->commit_ts);
      if (script_.options.pessimistic && result->commit_ts != 0)
        runner_->count_("pessimistic commits");
      if (script_.options.pipelined && result->commit_ts != 0) runner_->count_("pipelined commits");
      return Finish(TxnResult::kCommitted);
    }
    const TxnResult::Outcome outcome = CountError(result.status());
    if (outcome == TxnResult::kUndetermined) {
      ledger_->OnUndetermined(start_ts_, runner_->tap_.IsAmbiguous(start_ts_));
    } else {
      ledger_->OnFailed(start_ts_);
    }
    Finish(outcome);
  }

  void RollBack(TxnResult::Outcome outcome) {
    CHECK(outcome != TxnResult::kUndetermined) << "only Commit may be undetermined";
    if (snapshot_) return Finish(outcome);
    ledger_->OnFailed(start_ts_);
    txn_->Rollback(
        [self = shared_from_this(), outcome](const absl::Status&) { self->Finish(outcome); });
  }

  TxnResult::Outcome CountError(const absl::Status& status) {
    const TxnError error = client::ErrorOf(status);
    runner_->count_(CounterOf(error));
    if (error == TxnError::kUndetermined) return TxnResult::kUndetermined;
    return error == TxnError::kOther ? TxnResult::kFailed : TxnResult::kAborted;
  }

  void Finish(TxnResult::Outcome outcome) {
    std::move(done_)(TxnResult{outcome, start_ts_, std::move(script_)});
  }

  TxnRunner* const runner_;
  TxnLedger* const ledger_;
  TxnScript script_;
  Callback<TxnResult> done_;
  std::shared_ptr<client::AsyncTxn> txn_;  // It has one of these two.
  std::optional<client::AsyncSnapshot> snapshot_;
  uint64_t start_ts_ = 0;
  size_t position_ = 0;
  TxnView view_;
};

TxnRunner::TxnRunner(const Options& options, const Ports& ports, TxnLedger* ledger,
                     std::function<void(const char*)> count)
    : strand_(ports.strand),
      ledger_(ledger),
      count_(std::move(count)),
      random_(ports.seed, "runner"),
      driver_(ClientOptionsOf(options, ports), TuningOf(options), {ports.channels}, ports.strand,
              ports.clock, Random(ports.seed, "driver")),
      tap_(driver_.context()->driver->stores, ports.strand, 5 * options.lock_ttl,
           Random(ports.seed, "tap"), ports.trace) {
  driver_.context()->driver->stores = &tap_;
  tap_.CountReplicaReads(ports.leads, count_);
  if (options.lock_wait_bound == Duration(0)) return;
  tap_.BoundLockWaits(options.lock_wait_bound,
                      [ledger](uint64_t start_ts) { ledger->OnLockWaitOverdue(start_ts); });
}

void TxnRunner::Run(TxnScript script, Callback<TxnResult> done) {
  std::make_shared<Attempt>(this, std::move(script), std::move(done))->Begin();
}

}  // namespace tikv::sim
