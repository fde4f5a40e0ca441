// TxnId: the identity of a transaction.
#pragma once

#include <compare>
#include <cstdint>
#include <string_view>

namespace tikv::protocol {

// A start timestamp alone is not enough: a client may use one that PD gave to somebody else.
// Requests carry the hash, so the function behind it cannot change.
struct TxnId {
  // `primary` is a key as in requests.
  static TxnId Of(uint64_t start_ts, std::string_view primary);

  uint64_t start_ts = 0;
  uint64_t primary_hash = 0;  // 0 only where the primary key is not known.

  auto operator<=>(const TxnId&) const = default;
};

}  // namespace tikv::protocol
