#include "e2e/sim/invariants/txn_ledger.h"

#include <gtest/gtest.h>

#include "e2e/sim/invariants/applied_writes.h"
#include "lib/base/memcomparable.h"
#include "server/codec/keys.h"
#include "server/codec/timestamp.h"
#include "server/port/write_command.h"
#include "server/raftstore/apply/entry_data.h"

namespace tikv::sim {
namespace {

// Plays both the stores and the clients.  A transaction writes its start_ts as the value, and its
// primary is "a" unless it has only one key.
class TxnLedgerTest : public testing::Test {
 protected:
  using Cf = engine::Cf;
  using Lock = server::LockRecord;
  using Record = server::WriteRecord;
  using Type = server::RecordType;
  using Write = TxnLedger::Write;

  static std::string At(const std::string& key, uint64_t ts = 0) {
    std::string data_key = server::DataKey(EncodeMemcomparable(key));
    if (ts != 0) server::AppendTimestamp(&data_key, ts);
    return data_key;
  }
  static Lock LockOf(uint64_t start_ts) {
    return {.primary = "a", .start_ts = start_ts, .short_value = std::to_string(start_ts)};
  }
  static Lock AsyncLockOf(uint64_t start_ts, uint64_t min_commit_ts) {
    Lock lock = LockOf(start_ts);
    lock.async_commit = true;
    lock.min_commit_ts = min_commit_ts;
    lock.secondaries = {"b"};
    return lock;
  }
  static Record PutOf(uint64_t start_ts) {
    return {Type::kPut, start_ts, std::to_string(start_ts)};
  }

  // Ends the entry that `batch_` has collected.
  void Apply() {
    ledger_.mvcc().Apply(batch_);
    batch_.Clear();
  }
  void Want(uint64_t start_ts, const std::vector<std::string>& keys, Write write = Write::kPut) {
    ledger_.OnBegin(start_ts, 0);
    for (const std::string& key : keys)
      ledger_.OnWrite(start_ts, write, key, std::to_string(start_ts));
    ledger_.OnCommitCalled(start_ts, /*causal=*/false);
  }
  void Prewrite(const std::string& key, const Lock& lock) {
    batch_.Put(Cf::kLock, At(key), lock.Encode());
    Apply();
  }
  void PrewriteBoth(uint64_t start_ts) {
    Want(start_ts, {"a", "b"});
    Prewrite("a", LockOf(start_ts));
    Prewrite("b", LockOf(start_ts));
  }
  void Settle(const std::string& key, uint64_t ts, const Record& record) {
    batch_.Put(Cf::kWrite, At(key, ts), record.Encode());
    batch_.Delete(Cf::kLock, At(key));
    Apply();
  }
  void Commit(const std::string& key, uint64_t start_ts, uint64_t commit_ts) {
    Settle(key, commit_ts, PutOf(start_ts));
  }
  void RollBack(const std::string& key, uint64_t start_ts) {
    Settle(key, start_ts, Record::Rollback(start_ts, /*is_protected=*/key == "a"));
  }
  void OnePhase(const std::string& key, uint64_t start_ts, uint64_t commit_ts) {
    Want(start_ts, {key});
    Commit(key, start_ts, commit_ts);
  }
  void Collect(const std::string& key, uint64_t ts) {
    batch_.Delete(Cf::kWrite, At(key, ts));
    Apply();
  }
  static TxnLedger::Reader Snapshot(uint64_t ts) { return {ts, /*is_txn=*/false}; }

  // Nothing was wrong before `event`, and it violates `invariant`.
  void ExpectViolation(const char* invariant, const std::function<void()>& event) {
    EXPECT_EQ(what_, "");
    event();
    EXPECT_EQ(found_, invariant) << what_;
    found_ = what_ = "";
  }
  void TearDown() override { EXPECT_EQ(what_, ""); }

  std::string found_, what_;
  uint64_t safe_point_ = 0;
  engine::WriteBatch batch_;
  TxnLedger ledger_{[this](std::string_view invariant, const std::string& what) {
                      if (!found_.empty()) return;
                      found_ = invariant;
                      what_ = what;
                    },
                    [this] { return safe_point_; }};
};

TEST_F(TxnLedgerTest, ATwoPhaseCommitIsVisibleOnceItsPrimaryIs) {
  PrewriteBoth(10);
  ledger_.OnRead(Snapshot(11), {"a", "b"}, {});
  Commit("a", 10, 12);
  ledger_.OnCommitted(10, 12);
  ledger_.OnRead(Snapshot(12), {"b"}, {{"b", "10"}});
  EXPECT_EQ(ledger_.mvcc().LockedKeys(), std::vector<std::string>{"b"});
  Commit("b", 10, 12);
  EXPECT_EQ(ledger_.Counts()["two-phase commits"], 1u);
}

TEST_F(TxnLedgerTest, AnAsyncCommitHappensWithItsLastLock) {
  Want(10, {"a", "b"});
  Prewrite("a", AsyncLockOf(10, 11));
  EXPECT_EQ(ledger_.mvcc().CommitTsOf(10), 0u);
  Prewrite("b", AsyncLockOf(10, 14));
  EXPECT_EQ(ledger_.mvcc().CommitTsOf(10), 14u);
  ExpectViolation("I26", [&] { RollBack("b", 10); });
}

TEST_F(TxnLedgerTest, AnAsyncCommitThatFellBackMayBeRolledBack) {
  Want(10, {"a", "b"});
  Prewrite("a", AsyncLockOf(10, 11));
  Prewrite("b", LockOf(10));
  RollBack("a", 10);
  ledger_.OnFailed(10);
}

TEST_F(TxnLedgerTest, AStorePicksACommitTsBelowARead) {
  ledger_.OnRead(Snapshot(20), {"a"}, {});
  ExpectViolation("I25", [&] { OnePhase("a", 10, 20); });
}

TEST_F(TxnLedgerTest, AScanProtectsWhatItCoveredAndNoMore) {
  OnePhase("c", 1, 2);
  ledger_.OnScan(Snapshot(20), {.start = "a", .limit = 1}, {{"c", "1"}});
  OnePhase("d", 10, 15);
  ExpectViolation("I25", [&] { OnePhase("b", 11, 15); });
}

TEST_F(TxnLedgerTest, ASecondaryCommitsFirst) {
  PrewriteBoth(10);
  ExpectViolation("I26", [&] { Commit("b", 10, 12); });
}

TEST_F(TxnLedgerTest, ACommitAfterARollback) {
  PrewriteBoth(10);
  RollBack("b", 10);
  ExpectViolation("I26", [&] { Commit("a", 10, 12); });
}

TEST_F(TxnLedgerTest, ACommitWithoutOneOfItsKeys) {
  Want(10, {"a", "b"});
  Prewrite("a", LockOf(10));
  ExpectViolation("I26", [&] { Commit("a", 10, 12); });
}

TEST_F(TxnLedgerTest, APrimarysRollbackMustBeProtected) {
  PrewriteBoth(10);
  ExpectViolation("I26", [&] { Settle("a", 10, Record::Rollback(10, /*is_protected=*/false)); });
}

TEST_F(TxnLedgerTest, OnlyUnprotectedRollbacksMayCollapse) {
  RollBack("a", 10);
  RollBack("b", 10);
  Collect("b", 10);
  ExpectViolation("I26", [&] { Collect("a", 10); });
}

TEST_F(TxnLedgerTest, ALockBesideItsOwnRecord) {
  RollBack("a", 5);
  ExpectViolation("I27", [&] { Prewrite("a", LockOf(5)); });
  OnePhase("b", 10, 12);
  ExpectViolation("I27", [&] { Prewrite("b", LockOf(10)); });
}

TEST_F(TxnLedgerTest, OnlyPessimisticLocksMayBeLost) {
  Prewrite("a", {.type = Type::kPessimistic, .primary = "a", .start_ts = 5});
  Prewrite("a", LockOf(10));
  ExpectViolation("I27", [&] { Prewrite("a", LockOf(11)); });
}

TEST_F(TxnLedgerTest, ALockWithoutItsLongValue) {
  ExpectViolation("I27", [&] { Prewrite("a", {.primary = "a", .start_ts = 10}); });
}

TEST_F(TxnLedgerTest, TwoCommitTimestamps) {
  PrewriteBoth(10);
  Commit("a", 10, 12);
  ExpectViolation("I28", [&] { ledger_.OnCommitted(10, 13); });
  ExpectViolation("I28", [&] { Commit("b", 10, 13); });
}

TEST_F(TxnLedgerTest, TheFirstCommitterWins) {
  OnePhase("a", 10, 12);
  OnePhase("a", 12, 14);
  ExpectViolation("I29", [&] { OnePhase("a", 13, 15); });
  ExpectViolation("I29", [&] { OnePhase("b", 20, 20); });
}

TEST_F(TxnLedgerTest, APessimisticWriterCountsFromItsLock) {
  OnePhase("a", 11, 12);
  for (const uint64_t start_ts : {9, 10}) {
    Want(start_ts, {"a"});
    ledger_.OnLock(start_ts, 13, "a", nullptr);
  }
  Commit("a", 10, 14);
  ExpectViolation("I29", [&] { Commit("a", 9, 15); });
}

TEST_F(TxnLedgerTest, AnInsertOverAValue) {
  OnePhase("a", 10, 12);
  Want(13, {"a"}, Write::kInsert);
  ExpectViolation("I29", [&] { Commit("a", 13, 14); });
}

TEST_F(TxnLedgerTest, ReadsSeeTheirSnapshotAndTheirOwnWrites) {
  OnePhase("a", 1, 2);
  OnePhase("b", 3, 4);
  OnePhase("b", 11, 12);
  Want(10, {"a"});
  ledger_.OnRead({10}, {"a", "b", "c"}, {{"a", "10"}, {"b", "3"}});
  ledger_.OnScan({10}, {.reverse = true, .key_only = true}, {{"b", ""}, {"a", ""}});
  const KeyValues newest = {{"b", "11"}}, stale = {{"a", "10"}};
  ledger_.OnLock(10, 13, "b", &newest);
  ExpectViolation("I30", [&] { ledger_.OnRead({10}, {"b"}, newest); });
  ExpectViolation("I30", [&] { ledger_.OnScan({10}, {}, stale); });
}

TEST_F(TxnLedgerTest, ATwoPhaseCommitBelowARead) {
  PrewriteBoth(10);
  ledger_.OnRead(Snapshot(20), {"b"}, {});
  ExpectViolation("I30", [&] { Commit("a", 10, 12); });
}

TEST_F(TxnLedgerTest, TimestampsFollowRealTime) {
  OnePhase("a", 10, 20);
  ledger_.OnCommitted(10, 20);
  ledger_.OnBegin(20, ledger_.acknowledged());
  ExpectViolation("I31", [&] { ledger_.OnBegin(19, ledger_.acknowledged()); });
  Want(11, {"b"});
  ledger_.OnCommitCalled(11, /*causal=*/true);
  Commit("b", 11, 15);
  ExpectViolation("I31", [&] { OnePhase("c", 12, 15); });
}

TEST_F(TxnLedgerTest, GcKeepsWhatTheSafePointSees) {
  for (const uint64_t start_ts : {10, 20, 30}) OnePhase("a", start_ts, start_ts + 1);
  safe_point_ = 25;
  Collect("a", 11);
  ExpectViolation("I33", [&] { Collect("a", 21); });
  ExpectViolation("I33", [&] { Collect("a", 31); });
}

TEST_F(TxnLedgerTest, GcRemovesADeleteBeforeWhatItHides) {
  OnePhase("a", 10, 11);
  Want(20, {"a"}, Write::kDelete);
  Settle("a", 21, {Type::kDelete, 20});
  safe_point_ = 25;
  ExpectViolation("I33", [&] { Collect("a", 21); });
}

TEST_F(TxnLedgerTest, GcRemovesAPrimaryThatALockStillNeeds) {
  PrewriteBoth(10);
  Commit("a", 10, 12);
  OnePhase("a", 20, 21);
  safe_point_ = 25;
  ExpectViolation("I33", [&] { Collect("a", 12); });
}

TEST_F(TxnLedgerTest, GcRunsBeforeOldLocksAreResolved) {
  PrewriteBoth(10);
  Commit("a", 10, 12);
  for (const uint64_t start_ts : {14, 20}) OnePhase("c", start_ts, start_ts + 1);
  safe_point_ = 25;
  ExpectViolation("I33", [&] { Collect("c", 15); });
}

TEST_F(TxnLedgerTest, DefiniteAnswersAreTrue) {
  PrewriteBoth(10);
  ledger_.OnUndetermined(10, /*ambiguous=*/true);
  ExpectViolation("I35", [&] { ledger_.OnUndetermined(10, /*ambiguous=*/false); });
  ExpectViolation("I35", [&] { ledger_.OnCommitted(10, 12); });
  ledger_.OnFailed(10);
  ExpectViolation("I35", [&] { Commit("a", 10, 12); });
  ExpectViolation("I35", [&] { ledger_.OnFailed(10); });
}

TEST(AppliedWritesTest, ReportsAnEntryOnceAndOnlyIfItTakesEffect) {
  metapb::Region region;
  region.set_id(1);
  region.mutable_region_epoch()->set_version(2);
  const auto entry = [](uint64_t index, uint64_t version) {
    server::WriteCommand command;
    command.Put(engine::Cf::kDefault, "k", "v");
    eraftpb::Entry e;
    e.set_index(index);
    e.set_data(server::WriteEntryHead(version) + command.encoded());
    return e;
  };
  int reported = 0;
  AppliedWrites writes([&](const engine::WriteBatch&) { ++reported; });
  writes.OnCommitted(region, {entry(6, 2), entry(7, 1)});
  EXPECT_EQ(reported, 1);
  writes.OnCommitted(region, {entry(6, 2), entry(7, 1), entry(8, 2)});
  EXPECT_EQ(reported, 2);
}

}  // namespace
}  // namespace tikv::sim
