// TxnSession: a transaction as applications drive it, from any thread and against the clock.
#pragma once

#include <list>
#include <memory>
#include <optional>
#include <string_view>

#include "client/txn/async_txn.h"
#include "lib/base/mutex.h"

namespace tikv::client {

// Thread-safe.  Calls take effect in the order in which they are made, and consecutive reads run in
// parallel.  Callbacks run on the strand, and are dropped if that stops.
class TxnSession : public std::enable_shared_from_this<TxnSession> {
 public:
  enum class Kind : uint8_t { kRead, kExclusive, kCommit, kRollback };
  enum class Write : uint8_t { kPut, kInsert, kDelete };

  // `strand` is the context's, and must outlive all calls.  The context is used only there.
  TxnSession(TxnContext* context, Executor* strand) : context_(context), strand_(strand) {}

  // Must have succeeded before any call but Interrupt and Discard.  Waits for `pause` first.  The
  // transaction is interrupted once `time_left` has passed.
  void Begin(const TxnOptions& options, Duration pause, std::optional<Duration> time_left,
             Callback<absl::Status> done);
  uint64_t start_ts() const { return txn_->start_ts(); }

  // Calls start(txn, callback) when its turn has come.  `Result` is a Status or a StatusOr.
  template <class Result, class Start>
  void Call(Kind kind, Start start, Callback<Result> done) {
    Submit(std::make_shared<StepOf<Result, Start>>(kind, std::move(start), std::move(done)));
  }
  // Returns the size of the write buffer.  While calls are under way, it queues behind them and
  // returns 0; a failure then interrupts the transaction.
  absl::StatusOr<uint64_t> Buffer(Write write, std::string_view key, std::string_view value);

  // Fails the calls under way and all later ones with `why`, without waiting for any server, and
  // rolls back in the background.  A commit that may succeed nevertheless gets kUndetermined.
  void Interrupt(absl::Status why);
  // The same, in a task of its own on the strand.
  void InterruptNow(const absl::Status& why);
  // Rolls back in the background after the calls under way, unless the transaction has ended.
  void Discard();
  // Whether a commit or a rollback was called for.
  bool ended();

 private:
  // One call.
  class Step {
   public:
    explicit Step(Kind kind) : kind(kind) {}
    virtual ~Step() = default;
    virtual void Run(std::shared_ptr<TxnSession> session) = 0;
    // Calls back now, unless it has already.
    virtual void Fail(const absl::Status& status) = 0;

    bool ends() const { return kind == Kind::kCommit || kind == Kind::kRollback; }

    const Kind kind;
    // Set if it ends the transaction, so that a client which closes waits for its locks to go.
    Callback<absl::Status> background_done;
    std::list<std::shared_ptr<Step>>::iterator place;
  };

  template <class Result, class Start>
  class StepOf final : public Step {
   public:
    StepOf(Kind kind, Start start, Callback<Result> done)
        : Step(kind), start_(std::move(start)), done_(std::move(done)) {}

    void Run(std::shared_ptr<TxnSession> session) override {
      AsyncTxn* const txn = session->txn_.get();
      start_(txn, [this, session = std::move(session)](Result result) {
        Callback<Result> done = std::exchange(done_, nullptr);
        Callback<absl::Status> settled = std::exchange(background_done, nullptr);
        session->Remove(this);
        if (done) std::move(done)(std::move(result));
        session->Advance();
        if (settled) std::move(settled)(absl::OkStatus());
      });
    }
    void Fail(const absl::Status& status) override {
      if (done_) std::exchange(done_, nullptr)(status);
    }

   private:
    Start start_;
    Callback<Result> done_;
  };

  absl::Status Apply(Write write, std::string_view key, std::string_view value);
  void Submit(std::shared_ptr<Step> step);
  // These run on the strand.
  void TakeTimestamp(const TxnOptions& options, Callback<absl::Status> done);
  void Advance();
  void Remove(Step* step);
  void FailQueued();
  void RollBack();

  TxnContext* const context_;
  Executor* const strand_;
  // The strand's while calls are pending or after an interruption, and otherwise under the mutex.
  std::shared_ptr<AsyncTxn> txn_;

  Mutex mutex_;
  size_t pending_ ABSL_GUARDED_BY(mutex_) = 0;
  bool ended_ ABSL_GUARDED_BY(mutex_) = false;
  absl::Status interruption_;  // Written on the strand, under the mutex.

  // The strand's own.
  std::list<std::shared_ptr<Step>> queued_, running_;
  bool advancing_ = false;
  TimerId deadline_ = TimerId::kNone;
  Callback<absl::Status> rolled_back_;  // Set from an interruption until its rollback begins.
};

}  // namespace tikv::client
