// How a user's keys look in requests and in PD's region boundaries.
#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "protocol/keyspace.h"

namespace tikv::client {

// A wire key is the user's key, in API V2 behind a prefix: 'r' (raw) or 'x' (transactional) and
// three bytes of keyspace id.  PD knows wire keys in memcomparable form, except raw ones of API V1.
class KeyCodec {
 public:
  // nullopt: API V1, which has no keyspaces.  REQUIRES: the id fits in three bytes.
  static KeyCodec ForTransactions(std::optional<uint32_t> keyspace);

  // What a request carries for the user's key.
  std::string Key(std::string_view user) const;
  // The end of a range: "" means the end of the keyspace.
  std::string RangeEnd(std::string_view user) const;
  // The user's key of one that came in a reply.
  std::string User(std::string_view wire) const;
  // The same, reusing its memory.
  std::string TakeUser(std::string* wire) const {
    return std::move(wire->erase(0, prefix_.size()));
  }

  // What PD knows a wire key as.
  std::string ToPd(std::string_view wire) const;
  // The wire key of a region's boundary; InvalidArgument when it is malformed.  For transactions
  // under API V1, a raw boundary gives the first key after it, so a region can come out empty.
  absl::StatusOr<std::string> FromPd(std::string_view boundary) const;

  // 0 in API V1.
  uint32_t keyspace() const { return keyspace_; }

 protected:
  enum class Mode : char { kRaw = protocol::kRawKeyMode, kTransactional = protocol::kTxnKeyMode };
  KeyCodec(Mode mode, std::optional<uint32_t> keyspace);

 private:
  uint32_t keyspace_;
  std::string prefix_, prefix_end_;  // Empty in API V1.
  bool encoded_;                     // Region boundaries are memcomparable.
};

}  // namespace tikv::client
