#include "client/txn_client.h"

#include <algorithm>

#include "client/txn/runtime.h"
#include "client/txn/store_call.h"
#include "client/txn/txn_session.h"
#include "lib/base/status.h"

namespace tikv::client {
namespace {

using ValueResult = absl::StatusOr<std::optional<std::string>>;
using PairsResult = absl::StatusOr<std::vector<KeyValue>>;

// The buffer of a pipelined transaction is flushed at this size.
constexpr uint64_t kPipelineFlushBytes = 16 << 20;

// Calls a method of AsyncTxn, and waits.  The method copies what it needs before it returns.
template <class Result>
Result CallAndWait(const TxnRuntime& runtime, TxnSession& session, TxnSession::Kind kind,
                   auto method, const auto&... arguments) {
  RETURN_IF_ERROR(runtime.fork_guard().Check());
  const auto start = [&, method](AsyncTxn* txn, auto done) {
    (txn->*method)(arguments..., std::move(done));
  };
  return Await<Result>([&](auto done) { session.Call<Result>(kind, start, std::move(done)); });
}

constexpr auto kReads = TxnSession::Kind::kRead;
constexpr auto kExclusive = TxnSession::Kind::kExclusive;

std::optional<Duration> TimeLeft(const TxnOptions& options) {
  if (!options.deadline) return std::nullopt;
  const auto now = std::chrono::steady_clock::now();
  return std::clamp(*options.deadline, now, now + kMaxTimeout) - now;
}

ReadMode SnapshotMode(const TxnContext& context, bool stale) {
  if (stale) return ReadMode::kStale;
  return context.driver->follower_reads ? ReadMode::kFollower : ReadMode::kLeader;
}

absl::Status CheckPast(TxnRuntime* runtime, uint64_t timestamp) {
  const auto check = [&](StaleTimestamps::Done done) {
    runtime->stale_timestamps().Check(timestamp, std::move(done));
  };
  return runtime->Wait<absl::StatusOr<uint64_t>>(check).status();
}

}  // namespace

class Cancellation::Impl {
 public:
  void Add(const std::shared_ptr<TxnRuntime>& runtime, const std::shared_ptr<TxnSession>& session) {
    const MutexLock lock(&mutex_);
    if (cancelled_) return session->Interrupt(Why());
    std::erase_if(transactions_, [](const auto& txn) { return txn.second.expired(); });
    transactions_.emplace_back(runtime, session);
  }

  void Cancel() {
    const MutexLock lock(&mutex_);
    cancelled_ = true;
    for (const auto& txn : std::exchange(transactions_, {})) {
      const std::shared_ptr<TxnRuntime> runtime = txn.first.lock();
      const std::shared_ptr<TxnSession> session = txn.second.lock();
      if (runtime && session && !runtime->fork_guard().inherited()) session->Interrupt(Why());
    }
  }

 private:
  static absl::Status Why() { return Cancelled("the transaction was cancelled"); }

  Mutex mutex_;
  bool cancelled_ ABSL_GUARDED_BY(mutex_) = false;
  std::vector<std::pair<std::weak_ptr<TxnRuntime>, std::weak_ptr<TxnSession>>> transactions_
      ABSL_GUARDED_BY(mutex_);
};

Cancellation::Cancellation() : impl_(std::make_unique<Impl>()) {}
Cancellation::~Cancellation() = default;
void Cancellation::Cancel() { impl_->Cancel(); }

const absl::Status& Iterator::status() const {
  if (!status_.ok() && unseen_ != nullptr) (*unseen_)[error_index_] = absl::OkStatus();
  return status_;
}

bool Iterator::Next() {
  if (next_ == page_.size()) {
    if (!more_) return false;
    const uint32_t limit = NextPageLimit(page_);
    PairsResult page = read_(left_, limit);
    status_ = page.status();
    if (!status_.ok() && unseen_ != nullptr) {
      error_index_ = unseen_->size();
      unseen_->push_back(status_);
    }
    page_ = std::move(page).value_or(std::vector<KeyValue>());
    next_ = 0;
    more_ = page_.size() == limit && SkipPast(page_.back().first, &left_);
    if (page_.empty()) return false;
  }
  ++next_;
  return true;
}

Snapshot::Snapshot(std::shared_ptr<TxnRuntime> runtime, uint64_t timestamp, bool stale)
    : runtime_(std::move(runtime)),
      snapshot_(std::make_shared<AsyncSnapshot>(runtime_->context(), timestamp,
                                                SnapshotMode(*runtime_->context(), stale))) {}

uint64_t Snapshot::timestamp() const { return snapshot_->timestamp(); }

ValueResult Snapshot::Get(std::string_view key) const {
  return runtime_->Wait<ValueResult>(
      [&](ValueCallback done) { snapshot_->Get(std::string(key), std::move(done)); });
}

PairsResult Snapshot::BatchGet(const std::vector<std::string>& keys) const {
  return runtime_->Wait<PairsResult>(
      [&](PairsCallback done) { snapshot_->BatchGet(keys, std::move(done)); });
}

PairsResult Snapshot::Scan(const ScanOptions& range, uint32_t limit) const {
  return runtime_->Wait<PairsResult>(
      [&](PairsCallback done) { snapshot_->Scan(range, limit, std::move(done)); });
}

Iterator Snapshot::Iterate(ScanOptions range) const {
  return {[self = *this](const ScanOptions& left, uint32_t n) { return self.Scan(left, n); },
          std::move(range)};
}

Transaction::Transaction(std::shared_ptr<TxnRuntime> runtime, std::shared_ptr<TxnSession> session,
                         const TxnOptions& options)
    : runtime_(std::move(runtime)),
      session_(std::move(session)),
      flush_bytes_(options.pipelined ? std::min(kPipelineFlushBytes, options.max_buffer_bytes / 2)
                                     : UINT64_MAX) {}

Transaction& Transaction::operator=(Transaction&& other) noexcept {
  if (this == &other) return *this;
  Discard();
  runtime_ = std::move(other.runtime_);
  session_ = std::move(other.session_);
  unseen_errors_ = std::move(other.unseen_errors_);
  commit_ts_ = other.commit_ts_;
  flush_bytes_ = other.flush_bytes_;
  return *this;
}

Transaction::~Transaction() { Discard(); }

void Transaction::Discard() {
  if (session_ != nullptr && !runtime_->fork_guard().inherited()) session_->Discard();
}

uint64_t Transaction::start_timestamp() const { return session_->start_ts(); }

ValueResult Transaction::Get(std::string_view key) {
  return CallAndWait<ValueResult>(*runtime_, *session_, kReads, &AsyncTxn::Get, std::string(key));
}

PairsResult Transaction::BatchGet(const std::vector<std::string>& keys) {
  return CallAndWait<PairsResult>(*runtime_, *session_, kReads, &AsyncTxn::BatchGet, keys);
}

PairsResult Transaction::Scan(const ScanOptions& range, uint32_t limit) {
  return CallAndWait<PairsResult>(*runtime_, *session_, kReads, &AsyncTxn::Scan, range, limit);
}

Iterator Transaction::Iterate(ScanOptions range) {
  if (unseen_errors_ == nullptr) unseen_errors_ = std::make_shared<Iterator::Errors>();
  return {[runtime = runtime_, session = session_](const ScanOptions& left, uint32_t limit) {
            return CallAndWait<PairsResult>(*runtime, *session, kReads, &AsyncTxn::Scan, left,
                                            limit);
          },
          std::move(range), unseen_errors_};
}

ValueResult Transaction::GetForUpdate(std::string_view key) {
  return CallAndWait<ValueResult>(*runtime_, *session_, kExclusive, &AsyncTxn::GetForUpdate,
                                  std::string(key));
}

PairsResult Transaction::BatchGetForUpdate(const std::vector<std::string>& keys) {
  return CallAndWait<PairsResult>(*runtime_, *session_, kExclusive, &AsyncTxn::BatchGetForUpdate,
                                  keys);
}

absl::Status Transaction::LockKeys(const std::vector<std::string>& keys) {
  return CallAndWait<absl::Status>(*runtime_, *session_, kExclusive, &AsyncTxn::LockKeys, keys);
}

absl::Status Transaction::Put(std::string_view key, std::string_view value) {
  RETURN_IF_ERROR(runtime_->fork_guard().Check());
  return FlushIfFull(session_->Buffer(TxnSession::Write::kPut, key, value));
}

absl::Status Transaction::Insert(std::string_view key, std::string_view value) {
  RETURN_IF_ERROR(runtime_->fork_guard().Check());
  return FlushIfFull(session_->Buffer(TxnSession::Write::kInsert, key, value));
}

absl::Status Transaction::Delete(std::string_view key) {
  RETURN_IF_ERROR(runtime_->fork_guard().Check());
  return FlushIfFull(session_->Buffer(TxnSession::Write::kDelete, key, {}));
}

absl::Status Transaction::FlushIfFull(const absl::StatusOr<uint64_t>& buffered_bytes) {
  if (!buffered_bytes.ok() || *buffered_bytes < flush_bytes_) return buffered_bytes.status();
  return CallAndWait<absl::Status>(*runtime_, *session_, kExclusive, &AsyncTxn::Flush);
}

absl::StatusOr<uint64_t> Transaction::Commit() {
  if (unseen_errors_ != nullptr) {
    const auto unseen = std::ranges::find_if_not(*unseen_errors_, &absl::Status::ok);
    if (unseen != unseen_errors_->end()) {
      Discard();
      return *unseen;
    }
  }
  ASSIGN_OR_RETURN(const CommitResult result,
                   CallAndWait<absl::StatusOr<CommitResult>>(
                       *runtime_, *session_, TxnSession::Kind::kCommit, &AsyncTxn::Commit));
  return commit_ts_ = result.commit_ts;
}

absl::Status Transaction::Rollback() {
  return CallAndWait<absl::Status>(*runtime_, *session_, TxnSession::Kind::kRollback,
                                   &AsyncTxn::Rollback);
}

absl::StatusOr<std::unique_ptr<TxnClient>> TxnClient::Connect(const TxnClientOptions& options) {
  ASSIGN_OR_RETURN(std::shared_ptr<TxnRuntime> runtime, TxnRuntime::Connect(options));
  return std::make_unique<TxnClient>(std::move(runtime));
}

absl::StatusOr<Transaction> TxnClient::Begin(const TxnOptions& options) {
  return BeginAfter(Duration(0), options);
}

absl::StatusOr<Transaction> TxnClient::BeginAfter(Duration pause, const TxnOptions& options) {
  RETURN_IF_ERROR(runtime_->fork_guard().Check());
  auto session = std::make_shared<TxnSession>(runtime_->context(), &runtime_->strand());
  if (options.cancellation != nullptr) options.cancellation->impl_->Add(runtime_, session);
  RETURN_IF_ERROR(Await<absl::Status>(
      [&](auto done) { session->Begin(options, pause, TimeLeft(options), std::move(done)); }));
  return Transaction(runtime_, std::move(session), options);
}

absl::Status TxnClient::Run(const std::function<absl::Status(Transaction&)>& function,
                            const TxnOptions& options) {
  return RunForTimestamp(function, options).status();
}

absl::StatusOr<uint64_t> TxnClient::RunForTimestamp(
    const std::function<absl::Status(Transaction&)>& function, const TxnOptions& options) {
  const MonotonicTime began = runtime_->clock().Now();
  LockBackoff backoff;
  for (Duration pause(0);; pause = backoff.Next(runtime_->context())) {
    ASSIGN_OR_RETURN(Transaction txn, BeginAfter(pause, options));
    absl::Status status = function(txn);
    RETURN_IF_ERROR(runtime_->fork_guard().Check());
    const bool ended_by_function = txn.session_ == nullptr || txn.session_->ended();
    if (status.ok() && !ended_by_function) status = txn.Commit().status();
    if (status.ok()) return txn.commit_ts_;
    const auto spent =
        std::chrono::floor<std::chrono::milliseconds>(runtime_->clock().Now() - began);
    if (ended_by_function || !IsRetryable(status) || spent >= options.retry_timeout) return status;
  }
}

absl::StatusOr<uint64_t> TxnClient::CurrentTimestamp() {
  using Result = absl::StatusOr<uint64_t>;
  return runtime_->Wait<Result>(
      [&](Callback<Result> done) { runtime_->context()->timestamps->Next(std::move(done)); });
}

absl::StatusOr<Snapshot> TxnClient::GetSnapshot() {
  ASSIGN_OR_RETURN(const uint64_t now, CurrentTimestamp());
  return Snapshot(runtime_, now, /*stale=*/false);
}

absl::StatusOr<Snapshot> TxnClient::GetSnapshot(uint64_t timestamp) {
  RETURN_IF_ERROR(CheckPast(runtime_.get(), timestamp));
  return Snapshot(runtime_, timestamp, /*stale=*/false);
}

absl::StatusOr<Snapshot> TxnClient::GetStaleSnapshot(uint64_t timestamp) {
  RETURN_IF_ERROR(CheckPast(runtime_.get(), timestamp));
  return Snapshot(runtime_, timestamp, /*stale=*/true);
}

absl::StatusOr<Snapshot> TxnClient::GetStaleSnapshot(std::chrono::milliseconds staleness) {
  const auto ago = [&](StaleTimestamps::Done done) {
    runtime_->stale_timestamps().Ago(staleness, std::move(done));
  };
  ASSIGN_OR_RETURN(const uint64_t timestamp, runtime_->Wait<absl::StatusOr<uint64_t>>(ago));
  return Snapshot(runtime_, timestamp, /*stale=*/true);
}

}  // namespace tikv::client
