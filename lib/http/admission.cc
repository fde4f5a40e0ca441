#include "lib/http/admission.h"

#include "lib/base/check.h"

namespace tikv::http {

void AdmissionQueue::Add(std::string_view route, Time now, Callback<bool> decided) {
  ++count_by_route_[route];
  waiting_.push_back({route, now, std::move(decided)});
}

void AdmissionQueue::AdmitOne(Time now) {
  for (bool admitted = false; !admitted;) {
    CHECK(!waiting_.empty());
    Waiting next = std::move(waiting_.front());
    waiting_.pop_front();
    const size_t behind = --count_by_route_[next.route];
    admitted = behind < kMany || now - next.since <= kLate;
    std::move(next.decided)(admitted);
  }
}

}  // namespace tikv::http
