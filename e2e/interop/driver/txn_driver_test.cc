// What client/txn_client.h promises, against real stores whose regions meet at "m".
//
//   txn-driver-test PD KEYSPACE                  the tests; KEYSPACE is empty for API V1
//   txn-driver-test PD KEYSPACE STAGE KEY...     see abandon.h
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/wait.h>
#include <unistd.h>

#include <atomic>
#include <iostream>
#include <map>
#include <thread>

#include "client/txn_client.h"
#include "client/watcher.h"
#include "e2e/interop/driver/abandon.h"
#include "lib/base/check.h"
#include "lib/base/status.h"

namespace tikv::client {
namespace {

using std::chrono::milliseconds;
using testing::ElementsAre;
using testing::HasSubstr;
using Pairs = std::vector<KeyValue>;

TxnClientOptions client_options;

const std::vector<TxnOptions>& AllModes() {
  static const auto* const kModes = new std::vector<TxnOptions>{
      {.commit_mode = CommitMode::kTwoPhase},
      {.commit_mode = CommitMode::kAsync},
      {.commit_mode = CommitMode::kOnePhase},
      {.pessimistic = true, .commit_mode = CommitMode::kTwoPhase},
      {.pessimistic = true, .commit_mode = CommitMode::kAsync},
      {.pessimistic = true, .commit_mode = CommitMode::kOnePhase, .fair_locking = true}};
  return *kModes;
}

template <class T>
T Must(absl::StatusOr<T> result) {
  CHECK_OK(result);
  return *std::move(result);
}

Pairs Drain(Iterator it) {
  Pairs pairs;
  while (it.Next()) pairs.emplace_back(it.key(), it.value());
  CHECK_OK(it.status());
  return pairs;
}

class Txn : public testing::Test {
 protected:
  // Keys of this test, on the two sides of the region boundary.
  static std::string Low(const std::string& name = "") { return "a/" + TestName() + "/" + name; }
  static std::string High(const std::string& name = "") { return "z/" + TestName() + "/" + name; }
  static std::string TestName() {
    return testing::UnitTest::GetInstance()->current_test_info()->name();
  }

  Transaction Begin(const TxnOptions& options = {}) { return Must(client->Begin(options)); }
  Snapshot Now() { return Must(client->GetSnapshot()); }
  uint64_t Write(const Pairs& pairs, const TxnOptions& options = {}) {
    Transaction txn = Begin(options);
    for (const auto& [key, value] : pairs) CHECK_OK(txn.Put(key, value));
    return Must(txn.Commit());
  }

  // Threads in all modes each add 1 to two counters, until `stop` says so.
  void CountConcurrently(const std::function<bool(int done)>& stop) {
    std::atomic<int> committed = 0, undetermined = 0;
    const auto increment = [&](Transaction& txn) {
      for (const std::string& key : {Low(), High()}) {
        ASSIGN_OR_RETURN(const std::optional<std::string> old, txn.GetForUpdate(key));
        RETURN_IF_ERROR(txn.Put(key, std::to_string(std::stoi(old.value_or("0")) + 1)));
      }
      return absl::OkStatus();
    };
    std::vector<std::jthread> threads;
    for (const TxnOptions& mode : AllModes()) {
      threads.emplace_back([&, mode] {
        for (int done = 0; !stop(done); ++done) {
          const absl::Status status = client->Run(increment, mode);
          EXPECT_TRUE(status.ok() || ErrorOf(status) == TxnError::kUndetermined) << status;
          ++(status.ok() ? committed : undetermined);
          const Snapshot snapshot = Now();
          EXPECT_EQ(Must(snapshot.Get(Low())), Must(snapshot.Get(High())));
        }
      });
    }
    threads.clear();
    const int total = std::stoi(Must(Now().Get(High())).value());
    EXPECT_GE(total, committed);
    EXPECT_LE(total, committed + undetermined);
    std::cout << committed << " committed, " << undetermined << " undetermined\n";
  }

  std::unique_ptr<TxnClient> client = Must(TxnClient::Connect(client_options));
};

TEST_F(Txn, RunDoesNotCommitAfterAReadErrorThatNobodySaw) {
  for (const bool looks : {false, true}) {
    const absl::StatusOr<uint64_t> committed = client->RunForTimestamp([&](Transaction& txn) {
      Iterator it = txn.Iterate(ScanOptions::Prefix(std::string(100'000, 'k')));
      EXPECT_FALSE(it.Next() || (looks && it.status().ok()));
      return txn.Put(Low(), "total");
    });
    EXPECT_EQ(CauseOf(committed.status()), looks ? FailureCause::kNone : FailureCause::kTooLarge);
    EXPECT_EQ(Drain(Now().Iterate(ScanOptions::Prefix(Low()))).size(), looks ? 1u : 0u);
    if (!looks) continue;
    EXPECT_EQ(Must(Must(client->GetSnapshot(*committed)).Get(Low())), "total");
    EXPECT_EQ(Must(Must(client->GetSnapshot(*committed - 1)).Get(Low())), std::nullopt);
  }
}

TEST_F(Txn, ReadsOfALockedKeyAreOfTheSnapshotUnlessAskedOtherwise) {
  for (const bool newest : {false, true}) {
    const std::string key = Low(newest ? "newest" : "snapshot");
    CHECK_OK(client->Run([&](Transaction& other) { return other.Put(key, "old"); }));
    Transaction txn = Begin({.pessimistic = true, .read_locked_values = newest});
    CHECK_OK(client->Run([&](Transaction& other) { return other.Put(key, "new"); }));
    CHECK_OK(txn.LockKeys({key}));
    const std::string expected = newest ? "new" : "old";
    EXPECT_EQ(Must(txn.Get(key)), expected);
    EXPECT_EQ(Drain(txn.Iterate(ScanOptions::Prefix(key))), (Pairs{{key, expected}}));
  }
  EXPECT_TRUE(absl::IsInvalidArgument(client->Begin({.read_locked_values = true}).status()));
}

TEST_F(Txn, RunEndsAtItsDeadlineOrCancellation) {
  TxnOptions options{.pessimistic = true, .lock_wait_timeout = std::chrono::hours(1)};
  Transaction holder = Begin(options);
  const auto lock = [](Transaction& txn) { return txn.LockKeys({Low()}); };
  CHECK_OK(lock(holder));
  options.deadline = std::chrono::steady_clock::now() + milliseconds(50);
  EXPECT_EQ(CauseOf(client->Run(lock, options)), FailureCause::kTimeout);

  Cancellation cancellation;
  options.deadline = std::chrono::steady_clock::time_point::max();
  options.cancellation = &cancellation;
  const auto cancelled = [&](Transaction& txn) {
    const std::jthread other([&] { cancellation.Cancel(); });
    return lock(txn);
  };
  EXPECT_EQ(CauseOf(client->Run(cancelled, options)), FailureCause::kCancelled);
  EXPECT_EQ(CauseOf(client->Begin(options).status()), FailureCause::kCancelled);
}

TEST_F(Txn, AChildProcessMustConnectOnItsOwn) {
  Write({{Low(), "v"}});
  std::optional<Transaction> txn = Begin();
  auto raw = Must(RawClient::Connect({.pd_endpoints = client_options.pd_endpoints}));
  auto watcher = Must(Watcher::Open(client_options, {}));
  if (fork() == 0) {
    for (const absl::Status& status :
         {txn->Put(Low(), ""), txn->Commit().status(), client->Begin().status(),
          client->GetSnapshot().status(), raw->Get("k").status(),
          watcher->Next(std::chrono::hours(1)).status()}) {
      EXPECT_EQ(CauseOf(status), FailureCause::kForked);
    }
    txn.reset();
    raw.reset();
    watcher.reset();
    EXPECT_EQ(Must(Must(Must(TxnClient::Connect(client_options))->GetSnapshot()).Get(Low())), "v");
    _exit(HasFailure() ? 1 : 0);
  }
  int status = -1;
  wait(&status);
  EXPECT_EQ(status, 0);
  EXPECT_EQ(Must(txn->Get(Low())), "v");
}

TEST_F(Txn, EveryModeCommitsAndKeepsOldSnapshots) {
  std::vector<uint64_t> commits;
  for (const TxnOptions& mode : AllModes()) {
    const std::string value = std::to_string(commits.size());
    commits.push_back(Write({{Low(), value}, {High(), value}}, mode));
    Write({{Low("empty"), ""}}, mode);
    EXPECT_EQ(Must(Now().Get(High())), value);
  }
  for (size_t i = 1; i < commits.size(); ++i) {
    EXPECT_EQ(Must(Must(client->GetSnapshot(commits[i])).Get(Low())), std::to_string(i));
    EXPECT_EQ(Must(Must(client->GetSnapshot(commits[i] - 1)).Get(High())), std::to_string(i - 1));
  }
  EXPECT_THAT(Must(Now().BatchGet({High(), Low("absent"), Low("empty"), High()})),
              ElementsAre(KeyValue(Low("empty"), ""), KeyValue(High(), "5")));
}

TEST_F(Txn, ReadsOnAnyReplica) {
  TxnClientOptions options = client_options;
  options.replicas.follower_reads = true;
  const auto reader = Must(TxnClient::Connect(options));
  const uint64_t first = Write({{Low(), "first"}});
  for (int i = 0; i < 20; ++i) {
    const Pairs pairs = {{Low(), std::to_string(i)}, {High(), std::to_string(i)}};
    Write(pairs);
    EXPECT_EQ(Must(Must(reader->Begin()).BatchGet({Low(), High()})), pairs);
    EXPECT_THAT(Must(Must(reader->GetSnapshot()).Scan({.start = Low()}, 1)), ElementsAre(pairs[0]));
    EXPECT_EQ(Must(Must(reader->GetStaleSnapshot(first)).Get(Low())), "first");
    EXPECT_EQ(Must(Must(reader->GetStaleSnapshot(milliseconds(0))).Get(High())), pairs[1].second);
  }
  EXPECT_LT(Must(reader->GetStaleSnapshot(std::chrono::hours(1))).timestamp(), first);
  EXPECT_TRUE(absl::IsInvalidArgument(reader->GetStaleSnapshot(UINT64_MAX).status()));
}

TEST_F(Txn, IteratorsMergeTheWriteBufferInBothDirections) {
  std::map<std::string, std::string> model;
  const auto key = [](int i) { return fmt::format("{}{:04}", i < 1500 ? "l" : "m", i); };
  for (int i = 0; i < 3000; i += 2) model[key(i)] = "stored";
  Write({model.begin(), model.end()});
  Transaction txn = Begin();
  for (int i = 0; i < 3000; ++i) {
    if (i % 7 == 0 || (i > 100 && i < 400)) {
      model.erase(key(i));
      CHECK_OK(txn.Delete(key(i)));
    } else if (i % 5 == 0) {
      CHECK_OK(txn.Put(key(i), model[key(i)] = "buffered"));
    }
  }
  EXPECT_EQ(Drain(txn.Iterate({"l", "n"})), Pairs(model.begin(), model.end()));
  EXPECT_EQ(Drain(txn.Iterate({"l", "n", /*reverse=*/true})), Pairs(model.rbegin(), model.rend()));
  EXPECT_THAT(Must(txn.Scan({.start = key(101), .key_only = true}, 1)),
              ElementsAre(KeyValue(key(400), "")));
  EXPECT_EQ(Drain(Now().Iterate({"l", "m", /*reverse=*/true})).size(), 750u);
  EXPECT_THAT(Drain(txn.Iterate({"n", "l"})), ElementsAre());
  Pairs everything = Drain(Now().Iterate({.reverse = true}));
  std::ranges::reverse(everything);
  EXPECT_EQ(everything, Drain(Now().Iterate({})));
}

TEST_F(Txn, TheSecondWriterOfAKeyFailsInEveryMode) {
  for (const TxnOptions& mode : AllModes()) {
    Transaction late = Begin(mode);
    Write({{High(), "first"}});
    CHECK_OK(late.Put(Low(), "late"));
    CHECK_OK(late.Put(High(), "late"));
    EXPECT_EQ(ErrorOf(late.Commit().status()), TxnError::kWriteConflict);
    EXPECT_EQ(Must(Now().Get(Low())), std::nullopt);
  }
}

TEST_F(Txn, GetForUpdatePreventsWriteSkew) {
  Transaction txn = Begin();
  EXPECT_EQ(Must(txn.GetForUpdate(Low())), std::nullopt);
  CHECK_OK(txn.Put(High(), "depends on the absence"));
  Write({{Low(), "present"}});
  EXPECT_EQ(ErrorOf(txn.Commit().status()), TxnError::kWriteConflict);
}

TEST_F(Txn, InsertNeedsAnAbsentKey) {
  Write({{Low(), "old"}});
  for (const TxnOptions& mode : AllModes()) {
    int calls = 0;
    const absl::Status status = client->Run(
        [&](Transaction& txn) {
          ++calls;
          RETURN_IF_ERROR(txn.Insert(Low(), "new"));
          return txn.LockKeys({Low()});
        },
        mode);
    EXPECT_EQ(ErrorOf(status), TxnError::kKeyExists) << status;
    EXPECT_EQ(calls, 1);
  }
  CHECK_OK(client->Run([&](Transaction& txn) { return txn.Insert(High(), "new"); }));
  EXPECT_EQ(Must(Now().Get(Low())), "old");
}

TEST_F(Txn, PessimisticLocksReadTheNewestValueAndKeepOthersOut) {
  Transaction waiter = Begin({.pessimistic = true, .lock_wait_timeout = milliseconds(0)});
  {
    Transaction holder = Begin({.pessimistic = true});
    Write({{Low(), "newer"}});
    EXPECT_EQ(Must(holder.GetForUpdate(Low())), "newer");
    EXPECT_EQ(Must(holder.GetForUpdate(Low())), "newer");
    EXPECT_EQ(Must(holder.Get(Low())), std::nullopt);
    EXPECT_EQ(ErrorOf(waiter.LockKeys({Low()})), TxnError::kLockWaitTimeout);
  }
  // The holder's destructor has released the lock, which would otherwise live for 20 s.
  CHECK_OK(
      Begin({.pessimistic = true, .lock_wait_timeout = milliseconds(15'000)}).LockKeys({Low()}));
}

TEST_F(Txn, ADeadlockFailsOneOfTheTwo) {
  const TxnOptions patient{.pessimistic = true, .lock_wait_timeout = std::chrono::minutes(1)};
  Transaction first = Begin(patient), second = Begin(patient);
  CHECK_OK(first.LockKeys({Low()}));
  CHECK_OK(second.LockKeys({High()}));
  const auto lock = [](Transaction txn, const std::string& key) {
    return ErrorOf(txn.LockKeys({key}));
  };
  std::vector<TxnError> errors(2);
  std::thread other([&] { errors[0] = lock(std::move(first), High()); });
  errors[1] = lock(std::move(second), Low());
  other.join();
  EXPECT_THAT(errors, testing::Contains(TxnError::kDeadlock));
}

TEST_F(Txn, RunRetriesUntilEveryIncrementCounts) {
  CountConcurrently([](int done) { return done == 5; });
  EXPECT_EQ(Must(Now().Get(Low())), "30");
}

TEST_F(Txn, RunRetriesOnlyConflictsAndOnlyForSoLong) {
  int calls = 0;
  const auto fail = [&](Transaction& txn) {
    ++calls;
    RETURN_IF_ERROR(txn.Put(Low(), "never"));
    return absl::AbortedError("the function's own error");
  };
  EXPECT_EQ(client->Run(fail).message(), "the function's own error");
  const auto conflict = [&](Transaction& txn) {
    ++calls;
    Write({{High(), "other"}});
    return txn.Put(High(), "never");
  };
  EXPECT_TRUE(IsRetryable(client->Run(conflict, {.retry_timeout = milliseconds(0)})));
  EXPECT_EQ(calls, 2);
  EXPECT_EQ(Must(Now().Get(Low())), std::nullopt);
}

TEST_F(Txn, APipelinedTransactionOutgrowsItsBuffer) {
  Write({{Low("0"), "old"}, {High("0"), "old"}});
  const TxnOptions options{.pipelined = true, .max_buffer_bytes = 20'000};
  for (const bool commit : {false, true}) {
    Transaction txn = Begin(options);
    CHECK_OK(txn.Delete(Low("0")));
    for (int i = 0; i < 300; ++i) CHECK_OK(txn.Put(High(std::to_string(i)), "new"));
    EXPECT_THAT(Must(txn.BatchGet({Low("0"), High("0")})), ElementsAre(KeyValue(High("0"), "new")));
    EXPECT_EQ(Must(Now().Get(High("0"))), "old");
    CHECK_OK(commit ? txn.Commit().status() : txn.Rollback());
  }
  EXPECT_EQ(Drain(Now().Iterate({High(), High("~")})).size(), 300u);
  EXPECT_EQ(Must(Now().Get(Low("0"))), std::nullopt);
}

TEST_F(Txn, ManyDeadLocksDoNotCountAsAWait) {
  std::vector<std::string> keys;
  for (int i = 1000; i < 1300; ++i) keys.push_back(Low(std::to_string(i)));
  CHECK_OK(AbandonTxn(client_options, "locked", keys));
  CHECK_OK(client->Run([&](Transaction& txn) { return txn.LockKeys(keys); },
                       {.pessimistic = true, .lock_wait_timeout = milliseconds(0)}));
}

TEST_F(Txn, LimitsAndMisuseGetClearErrors) {
  const auto put = [&](const std::string& key, size_t bytes, const TxnOptions& options = {}) {
    return client->Run([&](Transaction& txn) { return txn.Put(key, std::string(bytes, 'v')); },
                       options);
  };
  for (const absl::Status& status :
       {put(Low(std::string(9000, 'k')), 1), put(Low(), 9 << 20), put(Low(), 33 << 20),
        put(Low(), 2000, {.max_buffer_bytes = 1000})}) {
    EXPECT_EQ(ErrorOf(status), TxnError::kTooLarge) << status;
  }
  EXPECT_TRUE(absl::IsInvalidArgument(put("", 1)));
  EXPECT_TRUE(absl::IsInvalidArgument(put(Low(), 1, {.pessimistic = true, .pipelined = true})));
  EXPECT_TRUE(absl::IsInvalidArgument(client->GetSnapshot(UINT64_MAX).status()));
  Transaction txn = Begin();
  EXPECT_EQ(Must(txn.Commit()), 0u);
  EXPECT_TRUE(absl::IsFailedPrecondition(txn.Get(Low()).status()));

  TxnClientOptions wrong = client_options;
  wrong.keyspace = "absent";
  EXPECT_THAT(TxnClient::Connect(wrong).status().ToString(), HasSubstr("keyspace \"absent\""));
  wrong.keyspace = client_options.keyspace.empty() ? "DEFAULT" : "";
  EXPECT_THAT(Must(Must(TxnClient::Connect(wrong))->GetSnapshot()).Get("k").status().ToString(),
              HasSubstr("API version"));
}

TEST_F(Txn, ATransactionOutlivesItsClient) {
  Transaction txn = Begin();
  client = nullptr;
  CHECK_OK(txn.Put(Low(), "v"));
  CHECK_OK(txn.Commit());
}

TEST_F(Txn, AWatcherGivesATransactionOfTwoRegionsWhole) {
  const uint64_t from = Write({{Low(), "old"}});
  const uint64_t commit_ts = Write({{Low(), "new"}, {High(), ""}});
  const auto watcher = Must(Watcher::Open(client_options, {.from = from, .old_values = true}));
  std::vector<WatchEvent> events;
  while (events.empty()) {
    events = Must(watcher->Next(milliseconds(10)));
    std::erase_if(events, [](const auto& e) { return e.kind == WatchEvent::Kind::kProgress; });
  }
  ASSERT_EQ(events.size(), 1);
  const uint64_t start_ts = events[0].rows[0].start_ts;
  EXPECT_THAT(events[0].rows, ElementsAre(WatchRow{Low(), "new", "old", start_ts, commit_ts},
                                          WatchRow{High(), "", "", start_ts, commit_ts}));
}

using TxnLong = Txn;

TEST_F(TxnLong, AMillionKeys) {
  constexpr int kKeys = 1'000'000;
  const auto key = [](int i) { return fmt::format("{}/million/{:07}", i % 2 ? "a" : "z", i); };
  Transaction txn = Begin();
  for (int i = 0; i < kKeys; ++i) CHECK_OK(txn.Put(key(i), "value"));
  std::atomic<bool> ended = false;
  // A reader would roll the transaction back if its heartbeats failed.
  std::thread reader([&] {
    while (!ended) {
      const size_t seen = Must(Now().BatchGet({key(1), key(kKeys - 2)})).size();
      EXPECT_TRUE(seen == 0 || seen == 2);
    }
  });
  const absl::Status committed = txn.Commit().status();
  ended = true;
  reader.join();
  CHECK_OK(committed);
  int count = 0;
  Iterator it = Now().Iterate({});
  while (it.Next()) count += it.key().find("/million/") == 1 && it.value() == "value";
  CHECK_OK(it.status());
  EXPECT_EQ(count, kKeys);
}

// Runs until its standard input is closed.
TEST_F(TxnLong, CountersUnderFaults) {
  std::atomic<bool> stop = false;
  const std::jthread watcher([&] {
    std::cin.get();
    stop = true;
  });
  CountConcurrently([&](int done) { return stop && done > 0; });
}

}  // namespace
}  // namespace tikv::client

int main(int argc, char** argv) {
  testing::InitGoogleTest(&argc, argv);
  if (argc < 3) return 2;
  tikv::client::client_options = {.pd_endpoints = {argv[1]}, .keyspace = argv[2]};
  if (argc == 3) return RUN_ALL_TESTS();
  const absl::Status status =
      tikv::client::AbandonTxn(tikv::client::client_options, argv[3], {argv + 4, argv + argc});
  if (!status.ok()) std::cerr << status << "\n";
  return status.ok() ? 0 : 1;
}
