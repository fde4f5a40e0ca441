#include "server/storage/scheduler/storage_error.h"

#include <fmt/core.h>

#include "lib/base/bytes.h"
#include "lib/base/status.h"
#include "lib/engine/table_damage.h"
#include "proto/errorpb.pb.h"

namespace tikv::server {

StorageError StorageError::InvalidCf(std::string_view cf) {
  return {"InvalidCf", fmt::format("invalid cf name: {}", cf)};
}

StorageError StorageError::TtlNotEnabled() {
  return {"TtlNotEnabled", "ttl is not enabled on this store, but the request needs it"};
}

StorageError StorageError::TtlTooLong(uint64_t seconds) {
  return {"TtlTooLong", fmt::format("a ttl of {} s is too large", seconds)};
}

StorageError StorageError::TtlCountMismatch() {
  return {"TtlLenNotEqualsToPairs", "the length of ttls must be 0, 1 or the number of pairs"};
}

StorageError StorageError::KeyTooLarge(size_t size, size_t limit) {
  return {"KeyTooLarge", fmt::format("max key size exceeded, size: {}, limit: {}", size, limit)};
}

StorageError StorageError::InvalidKeyRanges() {
  return {"InvalidKeyRanges",
          "Invalid KeyRanges: each must be in the order of the scan, and none may be read twice"};
}

StorageError StorageError::TooManyRanges(size_t count, size_t limit) {
  return {"TooManyRanges", fmt::format("{} ranges in one request, limit: {}", count, limit)};
}

StorageError StorageError::TooManyKeys(size_t count, size_t limit) {
  return {"TooManyKeys", fmt::format("{} keys in one request, limit: {}", count, limit)};
}

StorageError StorageError::FutureTimestamp(uint64_t ts, uint64_t now) {
  return {"InvalidMaxTsUpdate",
          fmt::format("timestamp {} is ahead of PD's current timestamp {}", ts, now)};
}

StorageError StorageError::UnknownChecksum(int algorithm) {
  return {"UnknownChecksum", fmt::format("unknown checksum algorithm {}", algorithm)};
}

StorageError StorageError::ContradictorySwap() {
  return {"ContradictorySwap",
          "compare-and-swap cannot expect both a missing key and a previous value"};
}

StorageError StorageError::OutcomeUnknown() {
  return {"OutcomeUnknown", "outcome unknown: the region's leader changed during the swap"};
}

StorageError StorageError::ApiVersionNotMatched(std::string_view command, std::string_view storage,
                                                std::string_view request) {
  return {"ApiVersionNotMatched",
          fmt::format("Api version in request does not match with TiKV storage, cmd: {}, "
                      "storage: {}, request: {}",
                      command, storage, request)};
}

StorageError StorageError::InvalidKeyMode(std::string_view command, std::string_view storage,
                                          std::string_view key) {
  return {"InvalidKeyMode",
          fmt::format("Key mode mismatched with the request mode, cmd: {}, storage: {}, key: {}",
                      command, storage, Hex(key))};
}

StorageError StorageError::KeyKindRefused(bool raw) {
  return {"KeyKindRefused",
          fmt::format(R"(this cluster takes no {} keys: its stores have storage.key-kinds = "{}")",
                      raw ? "raw" : "transactional", raw ? "txn" : "raw")};
}

StorageError StorageError::KeyOfTxnValue() {
  return {"KeyOfTxnValue",
          "a key holds a record or value of a transaction, so a raw write may not change it"};
}

StorageError StorageError::ResultTooLarge(size_t limit) {
  return {"ResultTooLarge",
          fmt::format("the result exceeds {} bytes; ask for fewer pairs at once", limit)};
}

StorageError StorageError::CacheMiss() {
  StorageError error("CacheMiss", "the data is not in memory");
  error.cache_miss_ = true;
  return error;
}

StorageError StorageError::Engine(const absl::Status& status) {
  if (engine::ShouldRetryElsewhere(status)) {
    // On NotLeader without a hint, clients back off and look for the leader, which is about to
    // move.
    auto error = std::make_unique<errorpb::Error>();
    error->set_message(fmt::format("this replica is damaged: {}", Message(status)));
    error->mutable_not_leader();
    return RegionError(std::move(error));
  }
  return {"Engine", fmt::format("storage engine: {}", Message(status))};
}

}  // namespace tikv::server
