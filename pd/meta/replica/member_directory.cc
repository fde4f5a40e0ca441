#include "pd/meta/replica/member_directory.h"

namespace tikv::pd::meta {

void MemberDirectory::Publish(const StateMachine& machine) {
  const MutexLock lock(&mu_);
  members_ = machine.members();
  removed_ = machine.removed();
  alarms_ = machine.alarms();
}

void MemberDirectory::OnHeard(uint64_t member) {
  const MutexLock lock(&mu_);
  if (members_.empty() || members_.contains(member)) heard_[member] = clock_->Now();
}

std::map<uint64_t, etcdserverpb::Member> MemberDirectory::Members() const {
  const MutexLock lock(&mu_);
  return members_;
}

std::set<uint64_t> MemberDirectory::Alarms() const {
  const MutexLock lock(&mu_);
  return alarms_;
}

bool MemberDirectory::WasRemoved(uint64_t member) const {
  const MutexLock lock(&mu_);
  return removed_.contains(member);
}

bool MemberDirectory::IsAlive(uint64_t member) const {
  constexpr Duration kAliveTimeout = std::chrono::seconds(3);
  if (member == self_) return true;
  const MutexLock lock(&mu_);
  const auto it = heard_.find(member);
  return it != heard_.end() && clock_->Now() - it->second < kAliveTimeout;
}

}  // namespace tikv::pd::meta
