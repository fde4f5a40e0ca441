#include "server/tenants/throttle.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "lib/base/check.h"

namespace tikv::server {

void Throttle::SetRate(double rate) {
  const MutexLock lock(&mutex_);
  if (rate == bucket_.per_second()) return;
  now_ = shared_.clock->Now();
  if (!limited_) {
    bucket_ = {rate, rate * kBurstSeconds};
    expected_.fill(rate * kBurstSeconds /
                   16);  // So many may run at once until their cost is known.
  }
  bucket_.Take(0, now_);
  bucket_.SetRate(rate, rate * kBurstSeconds);
  bucket_.LimitDebt(kMaxDebt);
  limited_ = rate > 0;
}

bool Throttle::TryPay(Charge* charge, MonotonicTime now) {
  const MutexLock lock(&mutex_);
  now_ = std::max(now_, now);
  return waiters_.empty() && Pay(charge);
}

bool Throttle::Pay(Charge* charge) {
  if (!limited_) return true;
  if (bucket_.Level(now_) < 0) return false;
  const double before = bucket_.Level(now_);
  Spend(charge->known + expected_[charge->kind]);
  charge->prepaid = before - bucket_.Level(now_);  // What was forgiven must not be refunded.
  return true;
}

void Throttle::Spend(double units) {
  bucket_.Take(units, now_);
  bucket_.LimitDebt(kMaxDebt);
}

bool Throttle::TrySplit(size_t keys) {
  const MonotonicTime now = shared_.clock->Now();
  const MutexLock lock(&mutex_);
  if (splits_.Level(now) < 0) return false;
  splits_.Take(static_cast<double>(keys), now);
  return true;
}

void Throttle::Wait(Charge* charge, size_t request_bytes, Callback<bool> done) {
  const size_t bytes = request_bytes + 1024;
  {
    const MutexLock lock(&mutex_);
    if ((waiters_.empty() || waiting_bytes_ + bytes <= kMaxTenantBytes) &&
        shared_.waiting_bytes + bytes <= kMaxStoreBytes) {
      waiters_.push_back({charge, bytes, now_ + kMaxWait, std::move(done)});
      waiting_bytes_ += bytes;
      shared_.waiting_bytes += bytes;
      activity_.set_delayed(activity_.delayed() + 1);
      return Arm();
    }
    activity_.set_refused_for_rate(activity_.refused_for_rate() + 1);
  }
  std::move(done)(false);
}

Callback<bool> Throttle::PopWaiter() {
  Waiter waiter = std::move(waiters_.front());
  waiters_.pop_front();
  CHECK_GE(waiting_bytes_, waiter.bytes);
  waiting_bytes_ -= waiter.bytes;
  shared_.waiting_bytes -= waiter.bytes;
  return std::move(waiter.done);
}

// The upper bound is how late a refund, a new rate or a deadline is noticed.
void Throttle::Arm() {
  using std::chrono::milliseconds;
  if (waiters_.empty() || std::exchange(armed_, true)) return;
  const Duration debt = limited_ ? bucket_.Debt(now_) : Duration(0);
  shared_.strand->PostAfter(std::clamp<Duration>(debt, milliseconds(1), milliseconds(50)),
                            [self = shared_from_this()] { self->OnTimer(); });
}

void Throttle::OnTimer() {
  std::vector<std::pair<Callback<bool>, bool>> due;
  {
    const MutexLock lock(&mutex_);
    now_ = shared_.clock->Now();
    while (!waiters_.empty()) {
      const bool starts = Pay(waiters_.front().charge);
      if (!starts && now_ < waiters_.front().deadline) break;
      if (!starts) activity_.set_refused_for_rate(activity_.refused_for_rate() + 1);
      due.emplace_back(PopWaiter(), starts);
    }
    armed_ = false;
    Arm();
  }
  for (auto& [done, starts] : due) std::move(done)(starts);
}

void Throttle::RefuseWaiting() {
  const MutexLock lock(&mutex_);
  while (!waiters_.empty()) {
    shared_.strand->Post([done = PopWaiter()]() mutable { std::move(done)(false); });
  }
}

void Throttle::Finish(const Charge& charge, double units) {
  const MutexLock lock(&mutex_);
  activity_.set_requests(activity_.requests() + 1);
  activity_.set_units(activity_.units() + units);
  if (!limited_) return;
  Spend(units - charge.prepaid);
  double& expected = expected_[charge.kind];
  expected += (units - charge.known - expected) / 8;
}

void Throttle::CountRefusalForRights() {
  const MutexLock lock(&mutex_);
  activity_.set_refused_for_rights(activity_.refused_for_rights() + 1);
}

void Throttle::CountRefusalForQuota() {
  const MutexLock lock(&mutex_);
  activity_.set_refused_for_quota(activity_.refused_for_quota() + 1);
}

void Throttle::CountDeletions(uint64_t keys) {
  const MutexLock lock(&mutex_);
  activity_.set_deleted_keys(activity_.deleted_keys() + keys);
}

std::optional<replicapb::TenantActivity> Throttle::TakeActivity() {
  const MutexLock lock(&mutex_);
  if (limited_) {
    const Duration debt = bucket_.Debt(shared_.clock->Now());
    activity_.set_debt_ms(static_cast<uint32_t>(debt / std::chrono::milliseconds(1)));
  }
  if (activity_.delayed() == 0) activity_.set_delayed(waiters_.size());
  if (activity_.ByteSizeLong() == 0) return std::nullopt;
  return std::exchange(activity_, {});
}

}  // namespace tikv::server
