#include "client/txn_client.h"

#include <algorithm>

#include "client/txn/async_txn.h"
#include "client/txn/background.h"
#include "client/txn/runtime.h"
#include "client/txn/store_call.h"
#include "lib/base/status.h"

namespace tikv::client {
namespace {

using ValueResult = absl::StatusOr<std::optional<std::string>>;
using PairsResult = absl::StatusOr<std::vector<KeyValue>>;

// The buffer of a pipelined transaction is flushed at this size.
constexpr uint64_t kPipelineFlushBytes = 16 << 20;

// `reader`: an AsyncSnapshot or an AsyncTxn.
template <class Reader>
PairsResult ScanWith(TxnRuntime* runtime, Reader* reader, const ScanOptions& range,
                     uint32_t limit) {
  return runtime->Wait<PairsResult>(
      [&](PairsCallback done) { reader->Scan(range, limit, std::move(done)); });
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

bool Iterator::Next() {
  if (next_ == page_.size()) {
    if (!more_) return false;
    const uint32_t limit = NextPageLimit(page_);
    PairsResult page = read_(left_, limit);
    status_ = page.status();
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
  return ScanWith(runtime_.get(), snapshot_.get(), range, limit);
}

Iterator Snapshot::Iterate(ScanOptions range) const {
  return {[self = *this](const ScanOptions& left, uint32_t n) { return self.Scan(left, n); },
          std::move(range)};
}

Transaction::Transaction(std::shared_ptr<TxnRuntime> runtime, std::shared_ptr<AsyncTxn> txn,
                         const TxnOptions& options)
    : runtime_(std::move(runtime)),
      txn_(std::move(txn)),
      flush_bytes_(options.pipelined ? std::min(kPipelineFlushBytes, options.max_buffer_bytes / 2)
                                     : UINT64_MAX) {}

Transaction& Transaction::operator=(Transaction&& other) noexcept {
  if (this == &other) return *this;
  Discard();
  runtime_ = std::move(other.runtime_);
  txn_ = std::move(other.txn_);
  flush_bytes_ = other.flush_bytes_;
  return *this;
}

Transaction::~Transaction() { Discard(); }

void Transaction::Discard() {
  if (txn_ == nullptr || txn_->ended()) return;
  runtime_->strand().Post([txn = std::move(txn_), context = runtime_->context()] {
    txn->Rollback(context->background->Begin());
  });
}

uint64_t Transaction::start_timestamp() const { return txn_->start_ts(); }

ValueResult Transaction::Get(std::string_view key) {
  return runtime_->Wait<ValueResult>(
      [&](ValueCallback done) { txn_->Get(std::string(key), std::move(done)); });
}

PairsResult Transaction::BatchGet(const std::vector<std::string>& keys) {
  return runtime_->Wait<PairsResult>(
      [&](PairsCallback done) { txn_->BatchGet(keys, std::move(done)); });
}

PairsResult Transaction::Scan(const ScanOptions& range, uint32_t limit) {
  return ScanWith(runtime_.get(), txn_.get(), range, limit);
}

Iterator Transaction::Iterate(ScanOptions range) {
  return {[runtime = runtime_, txn = txn_](const ScanOptions& left, uint32_t limit) {
            return ScanWith(runtime.get(), txn.get(), left, limit);
          },
          std::move(range)};
}

ValueResult Transaction::GetForUpdate(std::string_view key) {
  return runtime_->Wait<ValueResult>(
      [&](ValueCallback done) { txn_->GetForUpdate(std::string(key), std::move(done)); });
}

PairsResult Transaction::BatchGetForUpdate(const std::vector<std::string>& keys) {
  return runtime_->Wait<PairsResult>(
      [&](PairsCallback done) { txn_->BatchGetForUpdate(keys, std::move(done)); });
}

absl::Status Transaction::LockKeys(const std::vector<std::string>& keys) {
  return runtime_->Wait<absl::Status>(
      [&](Callback<absl::Status> done) { txn_->LockKeys(keys, std::move(done)); });
}

absl::Status Transaction::Put(std::string_view key, std::string_view value) {
  RETURN_IF_ERROR(txn_->Put(key, value));
  return FlushIfFull();
}

absl::Status Transaction::Insert(std::string_view key, std::string_view value) {
  RETURN_IF_ERROR(txn_->Insert(key, value));
  return FlushIfFull();
}

absl::Status Transaction::Delete(std::string_view key) {
  RETURN_IF_ERROR(txn_->Delete(key));
  return FlushIfFull();
}

absl::Status Transaction::FlushIfFull() {
  if (txn_->buffered_bytes() < flush_bytes_) return absl::OkStatus();
  return runtime_->Wait<absl::Status>(
      [&](Callback<absl::Status> done) { txn_->Flush(std::move(done)); });
}

absl::StatusOr<uint64_t> Transaction::Commit() {
  using Result = absl::StatusOr<CommitResult>;
  ASSIGN_OR_RETURN(const CommitResult result, runtime_->Wait<Result>([&](Callback<Result> done) {
    txn_->Commit(std::move(done));
  }));
  return result.commit_ts;
}

absl::Status Transaction::Rollback() {
  return runtime_->Wait<absl::Status>(
      [&](Callback<absl::Status> done) { txn_->Rollback(std::move(done)); });
}

absl::StatusOr<std::unique_ptr<TxnClient>> TxnClient::Connect(const TxnClientOptions& options) {
  ASSIGN_OR_RETURN(std::shared_ptr<TxnRuntime> runtime, TxnRuntime::Connect(options));
  return std::make_unique<TxnClient>(std::move(runtime));
}

absl::StatusOr<Transaction> TxnClient::Begin(const TxnOptions& options) {
  using Result = absl::StatusOr<std::shared_ptr<AsyncTxn>>;
  Result txn = runtime_->Wait<Result>([&](Callback<Result> done) {
    AsyncTxn::Begin(runtime_->context(), options, std::move(done));
  });
  if (!txn.ok()) return txn.status();
  return Transaction(runtime_, *std::move(txn), options);
}

absl::Status TxnClient::Run(const std::function<absl::Status(Transaction&)>& function,
                            const TxnOptions& options) {
  const MonotonicTime began = runtime_->clock().Now();
  LockBackoff backoff;
  for (;;) {
    ASSIGN_OR_RETURN(Transaction txn, Begin(options));
    absl::Status status = function(txn);
    if (txn.txn_ == nullptr || txn.txn_->ended()) return status;
    if (status.ok()) status = txn.Commit().status();
    txn.Discard();
    const auto spent =
        std::chrono::floor<std::chrono::milliseconds>(runtime_->clock().Now() - began);
    if (!IsRetryable(status) || spent >= options.retry_timeout) return status;
    runtime_->Wait<bool>([&](Callback<bool> done) {
      runtime_->strand().PostAfter(backoff.Next(runtime_->context()),
                                   [done = std::move(done)]() mutable { std::move(done)(true); });
    });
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
