// Keys of transactions in both their forms.
#pragma once

#include <string>
#include <string_view>

#include "lib/base/memcomparable.h"
#include "server/codec/timestamp.h"

namespace tikv::server {

// Both forms sort alike.
struct TxnKey {
  explicit TxnKey(std::string_view key) : plain(key), encoded(EncodeMemcomparable(key)) {}

  // Where its record or value of that time stands.
  std::string At(uint64_t ts) const {
    std::string key;
    key.reserve(encoded.size() + kTimestampBytes + 1);  // For End too.
    AppendTimestamp(&key.append(encoded), ts);
    return key;
  }
  // The bound behind all that is kept of it.
  std::string End() const { return At(0) + '\0'; }

  std::string plain;    // As in requests and replies.
  std::string encoded;  // As in the engine and in region boundaries.
};

// [lower, upper), encoded; "" = no bound.
struct KeySpan {
  static KeySpan OfPlain(std::string_view lower, std::string_view upper) {
    return {lower.empty() ? "" : EncodeMemcomparable(lower),
            upper.empty() ? "" : EncodeMemcomparable(upper)};
  }

  std::string lower;
  std::string upper;
};

}  // namespace tikv::server
