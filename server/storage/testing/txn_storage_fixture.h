// The fixture and request builders that the tests of transactional commands share.
#pragma once

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "lib/log/output.h"
#include "lib/sim/scheduler.h"
#include "server/codec/keys.h"
#include "server/storage/locks/wait_for_graph.h"
#include "server/storage/testing/fake_replicated_engine.h"
#include "server/storage/txn/txn_storage.h"

namespace tikv::server::txn_testing {

using namespace kvrpcpb;  // NOLINT: every line names a message.
using std::chrono::milliseconds;
using std::chrono::seconds;
using testing::HasSubstr;

inline PrewriteRequest Puts(uint64_t start_ts, const std::vector<std::string>& keys,
                            const std::string& value = "v") {
  PrewriteRequest request;
  request.set_start_version(start_ts);
  request.set_primary_lock(keys[0]);
  for (const std::string& key : keys) {
    Mutation* mutation = request.add_mutations();
    mutation->set_op(value.empty() ? Del : Put);
    mutation->set_key(key);
    mutation->set_value(value);
  }
  return request;
}

inline PrewriteRequest OnePc(PrewriteRequest request) {
  request.set_try_one_pc(true);
  return request;
}

inline GetRequest GetAt(uint64_t ts, const std::string& key) {
  GetRequest request;
  request.set_version(ts);
  request.set_key(key);
  return request;
}

inline PessimisticLockRequest LockOf(uint64_t start_ts, const std::string& key) {
  PessimisticLockRequest request;
  request.set_start_version(start_ts);
  request.set_for_update_ts(start_ts);
  request.set_primary_lock(key);
  request.set_wake_up_mode(WakeUpModeForceLock);
  request.add_mutations()->set_op(PessimisticLock);
  request.mutable_mutations(0)->set_key(key);
  return request;
}

// Locks in share mode; the transaction's primary is another key.
inline PessimisticLockRequest SharedLockOf(uint64_t start_ts, const std::string& key) {
  PessimisticLockRequest request = LockOf(start_ts, key);
  request.set_primary_lock("primary" + std::to_string(start_ts));
  request.set_wake_up_mode(WakeUpModeNormal);
  request.mutable_mutations(0)->set_op(SharedPessimisticLock);
  return request;
}

inline FlushRequest FlushOf(uint64_t start_ts, uint64_t generation, Op op, const std::string& key,
                            const std::string& value = "") {
  FlushRequest request;
  request.set_start_ts(start_ts);
  request.set_generation(generation);
  request.set_primary_key("a");
  Mutation* mutation = request.add_mutations();
  mutation->set_op(op);
  mutation->set_key(key);
  mutation->set_value(value);
  return request;
}

// A TxnStorage over one region in memory, with a simulated clock and a PD that the test controls.
class TxnStorageTest : public testing::Test {
 protected:
  explicit TxnStorageTest(bool has_safe_points = false) : has_safe_points_(has_safe_points) {}

  // The reply, once there is one.
  template <class Response, class Request>
  std::shared_ptr<std::optional<Response>> Send(const Request& request) {
    auto reply = std::make_shared<std::optional<Response>>();
    std::unique_ptr<Command> command;
    if constexpr (std::is_same_v<Request, ScanRequest>) {
      command =
          NewCommand(request, Callback<ScanPairsResponse>([reply](ScanPairsResponse r) {
                       EXPECT_TRUE(reply->emplace().ParseFromString(std::move(r).Serialize()));
                     }));
    } else {
      command = NewCommand(request, Callback<Response>([reply](Response r) { *reply = r; }));
    }
    storage_.Run({.region = region_, .replica_read = replica_read_, .stale_read = stale_read_},
                 std::move(command));
    scheduler_.RunReady();
    return reply;
  }
  template <class Response, class Request>
  Response Call(const Request& request) {
    return Send<Response>(request)->value();
  }

  CommitResponse Commit(uint64_t start_ts, uint64_t commit_ts, const std::string& key) {
    CommitRequest request;
    request.set_start_version(start_ts);
    request.set_commit_version(commit_ts);
    request.add_keys(key);
    return Call<CommitResponse>(request);
  }
  void Write(uint64_t commit_ts, const std::string& key, const std::string& value) {
    Call<PrewriteResponse>(Puts(commit_ts - 1, {key}, value));
    ASSERT_FALSE(Commit(commit_ts - 1, commit_ts, key).has_error());
  }
  void WriteLockRecord(uint64_t commit_ts, const std::string& key) {
    PrewriteRequest request = Puts(commit_ts - 1, {key});
    request.mutable_mutations(0)->set_op(kvrpcpb::Lock);
    Call<PrewriteResponse>(request);
    ASSERT_FALSE(Commit(commit_ts - 1, commit_ts, key).has_error());
  }
  // Stores `bytes` as the key's write record at `commit_ts`.
  void PlantRecord(uint64_t commit_ts, const std::string& key, const std::string& bytes) {
    engine::WriteBatch batch;
    batch.Put(engine::Cf::kWrite, DataKey(TxnKey(key).At(commit_ts)), bytes);
    ASSERT_TRUE(engine_.kv().Write(&batch).ok());
  }
  void Rollback(uint64_t start_ts, const std::string& key) {
    BatchRollbackRequest request;
    request.set_start_version(start_ts);
    request.add_keys(key);
    ASSERT_FALSE(Call<BatchRollbackResponse>(request).has_error());
  }
  CheckTxnStatusResponse Check(uint64_t start_ts, const std::string& key) {
    CheckTxnStatusRequest request;
    request.set_lock_ts(start_ts);
    request.set_primary_key(key);
    request.set_rollback_if_not_exist(true);
    request.set_verify_is_primary(true);
    return Call<CheckTxnStatusResponse>(request);
  }
  std::string Get(uint64_t ts, const std::string& key) {
    return Call<GetResponse>(GetAt(ts, key)).value();
  }
  int Entries(engine::Cf cf) {
    int count = 0;
    const auto it = engine_.kv().NewIterator(cf, {});
    for (it->SeekToFirst(); it->Valid(); it->Next()) ++count;
    return count;
  }

  std::optional<uint64_t> pd_time_ = 1;                    // Nothing: PD does not answer.
  int cluster_format_ = kCurrentFormat;                    // What PD answers.
  absl::StatusOr<SafePoints> safe_points_ = SafePoints();  // Likewise, if the storage asks.
  const bool has_safe_points_;
  RegionId region_{7};
  bool replica_read_ = false;
  bool stale_read_ = false;
  uint64_t closed_ts_ = 0;
  sim::Scheduler scheduler_;
  sim::Machine machine_{&scheduler_, "store"};
  std::unique_ptr<Executor> strand_ = machine_.NewStrand("all");
  FakeReplicatedEngine engine_;
  ReadScheduler reads_{&engine_, strand_.get(), machine_.clock(), {.max_result_bytes = 1 << 20}};
  metrics::Registry metrics_;
  WaitForGraph graph_;
  std::string server_log_;
  TxnStorage storage_{
      {&engine_, &reads_, machine_.clock(), strand_.get(), &metrics_,
       [this](auto done) {
         if (pd_time_) std::move(done)(*pd_time_);
       },
       [this](const deadlock::DeadlockRequest& request) {
         if (auto found = graph_.Apply(request, machine_.clock()->Now()))
           storage_.waits().OnDeadlock(*found);
       },
       [this] { return cluster_format_; },
       has_safe_points_ ? SafePointSource([this](auto done) { std::move(done)(safe_points_); })
                        : nullptr,
       [this](RegionId, PeerId) { return closed_ts_; }, [] { return false; },
       log::Logger(log::FunctionOutput([this](std::string_view line) { server_log_ += line; }),
                   machine_.clock())}};
};

}  // namespace tikv::server::txn_testing
