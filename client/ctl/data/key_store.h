// KeyStore: raw or transactional keys, as the commands `raw` and `txn` need them.
#pragma once

#include <absl/functional/function_ref.h>

#include <memory>
#include <span>

#include "client/ctl/command_line.h"

namespace tikv::client {

// Not thread-safe.  A transactional one reads a single snapshot, and each write is a transaction.
class KeyStore {
 public:
  using Page = std::vector<KeyValue>;

  virtual ~KeyStore() = default;

  virtual absl::StatusOr<std::optional<std::string>> Get(const std::string& key) = 0;
  virtual absl::Status Put(std::span<const KeyValue> pairs) = 0;
  virtual absl::Status Delete(const std::vector<std::string>& keys) = 0;
  virtual absl::StatusOr<SwapResult> Swap(const KeyValue& pair,
                                          const std::optional<std::string>& expected) = 0;
  // Whether a write that has failed like this may have changed something.
  virtual bool MayHaveWritten(const absl::Status& failure) const = 0;
  // Whether keys like this one can have a TTL.
  virtual bool CanExpire(const std::string& key) = 0;

  // Visits the first `limit` pairs in pages, none of them empty.  Returns whether more follow.
  absl::StatusOr<bool> Scan(ScanOptions range, uint64_t limit,
                            absl::FunctionRef<absl::Status(const Page&)> visit);

 private:
  virtual absl::StatusOr<Page> ReadPage(const ScanOptions& range, uint32_t limit) = 0;
};

absl::StatusOr<std::unique_ptr<KeyStore>> OpenRawKeys(const Common& common,
                                                      const std::string& keyspace,
                                                      const RawOptions& options);

// When a snapshot is taken: at a timestamp, or else so long before now.
struct ReadTime {
  // A timestamp, a time with its zone, or an age.
  static absl::StatusOr<ReadTime> Parse(const std::string& text);

  uint64_t timestamp = 0;
  std::chrono::milliseconds age{0};
};
absl::StatusOr<std::unique_ptr<KeyStore>> OpenTxnKeys(const Common& common,
                                                      const std::string& keyspace, ReadTime at);

}  // namespace tikv::client
