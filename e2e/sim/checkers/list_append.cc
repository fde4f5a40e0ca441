#include "e2e/sim/checkers/list_append.h"

#include <absl/container/flat_hash_map.h>
#include <absl/strings/str_cat.h>
#include <absl/strings/str_join.h>
#include <absl/types/span.h>

#include <algorithm>

#include "e2e/sim/checkers/list_append_facts.h"

namespace tikv::sim {
namespace {

constexpr int kMaxFindingsOfAKind = 3;

using Facts = ListAppendFacts;
using Elements = absl::Span<const uint64_t>;

// What one transaction has done to one key so far.
struct KeyAccess {
  uint32_t key = 0;
  uint32_t snapshot = Facts::kUnread;  // The versions that it has read.
  uint32_t latest = Facts::kUnread;
  bool locked = false;
  std::vector<uint64_t> appended;
};

std::string ShowListEnd(Elements list) {
  const size_t hidden = list.size() - std::min<size_t>(list.size(), 6);
  return absl::StrCat(hidden > 0 ? "[... " : "[", absl::StrJoin(list.subspan(hidden), " "), "]");
}

}  // namespace

struct ListAppendChecker::State : Facts {
  template <typename... Parts>
  void Report(Anomaly anomaly, const Key& key, const Parts&... parts) {
    const auto same = [&](const ListAppendReport::Finding& f) { return f.anomaly == anomaly; };
    if (std::count_if(report.findings.begin(), report.findings.end(), same) < kMaxFindingsOfAKind) {
      report.findings.push_back({anomaly, absl::StrCat("key ", key.name, ": ", parts...)});
    }
  }

  uint32_t KeyIndex(uint64_t name);
  void AddRead(uint32_t txn, const ListTxnOp& read, KeyAccess* access);
  void AddVersion(uint32_t txn, Elements list, Key* key);
  void AddAccess(uint32_t txn, const KeyAccess& access);

  void FindWriters(Key* key);
  void CheckIntermediateReads(const Key& key);
  void PlaceUnreadAppends(Key* key);

  absl::flat_hash_map<uint64_t, uint32_t> key_indexes;
  ListAppendReport report;
};

uint32_t ListAppendChecker::State::KeyIndex(uint64_t name) {
  const auto [at, is_new] = key_indexes.try_emplace(name, keys.size());
  if (is_new) keys.push_back({.name = name});
  return at->second;
}

void ListAppendChecker::State::AddRead(uint32_t txn, const ListTxnOp& read, KeyAccess* access) {
  Key& key = keys[access->key];
  const Elements list = read.list;
  const Elements own = access->appended;
  if (list.size() < own.size() || list.last(own.size()) != own) {
    return Report(Anomaly::kInternal, key, TxnName(txn), " appended ", ShowListEnd(own),
                  " and then read ", ShowListEnd(list));
  }
  const auto version = static_cast<uint32_t>(list.size() - own.size());
  AddVersion(txn, list.first(version), &key);

  const bool locking = read.kind == ListTxnOp::kLockingRead;
  const bool latest = txns[txn].pessimistic && (locking || !own.empty());
  uint32_t& known = latest ? access->latest : access->snapshot;
  // A transaction that did not commit may have lost its lock and taken it again.
  if (known != kUnread && known != version && (!latest || txns[txn].committed)) {
    Report(Anomaly::kInternal, key, TxnName(txn), " saw ", known,
           " elements of other transactions, and later ", version);
  }
  known = version;
  access->locked |= locking;
}

void ListAppendChecker::State::AddVersion(uint32_t txn, Elements list, Key* key) {
  if (key->broken) return;
  std::vector<uint64_t>& order = key->order;
  const auto [in_list, in_order] =
      std::mismatch(list.begin(), list.end(), order.begin(), order.end());
  if (in_list == list.end()) return;
  if (in_order == order.end()) {
    order.insert(order.end(), in_list, list.end());
    key->longest_reader = txn;
    return;
  }
  const size_t length = in_list - list.begin() + 1;
  Report(Anomaly::kIncompatibleOrder, *key, TxnName(txn), " read a list that begins with ",
         ShowListEnd(list.first(length)), ", and ", TxnName(key->longest_reader),
         " one that begins with ", ShowListEnd(Elements(order).first(length)));
  key->broken = true;
}

void ListAppendChecker::State::AddAccess(uint32_t txn, const KeyAccess& access) {
  Key& key = keys[access.key];
  const bool pessimistic = txns[txn].pessimistic;
  const bool held = access.locked && access.appended.empty();
  if (access.snapshot != kUnread) {
    key.reads.push_back({.txn = txn, .version = access.snapshot, .held = held && !pessimistic});
  }
  if (access.latest != kUnread) {
    key.reads.push_back({.txn = txn, .version = access.latest, .latest = true, .held = held});
  }
  for (uint32_t i = 0; i < access.appended.size(); ++i) {
    key.appends.push_back({.element = access.appended[i],
                           .txn = txn,
                           .base = pessimistic ? access.latest : access.snapshot,
                           .index = i,
                           .last = i + 1 == access.appended.size()});
  }
}

// Matches the elements that were read with their appends, which shows who committed.
void ListAppendChecker::State::FindWriters(Key* key) {
  const auto reject = [&](Anomaly anomaly, uint64_t element, const std::string& why) {
    Report(anomaly, *key, TxnName(key->longest_reader), " read ", element, why);
    key->broken = true;
  };
  absl::flat_hash_map<uint64_t, uint32_t> by_element;
  for (uint32_t i = 0; i < key->appends.size(); ++i) {
    const Append& append = key->appends[i];
    if (by_element.try_emplace(append.element, i).second) continue;
    Report(Anomaly::kDuplicate, *key, TxnName(append.txn), " appended ", append.element,
           ", which another append uses too; the workload must not do that");
    key->broken = true;
  }
  for (const uint64_t element : key->order) {
    const auto found = by_element.find(element);
    if (found == by_element.end()) {
      reject(Anomaly::kGarbage, element, ", which nobody appended");
      continue;
    }
    Append& append = key->appends[found->second];
    if (append.placed) {
      reject(Anomaly::kDuplicate, element, " twice in one list");
    } else if (txns[append.txn].outcome == ListTxn::kFailed) {
      reject(Anomaly::kG1a, element, " of " + TxnName(append.txn) + ", which failed");
    } else if (append.index > 0 && !key->appends[found->second - 1].placed) {
      reject(Anomaly::kInternal, element,
             " but not, before it, the previous append of " + TxnName(append.txn));
    }
    txns[append.txn].committed = txns[append.txn].outcome != ListTxn::kFailed;
    append.placed = true;
    key->writers.push_back(found->second);
  }
}

void ListAppendChecker::State::CheckIntermediateReads(const Key& key) {
  for (const Read& read : key.reads) {
    if (read.version == 0) continue;
    const Append& append = key.appends[key.writers[read.version - 1]];
    if (append.last) continue;
    Report(Anomaly::kG1b, key, TxnName(read.txn), " read ", append.element, " of ",
           TxnName(append.txn), " without its next append");
  }
}

// A committed append directly follows the version that its transaction read.
void ListAppendChecker::State::PlaceUnreadAppends(Key* key) {
  for (uint32_t i = 0; i < key->appends.size(); ++i) {
    Append& append = key->appends[i];
    if (!txns[append.txn].committed || append.base == kUnread) continue;
    const size_t position = size_t{append.base} + append.index;
    const bool follows = append.index == 0 || key->writers.back() == i - 1;
    if (position == key->order.size() && follows && !append.placed) {
      key->order.push_back(append.element);
      key->writers.push_back(i);
      append.placed = true;
    } else if (append.index == 0 && position < key->order.size() && key->writers[position] != i) {
      const Append& rival = key->appends[key->writers[position]];
      Report(Anomaly::kLostUpdate, *key, TxnName(append.txn), " appended ", append.element, " to ",
             ShowListEnd(Elements(key->order).first(position)), " and committed, but ",
             rival.element, " of ", TxnName(rival.txn), " follows that list too");
      key->broken = true;
      return;
    }
  }
}

ListAppendChecker::ListAppendChecker() : state_(std::make_unique<State>()) {}
ListAppendChecker::~ListAppendChecker() = default;

void ListAppendChecker::Add(const ListTxn& txn) {
  const auto index = static_cast<uint32_t>(state_->txns.size());
  state_->txns.push_back({.id = txn.id,
                          .call = txn.call,
                          .done = txn.outcome == ListTxn::kUnknown ? kNever : txn.done,
                          .outcome = txn.outcome,
                          .pessimistic = txn.pessimistic,
                          .real_time = txn.real_time,
                          .committed = txn.outcome == ListTxn::kCommitted});
  std::vector<KeyAccess> accesses;
  absl::flat_hash_map<uint64_t, size_t> access_indexes;
  for (const ListTxnOp& op : txn.ops) {
    const auto [at, is_new] = access_indexes.try_emplace(op.key, accesses.size());
    if (is_new) accesses.push_back({.key = state_->KeyIndex(op.key)});
    KeyAccess& access = accesses[at->second];
    if (op.kind == ListTxnOp::kAppend) {
      access.appended.push_back(op.element);
    } else {
      state_->AddRead(index, op, &access);
    }
  }
  for (const KeyAccess& access : accesses) state_->AddAccess(index, access);
}

ListAppendReport ListAppendChecker::Finish() {
  for (Facts::Key& key : state_->keys) state_->FindWriters(&key);
  for (Facts::Key& key : state_->keys) {
    if (key.broken) continue;
    state_->CheckIntermediateReads(key);
    state_->PlaceUnreadAppends(&key);
  }
  ListAppendReport& report = state_->report;
  for (const Facts::Txn& txn : state_->txns) {
    report.committed += txn.outcome == ListTxn::kCommitted;
    report.failed += txn.outcome == ListTxn::kFailed;
    report.unknown += txn.outcome == ListTxn::kUnknown;
    report.unknown_committed += txn.outcome == ListTxn::kUnknown && txn.committed;
  }
  CheckDependencies(*state_, &report);
  return std::move(report);
}

ListAppendReport CheckListAppend(const std::vector<ListTxn>& history) {
  ListAppendChecker checker;
  for (const ListTxn& txn : history) checker.Add(txn);
  return checker.Finish();
}

std::string_view AnomalyName(Anomaly anomaly) {
  switch (anomaly) {
    case Anomaly::kIncompatibleOrder:
      return "incompatible order";
    case Anomaly::kDuplicate:
      return "duplicate";
    case Anomaly::kGarbage:
      return "garbage";
    case Anomaly::kInternal:
      return "internal inconsistency";
    case Anomaly::kLostUpdate:
      return "lost update";
    case Anomaly::kG0:
      return "G0";
    case Anomaly::kG1a:
      return "G1a";
    case Anomaly::kG1b:
      return "G1b";
    case Anomaly::kG1c:
      return "G1c";
    case Anomaly::kGSingle:
      return "G-single";
    case Anomaly::kGNonadjacent:
      return "G-nonadjacent";
    case Anomaly::kG2Item:
      return "G2-item";
  }
  return "unknown anomaly";
}

absl::Status ListAppendReport::ToStatus() const {
  if (findings.empty()) return absl::OkStatus();
  std::string text;
  for (const Finding& finding : findings) {
    if (!text.empty()) text += '\n';
    text.append(AnomalyName(finding.anomaly)).append(": ").append(finding.explanation);
  }
  return absl::DataLossError(text);
}

}  // namespace tikv::sim
