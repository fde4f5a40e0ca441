#include "server/admission/load_shedder.h"

#include <algorithm>

namespace tikv::server {

bool LoadShedder::Admit(Duration waited, MonotonicTime now) {
  waited_.fetch_add(waited.count(), std::memory_order_relaxed);
  messages_.fetch_add(1, std::memory_order_relaxed);
  int64_t end = interval_end_.load(std::memory_order_relaxed);
  if (now.nanos >= end && interval_end_.compare_exchange_strong(end, (now + kInterval).nanos)) {
    EndInterval(now - MonotonicTime{end}, now);
  }
  if (waited <= kFresh || !shedding_.load(std::memory_order_relaxed)) return true;
  return stale_.fetch_add(1, std::memory_order_relaxed) % kStalePerAdmitted ==
         kStalePerAdmitted - 1;
}

void LoadShedder::EndInterval(Duration quiet, MonotonicTime now) {
  const int64_t messages = std::max<int64_t>(messages_.exchange(0), 1);
  const bool late = Duration(waited_.exchange(0) / messages) > kLate && quiet <= kInterval;
  const bool was_late = late_.exchange(late);  // A pause of the process makes only one late.
  messages_to_review_ += messages;
  if (late && was_late) {
    SetShedding(true, now);
  } else if (quiet > kReview / 2) {
    SetShedding(false, now);
  } else if (now.nanos >= next_review_) {
    // A few are stale without overload, whenever the process is paused.
    SetShedding(stale_ - stale_reviewed_ > 4 + messages_to_review_ / 8, now);
  }
}

void LoadShedder::SetShedding(bool shedding, MonotonicTime now) {
  shedding_ = shedding;
  next_review_ = (now + kReview).nanos;
  stale_reviewed_ = stale_.load();
  messages_to_review_ = 0;
}

}  // namespace tikv::server
