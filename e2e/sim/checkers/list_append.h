// Checks transactions that read lists and append to them for strong snapshot isolation, in the
// manner of Elle (Kingsbury and Alvaro, VLDB 2020).  It uses no timestamps of the database: a list
// shows the order of its own versions, and the dependencies between transactions follow from that.
//
// The model.  A transaction has two moments, its snapshot and, later, its commit.
//  - A plain read sees every commit before the snapshot, and no other.
//  - No one else commits a key between the snapshot and the commit of an optimistic transaction
//    that appends to it or reads it with a lock (first committer wins).
//  - A pessimistic transaction locks a key to append to it or for a locking read.  It then sees the
//    latest commit, which may be newer than its snapshot, and no one else commits the key before
//    it does.  Its plain reads still see the snapshot.
//  - Once a transaction has appended to a key, both kinds of read return the list that it wrote.
//  - A transaction that finished before another was called commits before the other's snapshot.
// A history is valid if all these moments can be put in one order.  Write skew is valid.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "e2e/sim/checkers/history.h"

namespace tikv::sim {

// One step of a transaction.  Lists start empty; an absent key is an empty list.
struct ListTxnOp {
  enum Kind : uint8_t { kRead, kLockingRead, kAppend };

  static ListTxnOp Read(uint64_t key, std::vector<uint64_t> list) {
    return {kRead, key, 0, std::move(list)};
  }
  static ListTxnOp LockingRead(uint64_t key, std::vector<uint64_t> list) {
    return {kLockingRead, key, 0, std::move(list)};
  }
  static ListTxnOp Append(uint64_t key, uint64_t element) { return {kAppend, key, element, {}}; }

  Kind kind = kRead;
  uint64_t key = 0;
  uint64_t element = 0;        // kAppend: never appended to this key again, not even by a retry.
  std::vector<uint64_t> list;  // Reads: the result, including the transaction's own appends.
};

// One attempt at a transaction; a retry is another ListTxn.
//
// A client appends by reading the list and writing it back longer.  Record both steps: the read
// lets the checker name a lost update.  In a pessimistic transaction it must be a locking read.
// Leave out reads that returned an error.  End a history with a read of every key, because an
// append that was lost shows only when somebody misses it.
struct ListTxn {
  enum Outcome : uint8_t {
    kCommitted,  // Also a read-only transaction that ended well, having kept its locks until then.
    kFailed,     // Certainly without effect.  Its plain reads must still be a snapshot.
    kUnknown,    // Counts as committed, in full, if anybody sees one of its appends.
  };

  uint64_t id = 0;      // Only names it in explanations.  The start timestamp is a good choice.
  Stamp call = 0;       // Before it asked for its start timestamp.
  Stamp done = kNever;  // After it learned its outcome.  Ignored if that is kUnknown.
  Outcome outcome = kCommitted;
  bool pessimistic = false;
  bool real_time = true;  // False: `call` and `done` imply nothing, as for a read of the past.
  std::vector<ListTxnOp> ops;
};

// The names that start with G are those of Adya's thesis (MIT, 1999), as Elle extends them.
enum class Anomaly : uint8_t {
  kIncompatibleOrder,  // Of two reads of a key, neither is a prefix of the other.
  kDuplicate,          // A list holds an element twice.
  kGarbage,            // A list holds an element that nobody appended to it.
  kInternal,           // A transaction's read contradicts its own reads or appends.
  kLostUpdate,         // Two committed transactions appended to the same version of a list.
  kG0,                 // A cycle of write dependencies.
  kG1a,                // A read of a failed transaction's append.
  kG1b,                // A read of only some of a transaction's appends to a key.
  kG1c,                // A cycle of write and read dependencies.
  kGSingle,            // A cycle with one anti-dependency: read skew, a stale read, a torn commit.
  kGNonadjacent,       // A cycle with several, no two of them adjacent: a long fork, for example.
  kG2Item,             // A cycle with adjacent ones that locks should have prevented.
};

// "G-single", "lost update" and so on.
std::string_view AnomalyName(Anomaly anomaly);

struct ListAppendReport {
  struct Finding {
    Anomaly anomaly = Anomaly::kGarbage;
    std::string explanation;  // One line that names the transactions, keys and elements.
  };

  // OK, or DataLoss with the findings.
  absl::Status ToStatus() const;

  // Empty if the history is valid.  At most three of each kind, and at most one cycle.
  std::vector<Finding> findings;

  uint64_t committed = 0;
  uint64_t failed = 0;
  uint64_t unknown = 0;
  uint64_t unknown_committed = 0;  // Those of `unknown` whose appends were seen.
  uint64_t dependencies = 0;       // Between transactions, not counting real time.
  uint64_t write_skews = 0;  // Pairs of committed transactions that each missed the other's append.
};

// Takes a history one transaction at a time, in any order.  It keeps one list for each key and
// about a hundred bytes for each operation, however long the lists that were read.  Time is linear
// in the input, apart from sorting.  Deterministic; not thread-safe.
class ListAppendChecker {
 public:
  ListAppendChecker();
  ~ListAppendChecker();

  void Add(const ListTxn& txn);

  // REQUIRES: every transaction whose appends may have been read was added, if only as kUnknown.
  // Call it once.
  ListAppendReport Finish();

 private:
  struct State;
  std::unique_ptr<State> state_;
};

// The same for a history that is in memory.
ListAppendReport CheckListAppend(const std::vector<ListTxn>& history);

}  // namespace tikv::sim
