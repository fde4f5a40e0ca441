// StorageError: why storage did not carry a request out.
#pragma once

#include <absl/status/status.h>

#include <string>
#include <string_view>

#include "server/port/region_error.h"

namespace tikv::server {

// Empty means success.  Either a region error (the client retries elsewhere), or a final one with
// a text; `name` is the original's name of the case, which clients see where a reply has no text
// field of its own.
class StorageError {
 public:
  StorageError() = default;
  StorageError(RegionError region) : region_(std::move(region)) {}  // NOLINT: plain conversion.

  static StorageError InvalidCf(std::string_view cf);
  static StorageError TtlNotEnabled();
  static StorageError TtlTooLong(uint64_t seconds);
  static StorageError TtlCountMismatch();
  static StorageError KeyTooLarge(size_t size, size_t limit);
  static StorageError InvalidKeyRanges();
  static StorageError TooManyRanges(size_t count, size_t limit);
  static StorageError TooManyKeys(size_t count, size_t limit);
  // A timestamp that PD, whose newest is `now`, has not given out.
  static StorageError FutureTimestamp(uint64_t ts, uint64_t now);
  static StorageError UnknownChecksum(int algorithm);
  // A swap that expects a value and none.
  static StorageError ContradictorySwap();
  // Another leader decides whether the swap will happen.  Final, since a client that sent it again
  // would be told that the value is not the expected one when it is its own.
  static StorageError OutcomeUnknown();
  // The request's API version is not that of the store's data.
  static StorageError ApiVersionNotMatched(std::string_view command, std::string_view storage,
                                           std::string_view request);
  // A key that does not belong to the API it was sent through.
  static StorageError InvalidKeyMode(std::string_view command, std::string_view storage,
                                     std::string_view key);
  // A write of the kind of keys that storage.key-kinds excludes.
  static StorageError KeyKindRefused(bool raw);
  // A raw write to the key under which a transaction stores a long value.
  static StorageError KeyOfTxnValue();
  static StorageError ResultTooLarge(size_t limit);
  // Never leaves storage: the answer is not in memory, so the read moves to the pool.
  static StorageError CacheMiss();
  // The engine failed, or a stored value is damaged.
  static StorageError Engine(const absl::Status& status);

  explicit operator bool() const { return is_region() || !text_.empty(); }
  bool is_cache_miss() const { return cache_miss_; }
  // Whether a well-formed read could not be completed: ResultTooLarge or Engine.
  bool is_failed_read() const { return name_ == "ResultTooLarge" || name_ == "Engine"; }
  bool is_region() const { return static_cast<bool>(region_); }
  RegionError& region() { return region_; }
  const std::string& text() const { return text_; }
  const std::string& name() const { return name_; }
  // Both, for KeyError.abort.
  std::string AbortText() const { return name_ + ": " + text_; }

 private:
  StorageError(std::string name, std::string text)
      : name_(std::move(name)), text_(std::move(text)) {}

  RegionError region_;
  std::string name_;
  std::string text_;
  bool cache_miss_ = false;
};

}  // namespace tikv::server
