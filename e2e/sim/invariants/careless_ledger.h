// What the careless client (../world/careless.h) has left in the stores.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "e2e/sim/invariants/violation.h"
#include "lib/engine/write_batch.h"
#include "server/codec/records.h"

namespace tikv::sim {

// Its keys contain this.
inline constexpr std::string_view kCarelessMark = "!careless/";
inline bool IsCareless(std::string_view key) { return key.find(kCarelessMark) != key.npos; }

// That client's transactions may be torn, so only I24 holds for them: no commit lands at or below a
// timestamp that was closed without its lock.  Keys are plain.  Not thread-safe.
class CarelessLedger {
 public:
  // A replicated lock.
  struct Lock {
    server::LockRecord record;
    uint64_t closed_ts = 0;  // When it was prewritten.
  };

  explicit CarelessLedger(Violate violate) : violate_(std::move(violate)) {}

  // One operation of an entry.  `ts` is that of the stored key, and `value` is missing in a delete.
  // `closed_ts` is up to where some replica would now serve a stale read of the key.
  void Apply(engine::Cf cf, const std::string& key, uint64_t ts,
             std::optional<std::string_view> value, uint64_t closed_ts);

  const std::map<std::string, Lock>& locks() const { return locks_; }

 private:
  const Violate violate_;
  std::map<std::string, Lock> locks_;
};

}  // namespace tikv::sim
