// What a transaction has written and locked, until it commits.
#pragma once

#include <absl/status/status.h>

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "client/driver/key_codec.h"
#include "client/txn_client.h"
#include "proto/kvrpcpb.pb.h"

namespace tikv::client {

// A pessimistic lock that a store has granted.
struct HeldLock {
  bool key_exists = false;
  uint64_t forced_ts = 0;  // The lock's exact for_update_ts, if it was taken by fair locking.
};

// One key of a prewrite or flush.
struct Mutation {
  kvrpcpb::Op op = kvrpcpb::Lock;
  std::string key;  // A wire key.
  std::string value;
  std::optional<HeldLock> lock;
};

// Holds the user's keys in order.  Pure and not thread-safe.
class WriteBuffer {
 public:
  enum class Write : uint8_t { kNone, kPut, kDelete };  // kNone: the key is only locked.
  struct Entry {
    Write write = Write::kNone;
    bool must_be_new = false;  // The first write was an Insert.
    std::string value;
    std::optional<HeldLock> lock;
  };
  // What an entry counts as, beside its key and value.
  static constexpr size_t kEntryBytes = 128;

  explicit WriteBuffer(uint64_t max_bytes) : max_bytes_(max_bytes) {}

  // These fail without effect: kTooLarge, InvalidArgument for an empty key, and kKeyExists from
  // Insert if the buffer knows that the key has a value.
  absl::Status Put(std::string_view key, std::string_view value);
  absl::Status Insert(std::string_view key, std::string_view value);
  absl::Status Delete(std::string_view key);

  // kTooLarge unless Lock has room for all these keys.
  absl::Status CheckRoomFor(const std::vector<std::string>& keys) const;
  // Makes the key part of the commit.  `lock`: nullopt in an optimistic transaction.
  void Lock(std::string_view key, std::optional<HeldLock> lock);

  // Null if the key is neither written nor locked.
  const Entry* Find(std::string_view key) const;
  // Merges the writes in `range` with `stored`, the pairs that a snapshot has there, and appends
  // the result to `out` until that has `limit` pairs.  All in the range's direction.
  void Overlay(const ScanOptions& range, std::vector<KeyValue> stored, size_t limit,
               std::vector<KeyValue>* out) const;

  // A store checks an Insert only if it arrives as one, for a key without a pessimistic lock.
  // Returns kKeyExists if a lock has shown that an inserted key exists, or else the keys that were
  // inserted and deleted again, which the caller must find absent.
  absl::StatusOr<std::vector<std::string>> InsertsToCheck() const;
  // Empties the buffer.  The result is sorted by key.
  std::vector<Mutation> TakeMutations(const KeyCodec& codec);

  uint64_t bytes() const { return bytes_; }
  bool empty() const { return entries_.empty(); }

 private:
  absl::StatusOr<Entry*> Set(std::string_view key, Write write, std::string_view value);
  absl::Status CheckTotal(uint64_t bytes) const;

  const uint64_t max_bytes_;
  std::map<std::string, Entry, std::less<>> entries_;
  uint64_t bytes_ = 0;
  bool has_inserts_ = false;
};

}  // namespace tikv::client
