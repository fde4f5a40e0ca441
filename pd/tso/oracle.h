// The rules by which timestamps rise: a pure object, no clock, no thread, no disk.
//
// What may be handed out is bounded by a saved (durable, replicated) bound: physical times stay
// below it.  A new leader starts above the bound that it finds, and so above everything that was
// ever handed out.
//
// A millisecond holds 262,143 timestamps.  When they are used up the time moves on at once, ahead
// of the clock, but by no more than a window; then only as many are handed out as time passes for.
// The more a request takes, the earlier it is refused, so that the others can go on.
//
// While timestamps are plentiful, answers have gaps between them.  A client that counts on from a
// timestamp, or makes one from its clock, then does not get the start of another's transaction.
#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <cstdint>
#include <optional>

#include "pd/tso/timestamp.h"

namespace tikv::pd::tso {

// How far ahead a bound is saved, and how densely timestamps are handed out.
struct OracleOptions {
  int64_t window_ms = 3'000;  // How far ahead a bound is saved.
  int64_t gap = 0;            // So many timestamps are left out before each answer.
};

// Not thread-safe.  Times are Unix milliseconds; the wall clock may jump either way.
class Oracle {
 public:
  explicit Oracle(OracleOptions options) : options_(options) {}

  // Leadership begins: `saved_ms` is the bound found in the store (0: none).  Returns the bound to
  // save; nothing is handed out until OnSaved.
  int64_t Begin(int64_t now_ms, int64_t saved_ms);
  // Leadership ended, or the object is not in use: nothing is handed out any more.
  void End();

  // Of a standby: time follows `held_ms` in place of the clock, and passes it only as timestamps
  // are used up, and by a few milliseconds for each new leader.  nullopt: it returns to the clock
  // at once.  Takes effect at the next Begin or Tick.
  void Hold(std::optional<int64_t> held_ms, int64_t now_ms);

  // `bound_ms` is durable.  REQUIRES: it is not below bound_ms().
  void OnSaved(int64_t bound_ms);

  // `elapsed_ms` have passed since the last call, by a clock that does not jump, and the wall clock
  // shows `now_ms`.  Follows the wall clock, but at between half and twice the pace of time: one
  // that was set wrong for a moment does not take timestamps away for good, and one that was set
  // back does not make them stand still.  Returns a bound that should be saved; the time moves only
  // as far as the present bound allows.
  std::optional<int64_t> Tick(int64_t now_ms, int64_t elapsed_ms);

  // The last of `count` timestamps.  Unknown when `count` is 0 or does not fit, when the bound has
  // been reached (a save is overdue), or when too many have been taken.
  absl::StatusOr<Timestamp> Generate(uint32_t count);

  // To move ahead to `ts`: the bound to save first, then Reset.  PermissionDenied as in Tso::Reset.
  absl::StatusOr<int64_t> PrepareReset(uint64_t ts, int64_t max_gap_ms) const;
  // REQUIRES: the bound from PrepareReset is saved.  Ignored when time has meanwhile passed `ts`.
  void Reset(uint64_t ts);

  bool serving() const { return serving_; }
  Timestamp current() const { return {physical_ms_, logical_}; }
  int64_t bound_ms() const { return bound_ms_; }

 private:
  int64_t WindowMs() const;
  bool MoveTo(int64_t physical_ms);
  int64_t MostAheadMs(uint32_t count) const;
  int64_t GapBefore(uint32_t count) const;

  const OracleOptions options_;
  bool serving_ = false;
  std::optional<int64_t> held_ms_;
  int64_t physical_ms_ = 0;
  int64_t logical_ = 0;  // The last one handed out within physical_ms_.
  int64_t bound_ms_ = 0;
  int64_t followed_ms_ = 0;  // Where physical_ms_ would be had it only followed the clock.
  int64_t owed_ms_ = 0;      // Has elapsed since followed_ms_ last moved.
};

}  // namespace tikv::pd::tso
