// The values that pass through MetaStore: keys with revisions, transactions, events.  Plain data,
// no protobuf, so that all of pd/ may include it.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace tikv::pd::meta {

// A key as it was after the change with `mod_revision`.
struct KeyValue {
  std::string key;
  std::string value;
  int64_t create_revision = 0;  // Of the first put since the key was last absent.
  int64_t mod_revision = 0;
  int64_t version = 0;  // Puts since the key was last absent; 0 in a delete event.
  int64_t lease = 0;    // 0: none.
};

// [key, end).  An empty `end` means the single key; "\0" means everything from `key` on.
struct KeySelector {
  std::string key;
  std::string end;

  static KeySelector Single(std::string key) { return {std::move(key), {}}; }
  static KeySelector Prefix(std::string prefix);

  bool contains(std::string_view k) const;
};

// Which of the keys in a range are wanted, and as of when.
struct RangeOptions {
  int64_t revision = 0;  // 0: now.
  int64_t limit = 0;     // 0: no limit.
  std::string tenant;    // Whose turn a large read takes; "" unless a tenant asks.
};

// The keys found.
struct RangeResult {
  int64_t revision = 0;  // Of the store when the read was done.
  int64_t count = 0;     // Keys in the range, whatever the limit.
  bool more = false;
  std::vector<KeyValue> kvs;  // In key order.
};

// A condition on the present state of one key: that its target equals the number or the value.
struct Compare {
  enum class Target { kVersion, kModRevision, kValue };
  std::string key;
  Target target = Target::kVersion;
  int64_t number = 0;  // For the first two targets.
  std::string value;   // For kValue.

  static Compare Missing(std::string key) { return {std::move(key)}; }
  static Compare ValueIs(std::string key, std::string value) {
    return {std::move(key), Target::kValue, 0, std::move(value)};
  }
  static Compare ModRevisionIs(std::string key, int64_t revision) {
    return {std::move(key), Target::kModRevision, revision, {}};
  }
};

// One change of a transaction: a put, or a delete of a range.
struct Op {
  enum class Kind { kPut, kDelete };
  Kind kind = Kind::kPut;
  KeySelector range;  // kPut: the single key.
  std::string value;  // kPut.
  int64_t lease = 0;  // kPut; 0: none.

  static Op Put(std::string key, std::string value, int64_t lease = 0) {
    return {Kind::kPut, KeySelector::Single(std::move(key)), std::move(value), lease};
  }
  static Op Delete(std::string key) {
    return {Kind::kDelete, KeySelector::Single(std::move(key)), {}, 0};
  }
  static Op DeleteRange(KeySelector range) { return {Kind::kDelete, std::move(range), {}, 0}; }
};

// All of `then` when every condition holds, under one new revision, else nothing.  A key
// may be changed once only, and at most 128 operations are accepted, or 16,384 with a leader_term.
//
// Without a leader_term, one that deletes very many keys is refused.  But a lone range deletion
// without conditions is then done in several revisions, and an error may leave it half done.
struct Txn {
  std::vector<Compare> when;
  std::vector<Op> then;
  // Not 0: refused ("not leader") unless this member still leads in this term.  A change accepted
  // so takes effect before the next leader is told of its leadership, or never.
  uint64_t leader_term = 0;
  std::string tenant;  // Whose turn it takes; "" unless a tenant asks.
};

// What a transaction did.
struct TxnResult {
  bool succeeded = false;  // The conditions held.
  int64_t revision = 0;    // Of the store after it.
  int64_t deleted = 0;     // Keys deleted.
};

// One change of one key, as watchers see it.
struct Event {
  bool is_delete = false;
  KeyValue kv;  // For a delete: key and mod_revision only.
  bool has_prev = false;
  KeyValue prev;  // The key before the change, when asked for and not compacted.
};

}  // namespace tikv::pd::meta
