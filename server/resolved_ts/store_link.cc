#include "server/resolved_ts/store_link.h"

#include <algorithm>
#include <initializer_list>

#include "lib/base/bytes.h"
#include "lib/base/check.h"
#include "lib/base/probe.h"

namespace tikv::server {
namespace {

constexpr uint64_t kLinkVersion = 1;

void PutNumbers(std::string* out, std::initializer_list<uint64_t> numbers) {
  for (const uint64_t number : numbers) PutVarint(out, number);
}

bool TakeNumbers(std::string_view* in, std::initializer_list<uint64_t*> numbers) {
  for (uint64_t* number : numbers) {
    const std::optional<uint64_t> taken = GetVarint(in);
    if (!taken.has_value()) return false;
    *number = *taken;
  }
  return true;
}

}  // namespace

void StoreLink::Receive(std::string_view message, size_t room,
                        absl::FunctionRef<void(RegionId)> changed) {
  uint64_t version = 0, wants = 0, session = 0, sequence = 0, begins = 0, ts = 0;
  if (!TakeNumbers(&message, {&version, &wants}) || version != kLinkVersion || wants == 0) return;
  silent_rounds_ = 0;
  begins_ |= std::exchange(session_, wants) != wants;
  if (!TakeNumbers(&message, {&session, &sequence, &begins, &ts}) || session != wanted_ ||
      wanted_ == 0) {
    return;
  }
  const bool in_order = begins != 0 ? expected_ == 0 : expected_ != 0 && sequence == expected_;
  if (in_order && begins != 0) {
    room += claims_.size();
    for (const auto& [region, claim] : std::exchange(claims_, {})) changed(RegionId(region));
  }
  if (!in_order || !ReceiveClaims(message, room, changed)) {
    PROBE("resolved ts: a store misses a message, and asks for all claims again");
    wanted_ = expected_ = 0;
    return;
  }
  expected_ = sequence + 1;
  if (ts != 0) ts_ = ts;
}

// Those before an error may stay: a newer claim holds for an older timestamp too.
bool StoreLink::ReceiveClaims(std::string_view bytes, size_t room,
                              absl::FunctionRef<void(RegionId)> changed) {
  const size_t most = claims_.size() + room;
  while (!bytes.empty()) {
    uint64_t region = 0;
    Claim claim;
    if (!TakeNumbers(&bytes, {&region, &claim.peer, &claim.term, &claim.conf_ver, &claim.index})) {
      return false;
    }
    if (claim.peer == 0) {
      claims_.erase(region);
    } else if (claims_.size() < most || claims_.contains(region)) {
      claims_[region] = claim;
    } else {
      return false;
    }
    changed(RegionId(region));
  }
  return true;
}

Claim StoreLink::ClaimOf(RegionId region) const {
  const auto it = claims_.find(region.value);
  return it == claims_.end() ? Claim() : it->second;
}

void StoreLink::Queue(RegionId region, const Claim& claim) {
  if (session_ != 0) queued_.emplace_back(region, claim);
}

std::vector<std::string> StoreLink::Flush(uint64_t ts, uint64_t unique) {
  CHECK(unique != 0 && (session_ != 0 || (queued_.empty() && !begins_)));
  if (wanted_ == 0) wanted_ = unique;
  if (begins_) sequence_ = unique;
  const std::vector<std::pair<RegionId, Claim>> claims = std::exchange(queued_, {});
  std::vector<std::string> messages;
  size_t next = 0;
  do {
    std::string& out = messages.emplace_back();
    PutNumbers(&out, {kLinkVersion, wanted_});
    if (session_ == 0) return messages;
    const size_t end = std::min(claims.size(), next + kClaimsPerMessage);
    PutNumbers(&out, {session_, sequence_++, std::exchange(begins_, false) ? 1U : 0U,
                      end == claims.size() ? ts : 0});
    for (; next < end; ++next) {
      const auto& [region, claim] = claims[next];
      PutNumbers(&out, {region.value, claim.peer, claim.term, claim.conf_ver, claim.index});
    }
  } while (next < claims.size());
  if (++silent_rounds_ >= kSilentRounds) session_ = 0;
  return messages;
}

}  // namespace tikv::server
