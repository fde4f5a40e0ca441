#include "server/raftstore/shard/store_health.h"

#include <algorithm>

#include "lib/base/bytes.h"

namespace tikv::server {
namespace {

// Shorter delays are never slow, in milliseconds.  The engine takes large batches, and a healthy
// link may cross an ocean.
constexpr uint64_t kFloors[] = {100, 500, 300, 1000};
constexpr uint64_t kSlownessFactor = 4;
// For so long a delay is reported, and a report believed.
constexpr std::chrono::seconds kMemory{5};

uint64_t Millis(Duration d) { return static_cast<uint64_t>(d / std::chrono::milliseconds(1)); }
uint64_t Millis(MonotonicTime t) { return Millis(t - MonotonicTime()); }

}  // namespace

std::string_view NameOf(Dependency dependency) {
  constexpr std::string_view kNames[] = {"raft-log", "engine", "network", "pd"};
  return kNames[static_cast<size_t>(dependency)];
}

void StoreHealth::Observe(Dependency dependency, Duration delay) {
  const MutexLock lock(&mutex_);
  sums_[static_cast<size_t>(dependency)] += Millis(delay) + 1;
  ++samples_[static_cast<size_t>(dependency)];
}

// Varints: the sender's clock; the receiver's, as the sender last saw it plus the time since; the
// delays.
std::string StoreHealth::ReportFor(StoreId to, MonotonicTime now) const {
  const MutexLock lock(&mutex_);
  std::string report;
  PutVarint(&report, Millis(now));
  const auto it = others_.find(to);
  PutVarint(&report,
            it == others_.end() ? 0 : it->second.its_time + Millis(now - it->second.heard));
  for (size_t i = 0; i < kDependencies; ++i) {
    uint64_t worst = 0;
    for (const Delays& second : recent_) worst = std::max(worst, second[i]);
    PutVarint(&report, worst);
  }
  return report;
}

void StoreHealth::OnReport(StoreId from, std::string_view report, MonotonicTime now) {
  const std::optional<uint64_t> time = GetVarint(&report), echo = GetVarint(&report);
  if (!time || !echo) return;
  Other other{.heard = now, .its_time = *time};
  if (*echo != 0) other.round_trip = Millis(now) - std::min(*echo, Millis(now)) + 1;
  for (uint64_t& delay : other.delays) delay = GetVarint(&report).value_or(0);
  const MutexLock lock(&mutex_);
  others_[from] = other;
}

StoreHealth::Delays StoreHealth::EndSecond(MonotonicTime now) {
  std::erase_if(others_, [now](const auto& other) { return now - other.second.heard > kMemory; });
  Delays delays{};
  for (size_t i = 0; i < kDependencies; ++i)
    delays[i] = samples_[i] == 0 ? 0 : sums_[i] / samples_[i];
  // An idle engine counts as fast: followers get nothing to apply while their leader's engine
  // stalls.
  uint64_t& engine = delays[static_cast<size_t>(Dependency::kEngine)];
  engine = std::max<uint64_t>(engine, 1);
  // One fast link shows that the slow ones are not this store's fault.
  uint64_t& best = delays[static_cast<size_t>(Dependency::kNetwork)];
  for (const auto& [store, other] : others_) {
    if (other.round_trip != 0 && (best == 0 || other.round_trip < best)) best = other.round_trip;
  }
  sums_ = samples_ = {};
  second_start_ = now;
  recent_.push_back(delays);
  if (std::ssize(recent_) > kMemory.count()) recent_.pop_front();
  return delays;
}

bool StoreHealth::StandsOut(size_t dependency, uint64_t delay) const {
  if (delay <= kFloors[dependency]) return false;
  size_t known = 0, faster = 0;
  for (const auto& [store, other] : others_) {
    if (other.delays[dependency] == 0) continue;
    ++known;
    if (other.delays[dependency] < delay / kSlownessFactor) ++faster;
  }
  return faster > 0 && 2 * faster >= known;
}

void StoreHealth::Tick(MonotonicTime now) {
  const MutexLock lock(&mutex_);
  if (now - second_start_ < std::chrono::seconds(1)) return;
  const Delays delays = EndSecond(now);
  for (size_t i = 0; i < kDependencies; ++i) {
    if (delays[i] == 0) continue;
    strikes_[i] = std::clamp(strikes_[i] + (StandsOut(i, delays[i]) ? 1 : -1), 0, kStrikes);
    if (strikes_[i] < kStrikes) continue;
    if (!slow_) {
      const bool relapse = now - last_slow_ < 2 * kLongestProbation;
      probation_ = std::clamp(probation_ * (relapse ? 2 : 0), kFirstProbation, kLongestProbation);
      slow_ = static_cast<Dependency>(i);
    }
    last_slow_ = now;
  }
  if (slow_ && now - last_slow_ >= probation_) slow_.reset();
}

std::optional<Dependency> StoreHealth::slow() const {
  const MutexLock lock(&mutex_);
  return slow_;
}

}  // namespace tikv::server
