#include "pd/tso/oracle.h"

#include <algorithm>
#include <bit>

#include "lib/base/check.h"
#include "lib/base/status.h"

namespace tikv::pd::tso {
namespace {

// Physical time stays this far below the saved bound, and a clock that is ahead by no more than
// this is not followed.
constexpr int64_t kGuardMs = 1;

// Bounds are saved in nanoseconds, as 64 bits: no time may come near their end, in 2262.
constexpr int64_t kMaxPhysicalMs = INT64_MAX / 1'000'000 - 86'400'000;

}  // namespace

int64_t Oracle::Begin(int64_t now_ms, int64_t saved_ms) {
  serving_ = false;
  physical_ms_ = std::max(held_ms_.value_or(now_ms), saved_ms + kGuardMs);
  logical_ = 0;
  bound_ms_ = saved_ms;
  followed_ms_ = physical_ms_;
  owed_ms_ = 0;
  return physical_ms_ + WindowMs();
}

void Oracle::End() { serving_ = false; }

void Oracle::Hold(std::optional<int64_t> held_ms, int64_t now_ms) {
  if (held_ms_ && !held_ms) followed_ms_ = std::max(followed_ms_, now_ms);
  if (held_ms) held_ms = std::min(*held_ms, kMaxPhysicalMs);
  held_ms_ = held_ms;
  // A bound from before is a whole window ahead, and would start the next leader above the
  // standby's position.  Once it is given up here, Tick may save a lower one.
  if (held_ms && bound_ms_ > std::max(*held_ms, physical_ms_) + WindowMs())
    bound_ms_ = physical_ms_ + kGuardMs;
}

// A new leader starts above the bound, so a held time saves one that is barely ahead.
int64_t Oracle::WindowMs() const { return held_ms_ ? 4 * kGuardMs : options_.window_ms; }

void Oracle::OnSaved(int64_t bound_ms) {
  CHECK_GE(bound_ms, bound_ms_) << "the saved bound went back";
  bound_ms_ = bound_ms;
  serving_ = true;
}

bool Oracle::MoveTo(int64_t physical_ms) {
  if (physical_ms <= physical_ms_ || physical_ms + kGuardMs > bound_ms_) {
    return false;
  }
  physical_ms_ = physical_ms;
  logical_ = 0;
  return true;
}

std::optional<int64_t> Oracle::Tick(int64_t now_ms, int64_t elapsed_ms) {
  if (!serving_) return std::nullopt;
  owed_ms_ = held_ms_ ? 0 : owed_ms_ + elapsed_ms;
  const int64_t followed =
      held_ms_ ? std::max(*held_ms_, physical_ms_)
               : std::clamp(now_ms, followed_ms_ + owed_ms_ / 2, followed_ms_ + 2 * owed_ms_);
  int64_t next = followed;
  if (next - physical_ms_ <= kGuardMs) {
    next = logical_ > kMaxLogical / 2 && !held_ms_ ? physical_ms_ + 1 : physical_ms_;
  }
  MoveTo(next);
  if (followed > followed_ms_ && followed <= physical_ms_) {
    followed_ms_ = followed;
    owed_ms_ = 0;
  }
  // Half a window before the bound is early enough for a save to be repeated.
  if (next + WindowMs() / 2 < bound_ms_) return std::nullopt;
  return std::max(next + WindowMs(), bound_ms_);
}

absl::StatusOr<Timestamp> Oracle::Generate(uint32_t count) {
  if (count == 0) return Unknown("tso count should be positive");
  if (!serving_) return Unavailable("not leader: timestamps are not served yet");
  const int64_t taken = GapBefore(count) + count;
  const bool next_ms = logical_ + taken >= kMaxLogical;
  const int64_t ahead_ms = physical_ms_ + (next_ms ? 1 : 0) - followed_ms_;
  const bool too_far = ahead_ms > 0 && ahead_ms > MostAheadMs(count);
  if (count >= kMaxLogical || too_far || (next_ms && !MoveTo(physical_ms_ + 1))) {
    return Unknown(
        "[PD:tso:ErrGenerateTimestamp]generate tso failed, maximum number of {} "
        "timestamps exceeded",
        kMaxLogical);
  }
  logical_ += taken;
  return current();
}

// Gaps may use up the milliseconds between two ticks, but never make a request fail.  A standby has
// few timestamps to give, and no transactions.
int64_t Oracle::GapBefore(uint32_t count) const {
  const int64_t most_ahead_ms = std::min<int64_t>(25, options_.window_ms / kLogicalBits);
  const bool plentiful = !held_ms_ && physical_ms_ - followed_ms_ < most_ahead_ms &&
                         physical_ms_ + most_ahead_ms + kGuardMs < bound_ms_;
  return plentiful && options_.gap + count < kMaxLogical ? options_.gap : 0;
}

// From the whole window for a single timestamp down to an eighteenth for a whole millisecond's.
int64_t Oracle::MostAheadMs(uint32_t count) const {
  const auto bits = static_cast<int>(std::bit_width(count));  // From 1 to kLogicalBits.
  return options_.window_ms * (kLogicalBits + 1 - bits) / kLogicalBits;
}

absl::StatusOr<int64_t> Oracle::PrepareReset(uint64_t ts, int64_t max_gap_ms) const {
  const Timestamp wanted = Timestamp::Decompose(ts);
  if (!serving_) return Unavailable("not leader: timestamps are not served yet");
  if (wanted <= current()) {
    return PermissionDenied(
        "[PD:tso:ErrResetUserTimestamp]reset user timestamp failed, the specified ts is smaller "
        "than now");
  }
  if (wanted.physical > kMaxPhysicalMs || wanted.physical - physical_ms_ >= max_gap_ms) {
    return PermissionDenied(
        "[PD:tso:ErrResetUserTimestamp]reset user timestamp failed, the specified ts is too larger "
        "than now");
  }
  return std::max(wanted.physical + WindowMs(), bound_ms_);
}

void Oracle::Reset(uint64_t ts) {
  const Timestamp wanted = Timestamp::Decompose(ts);
  if (wanted <= current()) return;
  CHECK_LT(wanted.physical, bound_ms_) << "a reset whose bound was not saved";
  physical_ms_ = wanted.physical;
  logical_ = wanted.logical;
  followed_ms_ = physical_ms_;
}

}  // namespace tikv::pd::tso
