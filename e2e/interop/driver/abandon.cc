#include "e2e/interop/driver/abandon.h"

#include "client/txn/lock_cleanup.h"
#include "client/txn/pessimistic_lock.h"
#include "client/txn/prewrite.h"
#include "client/txn/runtime.h"
#include "lib/base/status.h"

namespace tikv::client {

absl::Status AbandonTxn(const TxnClientOptions& options, const std::string& stage,
                        const std::vector<std::string>& keys) {
  using std::chrono::milliseconds;
  const TxnTuning tuning{.lock_ttl = milliseconds(1),
                         .managed_lock_ttl = milliseconds(1),
                         .async_commit_window = std::chrono::minutes(1)};
  ASSIGN_OR_RETURN(const std::shared_ptr<TxnRuntime> runtime, TxnRuntime::Connect(options, tuning));
  TxnClient client(runtime);
  ASSIGN_OR_RETURN(const uint64_t start_ts, client.CurrentTimestamp());
  const auto txn = std::make_shared<TxnState>(
      runtime->context(),
      TxnOptions{.pessimistic = stage == "locked",
                 .commit_mode = stage == "async" ? CommitMode::kAsync : CommitMode::kTwoPhase},
      start_ts);
  txn->heartbeat.Disable(&runtime->strand());
  for (const std::string& key : keys) RETURN_IF_ERROR(txn->buffer.Put(key, "abandoned"));
  if (stage == "locked") {
    return runtime
        ->Wait<absl::StatusOr<std::vector<KeyValue>>>(
            [&](auto done) { LockPessimistically(txn, keys, /*read=*/false, std::move(done)); })
        .status();
  }
  if (stage == "flushed") {
    return runtime->Wait<absl::Status>([&](auto done) { FlushBuffer(txn, std::move(done)); });
  }
  RETURN_IF_ERROR(runtime->Wait<absl::Status>([&](auto done) {
    Prewrite(txn, [done = std::move(done)](const Prewritten& result) mutable {
      std::move(done)(result.status);
    });
  }));
  if (stage != "committed") return absl::OkStatus();
  ASSIGN_OR_RETURN(const uint64_t commit_ts, client.CurrentTimestamp());
  return runtime->Wait<absl::Status>([&](auto done) {
    CleanUpKeys(runtime->context(), {Cleanup::Kind::kCommit, start_ts, commit_ts}, {txn->primary},
                std::move(done));
  });
}

}  // namespace tikv::client
