// Tests the list-append checker on histories of a small database, with and without planted bugs.
#include <gtest/gtest.h>

#include <algorithm>
#include <array>

#include "e2e/sim/checkers/list_append.h"
#include "lib/env/random.h"

namespace tikv::sim {
namespace {

constexpr size_t kModelKeys = 3;

using ModelList = std::vector<uint64_t>;
using ModelState = std::array<ModelList, kModelKeys>;

enum class ModelBug {
  kNone,
  kNoConflictCheck,
  kReadCommitted,
  kStaleSnapshot,
  kTornCommit,
  kFailureCommits,
  kLockReadsSnapshot,
  kReadLocksIgnored,
};

constexpr ModelBug kModelBugs[] = {ModelBug::kNoConflictCheck, ModelBug::kReadCommitted,
                                   ModelBug::kStaleSnapshot,   ModelBug::kTornCommit,
                                   ModelBug::kFailureCommits,  ModelBug::kLockReadsSnapshot,
                                   ModelBug::kReadLocksIgnored};

// Snapshot isolation with pessimistic locks, and three clients whose steps interleave at random.
class ModelDatabase {
 public:
  ModelDatabase(uint64_t seed, ModelBug bug) : random_(seed), bug_(bug) {}

  // That many transactions, and then one that reads every key.
  std::vector<ListTxn> Run(size_t txns) {
    for (size_t begun = 0; history_.size() < txns;) {
      Client& client = clients_[random_.Uniform(clients_.size())];
      if (client.active) {
        Step(&client);
      } else if (begun < txns) {
        Begin(&client, ++begun);
      }
    }
    ListTxn last = {.id = txns + 1, .call = ++now_, .done = ++now_};
    for (size_t key = 0; key < kModelKeys; ++key) {
      last.ops.push_back(ListTxnOp::Read(key, state_[key]));
    }
    history_.push_back(last);
    return history_;
  }

 private:
  struct Client {
    bool active = false;
    ListTxn txn;
    ModelState snapshot;
    ModelState buffer;  // Of a locked key: its list, with this transaction's appends.
    std::array<bool, kModelKeys> locked = {};
    std::array<bool, kModelKeys> written = {};
  };

  void Begin(Client* client, uint64_t id) {
    *client = {.active = true, .snapshot = bug_ == ModelBug::kStaleSnapshot ? previous_ : state_};
    client->txn = {.id = id, .call = ++now_, .pessimistic = random_.OneIn(2)};
  }

  void Step(Client* client) {
    const size_t key = random_.Uniform(kModelKeys);
    const uint64_t choice = random_.Uniform(8);
    if (choice < 2) return End(client, MayCommit(*client) && !random_.OneIn(10));
    if (choice < 4) {
      const ModelState& seen = bug_ == ModelBug::kReadCommitted ? state_ : client->snapshot;
      return client->txn.ops.push_back(
          ListTxnOp::Read(key, client->written[key] ? client->buffer[key] : seen[key]));
    }
    if (!Lock(client, key)) return;
    client->txn.ops.push_back(ListTxnOp::LockingRead(key, client->buffer[key]));
    if (choice < 6) return;
    // An optimistic append needs no lock of its own.
    if (!client->txn.pessimistic) client->txn.ops.back().kind = ListTxnOp::kRead;
    client->txn.ops.push_back(ListTxnOp::Append(key, ++last_element_));
    client->buffer[key].push_back(last_element_);
    client->written[key] = true;
  }

  bool Protects(const Client& client, size_t key) const {
    return bug_ == ModelBug::kReadLocksIgnored ? client.written[key] : client.locked[key];
  }

  bool LockedByOther(const Client& client, size_t key) const {
    return std::any_of(clients_.begin(), clients_.end(), [&](const Client& other) {
      return &other != &client && other.active && other.txn.pessimistic && other.locked[key] &&
             Protects(other, key);
    });
  }

  bool Lock(Client* client, size_t key) {
    if (client->locked[key]) return true;
    if (client->txn.pessimistic && LockedByOther(*client, key)) return false;
    const bool latest = client->txn.pessimistic && bug_ != ModelBug::kLockReadsSnapshot;
    client->buffer[key] = latest ? state_[key] : client->snapshot[key];
    return client->locked[key] = true;
  }

  bool MayCommit(const Client& client) const {
    if (client.txn.pessimistic || bug_ == ModelBug::kNoConflictCheck) return true;
    for (size_t key = 0; key < kModelKeys; ++key) {
      if (!Protects(client, key)) continue;
      if (LockedByOther(client, key) || state_[key] != client.snapshot[key]) return false;
    }
    return true;
  }

  void End(Client* client, bool commits) {
    if (commits) previous_ = state_;
    for (size_t key = 0; commits && key < kModelKeys; ++key) {
      if (bug_ == ModelBug::kTornCommit && random_.OneIn(4)) continue;
      if (client->written[key]) state_[key] = client->buffer[key];
    }
    if (bug_ == ModelBug::kFailureCommits && random_.OneIn(4)) commits = false;
    client->txn.outcome = commits ? ListTxn::kCommitted : ListTxn::kFailed;
    if (random_.OneIn(6)) client->txn.outcome = ListTxn::kUnknown;
    // The reply takes a while, and others may begin in the meantime.
    client->txn.done = ++now_ + static_cast<Stamp>(random_.Uniform(2));
    history_.push_back(client->txn);
    client->active = false;
  }

  Random random_;
  const ModelBug bug_;
  ModelState state_;
  ModelState previous_;  // Before the last commit.
  std::array<Client, 3> clients_;
  std::vector<ListTxn> history_;
  Stamp now_ = 0;
  uint64_t last_element_ = 0;
};

// The definition in list_append.h, taken literally: tries every order of snapshots and commits.
class ExhaustiveSearch {
 public:
  explicit ExhaustiveSearch(std::vector<ListTxn> history)
      : history_(std::move(history)), phases_(history_.size()), snapshots_(history_.size()) {}

  bool IsValid(const ModelState& state = {}) {
    if (std::all_of(phases_.begin(), phases_.end(), [](Phase p) { return p == kEnded; })) {
      return true;
    }
    for (size_t i = 0; i < history_.size(); ++i) {
      const Phase before = phases_[i];
      const ListTxn::Outcome outcome = history_[i].outcome;
      bool valid = false;
      if (before == kWaiting && MayBegin(i)) {
        phases_[i] = kRunning;
        snapshots_[i] = state;
        valid = IsValid(state);
      } else if (before == kRunning) {
        phases_[i] = kEnded;
        valid = (outcome != ListTxn::kFailed && IsValidAfterEnd(i, true, state)) ||
                (outcome != ListTxn::kCommitted && IsValidAfterEnd(i, false, state));
      }
      phases_[i] = before;
      if (valid) return true;
    }
    return false;
  }

 private:
  enum Phase { kWaiting, kRunning, kEnded };

  static bool IsPrefix(const ModelList& a, const ModelList& b) {
    return a.size() <= b.size() && std::equal(a.begin(), a.end(), b.begin());
  }

  bool MayBegin(size_t txn) const {
    for (size_t i = 0; i < history_.size(); ++i) {
      if (phases_[i] != kEnded && history_[i].outcome != ListTxn::kUnknown &&
          history_[i].done < history_[txn].call) {
        return false;
      }
    }
    return true;
  }

  bool IsValidAfterEnd(size_t txn, bool commits, ModelState state) {
    const bool pessimistic = history_[txn].pessimistic;
    ModelState own;
    for (const ListTxnOp& op : history_[txn].ops) {
      const ModelList& snapshot = snapshots_[txn][op.key];
      const ModelList& latest = state[op.key];
      const bool locks = op.kind != ListTxnOp::kRead || !own[op.key].empty();
      if (commits && locks && !pessimistic && latest != snapshot) return false;
      if (op.kind == ListTxnOp::kAppend) {
        own[op.key].push_back(op.element);
        continue;
      }
      ModelList seen = op.list;
      seen.resize(seen.size() - own[op.key].size());  // The model always shows its own appends.
      if (!pessimistic || !locks) {
        if (seen != snapshot) return false;
      } else if (commits ? seen != latest : !IsPrefix(snapshot, seen) || !IsPrefix(seen, latest)) {
        return false;
      }
    }
    for (size_t key = 0; commits && key < kModelKeys; ++key) {
      state[key].insert(state[key].end(), own[key].begin(), own[key].end());
    }
    return IsValid(state);
  }

  const std::vector<ListTxn> history_;
  std::vector<Phase> phases_;
  std::vector<ModelState> snapshots_;
};

TEST(ListAppendModel, TakesGoodHistories) {
  uint64_t write_skews = 0;
  uint64_t unknown_committed = 0;
  for (uint64_t seed = 1; seed <= 300; ++seed) {
    const ListAppendReport report = CheckListAppend(ModelDatabase(seed, ModelBug::kNone).Run(100));
    ASSERT_TRUE(report.findings.empty()) << "seed " << seed << ": " << report.ToStatus();
    write_skews += report.write_skews;
    unknown_committed += report.unknown_committed;
  }
  EXPECT_GT(write_skews, 0);
  EXPECT_GT(unknown_committed, 0);
}

TEST(ListAppendModel, FindsEveryPlantedBug) {
  for (const ModelBug bug : kModelBugs) {
    for (uint64_t seed = 1; seed <= 3; ++seed) {
      EXPECT_TRUE(IsViolation(CheckListAppend(ModelDatabase(seed, bug).Run(200)).ToStatus()))
          << "bug " << static_cast<int>(bug) << ", seed " << seed;
    }
  }
}

TEST(ListAppendModel, AgreesWithExhaustiveSearch) {
  for (const ModelBug bug : kModelBugs) {
    int invalid = 0;
    for (uint64_t seed = 1; seed <= 1000; ++seed) {
      const std::vector<ListTxn> history = ModelDatabase(seed, bug).Run(4);
      const absl::Status verdict = CheckListAppend(history).ToStatus();
      ASSERT_EQ(verdict.ok(), ExhaustiveSearch(history).IsValid())
          << "bug " << static_cast<int>(bug) << ", seed " << seed << ": " << verdict;
      invalid += !verdict.ok();
    }
    EXPECT_GT(invalid, 10) << "bug " << static_cast<int>(bug);
    EXPECT_LT(invalid, 990) << "bug " << static_cast<int>(bug);
  }
}

}  // namespace
}  // namespace tikv::sim
