// What ListAppendChecker keeps of a history.  list_append.cc collects it and checks each key alone;
// list_append_cycles.cc checks the dependencies between transactions.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "e2e/sim/checkers/list_append.h"

namespace tikv::sim {

// Transactions and keys are referred to by their index here.  A version of a list is its length.
struct ListAppendFacts {
  static constexpr uint32_t kUnread = UINT32_MAX;

  struct Txn {
    uint64_t id = 0;
    Stamp call = 0;
    Stamp done = kNever;
    ListTxn::Outcome outcome = ListTxn::kCommitted;
    bool pessimistic = false;
    bool real_time = true;
    bool committed = false;  // The client was told so, or an append was seen.
  };

  // What a transaction saw of the others' appends.
  struct Read {
    uint32_t txn = 0;
    uint32_t version = 0;
    bool latest = false;  // Read under a pessimistic lock, not from the snapshot.
    bool held = false;    // Locked and not appended to: it is still the latest at the commit.
  };

  struct Append {
    uint64_t element = 0;
    uint32_t txn = 0;
    uint32_t base = kUnread;  // The version that the transaction extended.
    uint32_t index = 0;       // Among the transaction's appends to this key.
    bool last = false;
    bool placed = false;  // It is in Key::order.
  };

  struct Key {
    uint64_t name = 0;
    // The longest list that was read, and then what a committed transaction made of that.
    std::vector<uint64_t> order;
    uint32_t longest_reader = 0;
    std::vector<uint32_t> writers;  // For each element of `order`, its index in `appends`.
    std::vector<Read> reads;
    std::vector<Append> appends;  // Those of one transaction are adjacent and in order.
    bool broken = false;          // Its versions have no order, so it yields no dependencies.
  };

  std::string TxnName(uint32_t txn) const { return "T" + std::to_string(txns[txn].id); }

  std::vector<Txn> txns;
  std::vector<Key> keys;
};

// Adds a cycle to the report if there is one, and counts dependencies and write skews.
// REQUIRES: `committed`, `order`, `writers` and `placed` are final.
void CheckDependencies(const ListAppendFacts& facts, ListAppendReport* report);

}  // namespace tikv::sim
