// The transactions and snapshots of tikv.h.
#include "client/c/future.h"
#include "protocol/timestamp.h"

using namespace tikv;          // NOLINT: the C functions cannot be inside.
using namespace tikv::client;  // NOLINT

struct tikv_txn final : Handle {  // NOLINT(readability-identifier-naming)
  tikv_txn(std::shared_ptr<SharedClient> client, std::shared_ptr<TxnSession> session)
      : Handle(std::move(client)), session(std::move(session)) {
    this->client->AtClose(this, [open = this->session] {
      if (!open->ended()) open->Interrupt(Closed("client"));
    });
  }
  ~tikv_txn() override {
    client->Forget(this);
    session->Discard();
  }

  const std::shared_ptr<TxnSession> session;
};

struct tikv_snapshot final : Handle {  // NOLINT(readability-identifier-naming)
  tikv_snapshot(std::shared_ptr<SharedClient> client, AsyncSnapshot reader)
      : Handle(std::move(client)), reader(std::move(reader)) {}

  const AsyncSnapshot reader;
};

namespace {

using Kind = TxnSession::Kind;
using Value = absl::StatusOr<std::optional<std::string>>;
using Pairs = absl::StatusOr<std::vector<KeyValue>>;

absl::Status CheckTransactional(const tikv_client* client) {
  if (client == nullptr) return NullHandle();
  if (client->client->txn() != nullptr) return absl::OkStatus();
  return InvalidArgument("a raw client has no transactions or snapshots");
}

absl::StatusOr<tikv_future*> BeginTxn(const tikv_client* handle, const tikv_txn_options* given) {
  RETURN_IF_ERROR(CheckTransactional(handle));
  ASSIGN_OR_RETURN(const tikv_txn_options c, ReadOptions(given));
  if (c.lock_wait_ms != 0 && !c.pessimistic)
    return InvalidArgument("only a pessimistic transaction has a lock wait timeout");
  TxnOptions options{.pessimistic = c.pessimistic,
                     .check_reads = c.check_reads,
                     .read_locked_values = c.pessimistic};
  if (c.two_phase_commit) options.commit_mode = CommitMode::kTwoPhase;
  if (c.lock_wait_ms != 0)
    options.lock_wait_timeout = std::chrono::milliseconds(std::max(c.lock_wait_ms, 0));
  if (c.max_buffer_bytes != 0) options.max_buffer_bytes = c.max_buffer_bytes;
  std::optional<Duration> time_left;
  if (c.timeout_ms != 0) time_left = std::chrono::milliseconds(c.timeout_ms);

  const std::shared_ptr<SharedClient>& client = handle->client;
  const auto session = std::make_shared<TxnSession>(client->txn()->context(), &client->strand());
  return Future::Start(handle, {session}, [&](const FuturePtr& future) {
    session->Begin(options, /*pause=*/{}, time_left,
                   [future, client, weak = std::weak_ptr(session)](const absl::Status& status) {
                     if (!status.ok()) return future->Finish(status);
                     future->Finish(status,
                                    CallResult(std::make_unique<tikv_txn>(client, weak.lock())));
                   });
  });
}

template <class Result>
tikv_future* CallTxn(const tikv_txn* txn, Kind kind, auto method, auto... arguments) {
  if (txn == nullptr) return Future::Failed(NullHandle());
  auto start = [method, ... arguments = std::move(arguments)](AsyncTxn* target, auto done) {
    (target->*method)(arguments..., std::move(done));
  };
  return Future::Start(txn, {txn->session, kind == Kind::kCommit}, [&](const FuturePtr& future) {
    txn->session->Call<Result>(kind, std::move(start), Finishing(future));
  });
}

absl::Status BufferWrite(const tikv_txn* txn, TxnSession::Write write, tikv_bytes key,
                         tikv_bytes value) {
  if (txn == nullptr) return NullHandle();
  RETURN_IF_ERROR(txn->client->CheckOpen());
  return txn->session->Buffer(write, ViewOf(key), ViewOf(value)).status();
}

// PD's time advances in steps, so the caller's "now" is usually a little ahead of it.
void AwaitTimestamp(TxnRuntime* runtime, uint64_t timestamp, Duration patience,
                    StaleTimestamps::Done done) {
  runtime->context()->timestamps->Next([runtime, timestamp, patience, done = std::move(done)](
                                           const absl::StatusOr<uint64_t>& now) mutable {
    if (!now.ok()) return std::move(done)(now.status());
    if (timestamp <= *now) return std::move(done)(timestamp);
    const uint64_t ahead_ms = PhysicalMs(timestamp) - PhysicalMs(*now) + 1;
    if (std::cmp_greater(ahead_ms, patience / std::chrono::milliseconds(1)))
      return std::move(done)(
          InvalidArgument("the snapshot's time is {} ms ahead of the cluster's clock", ahead_ms));
    const Duration pause = std::chrono::milliseconds(ahead_ms + 5);
    runtime->strand().PostAfter(pause, std::bind_front(AwaitTimestamp, runtime, timestamp,
                                                       patience - pause, std::move(done)));
  });
}

// choose(runtime, done) gives the timestamp.
tikv_future* OpenSnapshot(const tikv_client* handle, bool stale, auto choose) {
  if (const absl::Status status = CheckTransactional(handle); !status.ok())
    return Future::Failed(status);
  return StartOnStrand(handle, [client = handle->client, stale, choose](const FuturePtr& future) {
    choose(*client->txn(), [future, client, stale](const absl::StatusOr<uint64_t>& timestamp) {
      if (!timestamp.ok()) return future->Finish(timestamp.status());
      const ReadMode fresh =
          client->txn_options().replicas.follower_reads ? ReadMode::kFollower : ReadMode::kLeader;
      const AsyncSnapshot reader(client->txn()->context(), *timestamp,
                                 stale ? ReadMode::kStale : fresh);
      future->Finish(absl::OkStatus(), CallResult(std::make_unique<tikv_snapshot>(client, reader)));
    });
  });
}

// Calls read(reader, done).
tikv_future* ReadSnapshot(const tikv_snapshot* snapshot, auto read) {
  if (snapshot == nullptr) return Future::Failed(NullHandle());
  return StartOnStrand(
      snapshot, [reader = snapshot->reader, read = std::move(read)](const FuturePtr& future) {
        read(reader.Until(StopFlagOf(future)), Finishing(future));
      });
}

}  // namespace

tikv_future* tikv_txn_begin(tikv_client* client, const tikv_txn_options* options) {
  const absl::StatusOr<tikv_future*> future = BeginTxn(client, options);
  return future.ok() ? *future : Future::Failed(future.status());
}

tikv_txn* tikv_future_take_txn(tikv_future* future) { return future->Take<tikv_txn>(); }

uint64_t tikv_txn_start_timestamp(const tikv_txn* txn) {
  return txn == nullptr ? 0 : txn->session->start_ts();
}

tikv_future* tikv_txn_get(tikv_txn* txn, tikv_bytes key) {
  return CallTxn<Value>(txn, Kind::kRead, &AsyncTxn::Get, CopyOf(key));
}

tikv_future* tikv_txn_batch_get(tikv_txn* txn, const tikv_bytes* keys, size_t count) {
  return CallTxn<Pairs>(txn, Kind::kRead, &AsyncTxn::BatchGet, CopyOf(keys, count));
}

tikv_future* tikv_txn_scan(tikv_txn* txn, tikv_range range, uint32_t limit, uint32_t flags) {
  absl::StatusOr<ScanOptions> scan = ScanOf(range, flags);
  if (!scan.ok()) return Future::Failed(scan.status());
  return CallTxn<Pairs>(txn, Kind::kRead, &AsyncTxn::Scan, *std::move(scan), limit);
}

tikv_future* tikv_txn_get_for_update(tikv_txn* txn, tikv_bytes key) {
  return CallTxn<Value>(txn, Kind::kExclusive, &AsyncTxn::GetForUpdate, CopyOf(key));
}

tikv_future* tikv_txn_batch_get_for_update(tikv_txn* txn, const tikv_bytes* keys, size_t count) {
  return CallTxn<Pairs>(txn, Kind::kExclusive, &AsyncTxn::BatchGetForUpdate, CopyOf(keys, count));
}

tikv_future* tikv_txn_lock(tikv_txn* txn, const tikv_bytes* keys, size_t count) {
  return CallTxn<absl::Status>(txn, Kind::kExclusive, &AsyncTxn::LockKeys, CopyOf(keys, count));
}

tikv_code tikv_txn_put(tikv_txn* txn, tikv_bytes key, tikv_bytes value) {
  return Report(BufferWrite(txn, TxnSession::Write::kPut, key, value));
}

tikv_code tikv_txn_insert(tikv_txn* txn, tikv_bytes key, tikv_bytes value) {
  return Report(BufferWrite(txn, TxnSession::Write::kInsert, key, value));
}

tikv_code tikv_txn_delete(tikv_txn* txn, tikv_bytes key) {
  return Report(BufferWrite(txn, TxnSession::Write::kDelete, key, {}));
}

tikv_future* tikv_txn_commit(tikv_txn* txn) {
  return CallTxn<absl::StatusOr<CommitResult>>(txn, Kind::kCommit, &AsyncTxn::Commit);
}

tikv_future* tikv_txn_rollback(tikv_txn* txn) {
  return CallTxn<absl::Status>(txn, Kind::kRollback, &AsyncTxn::Rollback);
}

void tikv_txn_destroy(tikv_txn* txn) { Destroy(txn); }

tikv_future* tikv_snapshot_open(tikv_client* client, uint64_t timestamp) {
  return OpenSnapshot(client, /*stale=*/false, [timestamp](TxnRuntime& runtime, auto done) {
    if (timestamp == 0) return runtime.context()->timestamps->Next(std::move(done));
    AwaitTimestamp(&runtime, timestamp, std::chrono::seconds(1), std::move(done));
  });
}

tikv_future* tikv_snapshot_open_stale(tikv_client* client, uint32_t staleness_ms) {
  return OpenSnapshot(client, /*stale=*/true, [staleness_ms](TxnRuntime& runtime, auto done) {
    runtime.stale_timestamps().Ago(std::chrono::milliseconds(staleness_ms), std::move(done));
  });
}

tikv_snapshot* tikv_future_take_snapshot(tikv_future* future) {
  return future->Take<tikv_snapshot>();
}

uint64_t tikv_snapshot_timestamp(const tikv_snapshot* snapshot) {
  return snapshot == nullptr ? 0 : snapshot->reader.timestamp();
}

tikv_future* tikv_snapshot_get(tikv_snapshot* snapshot, tikv_bytes key) {
  return ReadSnapshot(snapshot, [key = CopyOf(key)](AsyncSnapshot reader, auto done) {
    reader.Get(key, std::move(done));
  });
}

tikv_future* tikv_snapshot_batch_get(tikv_snapshot* snapshot, const tikv_bytes* keys,
                                     size_t count) {
  return ReadSnapshot(snapshot, [keys = CopyOf(keys, count)](AsyncSnapshot reader, auto done) {
    reader.BatchGet(keys, std::move(done));
  });
}

tikv_future* tikv_snapshot_scan(tikv_snapshot* snapshot, tikv_range range, uint32_t limit,
                                uint32_t flags) {
  absl::StatusOr<ScanOptions> scan = ScanOf(range, flags);
  if (!scan.ok()) return Future::Failed(scan.status());
  return ReadSnapshot(snapshot, [scan = *std::move(scan), limit](AsyncSnapshot reader, auto done) {
    reader.Scan(scan, limit, std::move(done));
  });
}

void tikv_snapshot_destroy(tikv_snapshot* snapshot) { Destroy(snapshot); }
