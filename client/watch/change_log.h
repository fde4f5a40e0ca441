// ChangeLog: follows PD's log of imports and range deletions, which the stores' feed leaves out.
#pragma once

#include <optional>
#include <vector>

#include "client/watch/context.h"

namespace tikv::client {

// Decides how far a watch may advance.  A change is recorded before it begins, so a page that was
// read after a resolved timestamp arrived has every change that ends at or below it.  A record's
// end may yet be lowered, so the position does not enter a change until it can pass all of it.
// Pure; not thread-safe.
class ChangeLog {
 public:
  // `first`: the whole log, read after PD has handed out `position`.
  ChangeLog(KeyRange range, uint64_t position, const ChangeLogPage& first);

  uint64_t position() const { return position_; }
  // The next page needs no records from before this revision.
  int64_t min_revision() const { return min_revision_; }
  // The change that held the last Advance back, if any.
  const std::optional<protocol::RangeChange>& blocker() const { return blocker_; }

  // PD drops records below the GC safe point.  True if `page` could lack one for that reason, so
  // that the safe point must not be above position().
  bool NeedsSafePoint(const ChangeLogPage& page, uint64_t resolved_ts) const;
  // Moves the position towards `resolved_ts`.  Returns the changes that it has passed, cut to the
  // range and ordered by end_ts.  FailedPrecondition if the cluster's history was replaced.
  absl::StatusOr<std::vector<protocol::RangeChange>> Advance(const ChangeLogPage& page,
                                                             uint64_t resolved_ts);

 private:
  const KeyRange range_;
  const std::string history_;
  uint64_t position_;
  int64_t revision_ = 0;
  int64_t min_revision_ = 0;
  std::string last_change_;
  std::optional<protocol::RangeChange> blocker_;
};

}  // namespace tikv::client
