#include "client/txn/prewrite.h"

#include <algorithm>

#include "client/txn/batches.h"
#include "client/txn/errors.h"
#include "client/txn/lock_resolver.h"
#include "lib/base/status.h"
#include "protocol/lock_decision.h"

namespace tikv::client {
namespace {

using KeyErrors = google::protobuf::RepeatedPtrField<kvrpcpb::KeyError>;
using SharedMutations = std::shared_ptr<const std::vector<Mutation>>;

BatchPlan PlanForMutations(TxnState* txn, const SharedMutations& mutations) {
  BatchPlan plan;
  plan.count = mutations->size();
  plan.key = [mutations](size_t i) -> const std::string& { return (*mutations)[i].key; };
  plan.value_bytes = [all = mutations.get()](size_t i) { return (*all)[i].value.size(); };
  plan.cancelled = txn->WhenAbandoned();
  plan.stop = txn->WhenInterrupted();
  return plan;
}

void CopyMutation(const Mutation& from, kvrpcpb::Mutation* to) {
  to->set_op(from.op);
  to->set_key(from.key);
  to->set_value(from.value);
}

absl::Status LockConflict(const kvrpcpb::LockInfo& lock, const KeyCodec& codec) {
  return MakeError(TxnError::kWriteConflict,
                   fmt::format("write conflict: key {} is locked by transaction {}",
                               Quoted(codec.User(lock.key())), lock.lock_version()));
}

// No deadlock detector sees the waits of a write, so they must not form a cycle.  It waits only for
// older transactions, and not for a pessimistic lock, whose holder may wait for a key of this one.
void HandleWriteErrors(const TxnState& txn, const KeyErrors& errors, NextStepCallback next) {
  const KeyCodec& codec = *txn.context->codec;
  std::vector<kvrpcpb::LockInfo> locks;
  for (const kvrpcpb::KeyError& error : errors) {
    if (!error.has_locked()) return std::move(next)(StatusOf(error, codec));
    AppendLocks(error, &locks);
  }
  absl::Status if_blocked;
  for (const kvrpcpb::LockInfo& lock : locks) {
    if (lock.lock_version() > txn.start_ts) return std::move(next)(LockConflict(lock, codec));
    if (protocol::IsPessimistic(lock) && if_blocked.ok()) if_blocked = LockConflict(lock, codec);
  }
  txn.context->resolver->Resolve(
      std::move(locks), {},
      [if_blocked, next = std::move(next)](const absl::StatusOr<Resolution>& resolution) mutable {
        if (!resolution.ok()) return std::move(next)(resolution.status());
        if (!resolution->blocked) return std::move(next)(NextStep::kResend);
        if (!if_blocked.ok()) return std::move(next)(if_blocked);
        std::move(next)(NextStep::kWait);
      });
}

class Prewriter : public std::enable_shared_from_this<Prewriter> {
 public:
  Prewriter(std::shared_ptr<TxnState> txn, Callback<Prewritten> done)
      : txn_(std::move(txn)),
        context_(txn_->context),
        mutations_(txn_->buffer.TakeMutations(*context_->codec)),
        done_(std::move(done)),
        mode_(FitsAsyncCommit() ? txn_->options.commit_mode : CommitMode::kTwoPhase),
        min_commit_ts_(std::max(txn_->start_ts, txn_->for_update_ts) + 1),
        reached_(mutations_.size()) {}

  void Start() {
    const bool fast = mode_ != CommitMode::kTwoPhase;
    if (!txn_->ahead_of_pd && (!fast || txn_->options.causal_consistency)) return Send();
    // The stores choose the commit_ts.  It must be above that of every commit that has returned,
    // also on stores that this transaction does not touch.
    context_->timestamps->Next([self = shared_from_this()](const absl::StatusOr<uint64_t>& now) {
      if (!now.ok()) return self->Finish(now.status());
      self->txn_->Observe(*now);
      self->min_commit_ts_ = std::max(self->min_commit_ts_, *now + 1);
      self->Send();
    });
  }

 private:
  // One-phase commit has the same limits, because a split can turn it into an async commit.
  bool FitsAsyncCommit() const {
    if (mutations_.size() > context_->tuning.async_commit_keys) return false;
    size_t bytes = 0;
    for (const Mutation& mutation : mutations_) bytes += mutation.key.size();
    return bytes <= context_->tuning.async_commit_key_bytes;
  }

  void Send() {
    if (txn_->primary.empty()) txn_->primary = mutations_.front().key;
    txn_->heartbeat.Start(txn_);
    const auto window = static_cast<uint64_t>(context_->tuning.async_commit_window.count());
    max_commit_ts_ = (txn_->NowMs() + window) << kLogicalBits;
    BatchPlan plan = PlanForMutations(txn_.get(), {shared_from_this(), &mutations_});
    plan.build = [this](Batch batch, StoreRequest* out) { Build(batch, out->mutable_prewrite()); };
    plan.handle = [this](Batch batch, StoreResponse& response, NextStepCallback next) {
      OnResponse(batch, response.prewrite(), std::move(next));
    };
    plan.on_doubt = [this](Batch batch) {
      in_doubt_ = true;
      MarkReached(batch);
    };
    RunBatches(context_, std::move(plan), [this](absl::Status s) { Finish(std::move(s)); });
  }

  void Build(Batch batch, kvrpcpb::PrewriteRequest* request) {
    if (mode_ == CommitMode::kOnePhase && batch.size() < mutations_.size()) {
      mode_ = CommitMode::kAsync;
    }
    sent_end_ = std::max(sent_end_, batch.end);
    // Also after a split or a wait: the store must know that this may have committed already.
    request->mutable_context()->set_is_retry_request(in_doubt_);
    request->set_primary_lock(txn_->primary);
    request->set_start_version(txn_->start_ts);
    request->set_lock_ttl(txn_->LockTtlMs());
    request->set_txn_size(mutations_.size());
    request->set_min_commit_ts(min_commit_ts_);
    bool has_primary = false;
    for (size_t i = batch.begin; i < batch.end; ++i) {
      CopyMutation(mutations_[i], request->add_mutations());
      has_primary |= mutations_[i].key == txn_->primary;
    }
    if (txn_->options.pessimistic) DescribeLocks(batch, request);
    if (mode_ == CommitMode::kTwoPhase) return;
    txn_->may_commit = true;
    request->set_use_async_commit(true);
    request->set_try_one_pc(mode_ == CommitMode::kOnePhase);
    request->set_max_commit_ts(max_commit_ts_);
    for (size_t i = 0; has_primary && i < mutations_.size(); ++i) {
      if (mutations_[i].key != txn_->primary) request->add_secondaries(mutations_[i].key);
    }
  }

  void DescribeLocks(Batch batch, kvrpcpb::PrewriteRequest* request) const {
    request->set_for_update_ts(std::max(txn_->start_ts, txn_->for_update_ts));
    for (size_t i = batch.begin; i < batch.end; ++i) {
      const std::optional<HeldLock>& lock = mutations_[i].lock;
      request->add_pessimistic_actions(lock ? kvrpcpb::PrewriteRequest::DO_PESSIMISTIC_CHECK
                                            : kvrpcpb::PrewriteRequest::DO_CONSTRAINT_CHECK);
      if (!lock || lock->forced_ts == 0) continue;
      // If the lock was lost, a delayed copy of its request may have taken it over a newer version.
      auto* constraint = request->add_for_update_ts_constraints();
      constraint->set_index(static_cast<uint32_t>(i - batch.begin));
      constraint->set_expected_for_update_ts(lock->forced_ts);
    }
  }

  void OnResponse(Batch batch, const kvrpcpb::PrewriteResponse& response, NextStepCallback next) {
    if (!response.errors().empty()) {
      // These stay true, so they would also stop a delayed copy of the request.  A lock may go.
      refuted_ |= response.errors(0).has_conflict() || response.errors(0).has_already_exist();
      return HandleWriteErrors(*txn_, response.errors(), std::move(next));
    }
    MarkReached(batch);
    const uint64_t chosen =
        mode_ == CommitMode::kOnePhase ? response.one_pc_commit_ts() : response.min_commit_ts();
    if (chosen == 0) mode_ = CommitMode::kTwoPhase;
    commit_ts_ = std::max(commit_ts_, chosen);
    std::move(next)(NextStep::kDone);
  }

  void MarkReached(Batch batch) {
    for (size_t i = batch.begin; i < batch.end; ++i) reached_[i] = true;
  }

  void Finish(absl::Status status) {
    const auto reached = static_cast<size_t>(std::count(reached_.begin(), reached_.end(), true));
    // An async commit has happened as soon as every key is locked.
    if (!status.ok() && mode_ != CommitMode::kTwoPhase && !refuted_ && reached == reached_.size()) {
      return std::move(done_)({.status = Undetermined(txn_->start_ts, status)});
    }
    Prewritten result{.mode = mode_, .commit_ts = commit_ts_, .may_have_written = reached > 0};
    for (size_t i = 0; i < mutations_.size(); ++i) {
      if ((reached > 0 && i < sent_end_) || mutations_[i].lock) {
        result.keys.push_back(std::move(mutations_[i].key));
      }
    }
    result.status = std::move(status);
    std::vector<Mutation>().swap(mutations_);
    std::move(done_)(std::move(result));
  }

  const std::shared_ptr<TxnState> txn_;
  TxnContext* const context_;
  std::vector<Mutation> mutations_;
  Callback<Prewritten> done_;
  CommitMode mode_;  // Only ever changes to a slower one.
  uint64_t min_commit_ts_;
  uint64_t max_commit_ts_ = 0;
  uint64_t commit_ts_ = 0;     // The largest that a store has chosen.
  size_t sent_end_ = 0;        // No mutation from here on was sent.
  std::vector<bool> reached_;  // By mutation: it is prewritten, or may be now or later.
  bool in_doubt_ = false;      // Some attempt went unanswered.
  bool refuted_ = false;       // Some key can never be prewritten.
};

}  // namespace

void Prewrite(std::shared_ptr<TxnState> txn, Callback<Prewritten> done) {
  std::make_shared<Prewriter>(std::move(txn), std::move(done))->Start();
}

void FlushBuffer(std::shared_ptr<TxnState> txn, Callback<absl::Status> done) {
  const auto mutations = std::make_shared<const std::vector<Mutation>>(
      txn->buffer.TakeMutations(*txn->context->codec));
  if (mutations->empty()) return std::move(done)(absl::OkStatus());
  const bool first = ++txn->generation == 1;
  if (first) txn->primary = txn->flushed.start = mutations->front().key;
  txn->flushed.start = std::min(txn->flushed.start, mutations->front().key);
  txn->flushed.end = std::max(txn->flushed.end, mutations->back().key + '\0');
  txn->heartbeat.Start(txn);

  BatchPlan plan = PlanForMutations(txn.get(), mutations);
  plan.first_alone = first;
  plan.build = [txn, mutations](Batch batch, StoreRequest* out) {
    kvrpcpb::FlushRequest* request = out->mutable_flush();
    for (size_t i = batch.begin; i < batch.end; ++i) {
      CopyMutation((*mutations)[i], request->add_mutations());
    }
    request->set_primary_key(txn->primary);
    request->set_start_ts(txn->start_ts);
    request->set_min_commit_ts(txn->start_ts + 1);
    request->set_generation(txn->generation);
    request->set_lock_ttl(txn->LockTtlMs());
  };
  plan.handle = [txn](Batch, StoreResponse& response, NextStepCallback next) {
    if (response.flush().errors().empty()) return std::move(next)(NextStep::kDone);
    HandleWriteErrors(*txn, response.flush().errors(), std::move(next));
  };
  RunBatches(txn->context, std::move(plan), std::move(done));
}

}  // namespace tikv::client
