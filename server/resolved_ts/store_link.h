// StoreLink: what two stores tell each other about the regions that they share.
//
// A message is a sequence of varints:
//   1 (the version), the session that the sender wants to receive, and, once it has a session to
//   send: that session, a sequence number, 1 if the session begins here, a timestamp or 0, and for
//   each claim its region, peer, term, conf_ver and index.
#pragma once

#include <absl/container/flat_hash_map.h>
#include <absl/functional/function_ref.h>

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "lib/base/strong_id.h"

namespace tikv::server {

// What a store says about its replica of a region.  It holds for a moment after PD issued the
// store's latest timestamp, so it is sent only when it changes.
struct Claim {
  uint64_t peer = 0;  // 0: it has none.
  uint64_t term = 0;
  // 0 unless it leads.  Entries after `index` commit nothing at or below the timestamp, except to
  // replace locks that the entries up to `index` have left.
  uint64_t conf_ver = 0;
  uint64_t index = 0;

  bool operator==(const Claim&) const = default;
};

// Messages may be lost, repeated and reordered.  A receiver that misses one keeps what it has, and
// asks for a new session, which begins with all claims.  Pure; not thread-safe.
class StoreLink {
 public:
  static constexpr size_t kClaimsPerMessage = 16'384;
  // After so many rounds without a message, no more claims are sent.
  static constexpr int kSilentRounds = 64;

  // ---- receiving ----
  // Calls `changed` for each region whose claim may have changed.  A message that is malformed, or
  // would add more than `room` claims, counts as lost.
  void Receive(std::string_view message, size_t room, absl::FunctionRef<void(RegionId)> changed);
  Claim ClaimOf(RegionId region) const;
  uint64_t ts() const { return ts_; }
  size_t size() const { return claims_.size(); }

  // ---- sending ----
  // Whether this round must Queue all claims, not only those that have changed.
  bool begins_session() const { return begins_; }
  void Queue(RegionId region, const Claim& claim);
  // The messages of this round.  `unique` is a number that no other round of any process has, nor
  // one just below.
  std::vector<std::string> Flush(uint64_t ts, uint64_t unique);

 private:
  bool ReceiveClaims(std::string_view bytes, size_t room,
                     absl::FunctionRef<void(RegionId)> changed);

  uint64_t wanted_ = 0;    // The session to receive; 0: a new one is due.
  uint64_t expected_ = 0;  // Its next sequence number; 0: it has not begun.
  uint64_t ts_ = 0;
  absl::flat_hash_map<uint64_t, Claim> claims_;  // By region.

  uint64_t session_ = 0;  // The session to send; 0: none.
  uint64_t sequence_ = 0;
  bool begins_ = false;
  int silent_rounds_ = 0;
  std::vector<std::pair<RegionId, Claim>> queued_;
};

}  // namespace tikv::server
