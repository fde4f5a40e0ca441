// Which requests a server has time for.
#pragma once

#include <chrono>
#include <deque>
#include <string_view>
#include <unordered_map>

#include "lib/base/callback.h"

namespace tikv::http {

// Requests that are read and wait for their handler, in order.  One is refused when it is late and
// many for the same route wait behind it: so a burst is served, and so is a probe amid a flood of
// something else.  Each connection has one here at most.  Not thread-safe.
class AdmissionQueue {
 public:
  using Time = std::chrono::steady_clock::time_point;
  static constexpr std::chrono::milliseconds kLate{250};
  static constexpr size_t kMany = 32;

  // `decided` is told whether the request is to be served.  `route` is one of a fixed set of names,
  // which outlive the queue.
  void Add(std::string_view route, Time now, Callback<bool> decided);
  // Refuses what there is no time for, and admits the next.  REQUIRES: !empty().
  void AdmitOne(Time now);
  bool empty() const { return waiting_.empty(); }

 private:
  struct Waiting {
    std::string_view route;
    Time since;
    Callback<bool> decided;
  };

  std::deque<Waiting> waiting_;
  std::unordered_map<std::string_view, size_t> count_by_route_;
};

}  // namespace tikv::http
