#include "client/txn/commit.h"

#include <algorithm>

#include "client/txn/background.h"
#include "client/txn/batches.h"
#include "client/txn/errors.h"
#include "client/txn/lock_cleanup.h"
#include "client/txn/prewrite.h"
#include "lib/base/status.h"
#include "protocol/txn_id.h"

namespace tikv::client {
namespace {

Cleanup CleanupOf(TxnState* txn, Cleanup::Kind kind, uint64_t ts) {
  return {kind, txn->start_ts, ts, txn->WhenAbandoned(),
          protocol::TxnId::Of(txn->start_ts, txn->primary).primary_hash};
}

// Prewrite, then in two phases: a commit_ts from PD, and the commit of the primary key, which
// decides the transaction.  The other keys follow in the background.
class Committer : public std::enable_shared_from_this<Committer> {
 public:
  Committer(std::shared_ptr<TxnState> txn, Callback<absl::StatusOr<CommitResult>> done)
      : txn_(std::move(txn)), context_(txn_->context), done_(std::move(done)) {}

  void Start() {
    if (txn_->generation > 0) {
      keys_ = {txn_->primary};
      return BeginSecondPhase();
    }
    if (txn_->buffer.empty() || txn_->only_reads) return Finish(CommitResult());
    Prewrite(txn_, [self = shared_from_this()](Prewritten p) { self->OnPrewritten(std::move(p)); });
  }

 private:
  void OnPrewritten(Prewritten prewritten) {
    keys_ = std::move(prewritten.keys);
    if (ErrorOf(prewritten.status) == TxnError::kUndetermined) return Finish(prewritten.status);
    if (!prewritten.status.ok()) {
      return Fail(prewritten.status,
                  prewritten.may_have_written
                      ? CleanupOf(txn_.get(), Cleanup::Kind::kRollback, 0)
                      : CleanupOf(txn_.get(), Cleanup::Kind::kPessimisticRollback, UINT64_MAX));
    }
    if (prewritten.mode == CommitMode::kTwoPhase) return BeginSecondPhase();
    if (prewritten.mode == CommitMode::kAsync) {
      CleanUp(CleanupOf(txn_.get(), Cleanup::Kind::kCommit, prewritten.commit_ts));
    }
    Finish(CommitResult{prewritten.commit_ts, prewritten.mode});
  }

  void BeginSecondPhase() {
    give_up_ = context_->driver->clock->Now() + context_->timeout;
    FetchCommitTs();
  }

  void FetchCommitTs() {
    context_->timestamps->Next([self = shared_from_this()](const absl::StatusOr<uint64_t>& now) {
      if (!now.ok()) return self->RollBack(now.status());
      self->commit_ts_ = *now;
      self->CommitPrimary();
    });
  }

  // The keys that follow the primary in its region go with it.
  void CommitPrimary() {
    const auto build = [this](const Region& region, StoreRequest* out) {
      const auto primary = std::ranges::lower_bound(keys_, txn_->primary) - keys_.begin();
      with_primary_ =
          CutBatch(PlanForKeys(SharedKeys(shared_from_this(), &keys_)),
                   {static_cast<size_t>(primary), keys_.size()}, region, context_->tuning);
      txn_->may_commit = true;
      kvrpcpb::CommitRequest* request = out->mutable_commit();
      for (size_t i = with_primary_.begin; i < with_primary_.end; ++i) request->add_keys(keys_[i]);
      request->set_start_version(txn_->start_ts);
      request->set_commit_version(commit_ts_);
      request->set_primary_key(txn_->primary);
      request->set_commit_role(kvrpcpb::Primary);
    };
    CallStore(context_,
              {.key = txn_->primary,
               .build = build,
               .cancelled = txn_->WhenAbandoned(),
               .on_doubt = [this] { in_doubt_ = true; },
               .stop = txn_->WhenInterrupted()},
              [self = shared_from_this()](const absl::StatusOr<StoreResponse>& response) {
                if (!response.ok()) return self->OnPrimaryFailed(response.status());
                if (!response->commit().has_error()) return self->OnCommitted();
                self->OnPrimaryRefused(response->commit().error());
              });
  }

  void OnPrimaryRefused(const kvrpcpb::KeyError& error) {
    if (!error.has_commit_ts_expired()) return OnPrimaryFailed(StatusOf(error, *context_->codec));
    // Somebody has pushed the lock, so no copy of the request with this commit_ts can succeed.
    in_doubt_ = false;
    if (context_->driver->clock->Now() < give_up_) return FetchCommitTs();
    RollBack(MakeError(TxnError::kWriteConflict, "readers kept pushing the commit timestamp"));
  }

  // A store that finds neither the lock nor a commit settles the doubt about earlier attempts.
  void OnPrimaryFailed(const absl::Status& status) {
    if (!in_doubt_ || ErrorOf(status) == TxnError::kRolledBack) return RollBack(status);
    Finish(Undetermined(txn_->start_ts, status));
  }

  void OnCommitted() {
    keys_.erase(keys_.begin() + static_cast<ptrdiff_t>(with_primary_.begin),
                keys_.begin() + static_cast<ptrdiff_t>(with_primary_.end));
    CleanUp(CleanupOf(txn_.get(), Cleanup::Kind::kCommit, commit_ts_));
    Finish(CommitResult{commit_ts_, CommitMode::kTwoPhase});
  }

  void RollBack(const absl::Status& cause) {
    Fail(cause, CleanupOf(txn_.get(), Cleanup::Kind::kRollback, 0));
  }

  void Fail(const absl::Status& cause, Cleanup cleanup) {
    CleanUp(std::move(cleanup));
    Finish(cause);
  }

  void CleanUp(Cleanup cleanup) {
    if (txn_->generation == 0) {
      return CleanUpKeys(context_, cleanup, std::move(keys_), context_->background->Begin());
    }
    cleanup.kind = Cleanup::Kind::kResolve;  // A pipelined transaction has forgotten its keys.
    CleanUpRegions(context_, cleanup, txn_->flushed, context_->background->Begin());
  }

  void Finish(absl::StatusOr<CommitResult> result) {
    txn_->heartbeat.Disable(context_->driver->timers);
    std::move(done_)(std::move(result));
  }

  const std::shared_ptr<TxnState> txn_;
  TxnContext* const context_;
  Callback<absl::StatusOr<CommitResult>> done_;
  std::vector<std::string> keys_;  // Sorted wire keys that may be locked.
  Batch with_primary_;
  uint64_t commit_ts_ = 0;
  MonotonicTime give_up_;
  bool in_doubt_ = false;  // A commit of the primary at commit_ts_ went unanswered.
};

}  // namespace

void CommitTxn(std::shared_ptr<TxnState> txn, Callback<absl::StatusOr<CommitResult>> done) {
  std::make_shared<Committer>(std::move(txn), std::move(done))->Start();
}

void RollBackTxn(const std::shared_ptr<TxnState>& txn, Callback<absl::Status> done) {
  TxnContext* const context = txn->context;
  txn->heartbeat.Disable(context->driver->timers);
  std::vector<std::string> locked;
  for (Mutation& mutation : txn->buffer.TakeMutations(*context->codec)) {
    if (mutation.lock) locked.push_back(std::move(mutation.key));
  }
  if (txn->generation > 0) {
    return CleanUpRegions(context, CleanupOf(txn.get(), Cleanup::Kind::kResolve, 0), txn->flushed,
                          std::move(done));
  }
  CleanUpKeys(context, CleanupOf(txn.get(), Cleanup::Kind::kPessimisticRollback, UINT64_MAX),
              std::move(locked), std::move(done));
}

}  // namespace tikv::client
