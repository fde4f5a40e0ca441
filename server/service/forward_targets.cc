#include "server/service/forward_targets.h"

#include <utility>

#include "lib/base/status.h"

namespace tikv::server {
namespace {

// Ages of the list at which PD is asked again.
constexpr std::chrono::seconds kRelistForUnknown{1};
constexpr std::chrono::seconds kRelistInBackground{10};
constexpr std::chrono::seconds kRelistAndWait{60};

}  // namespace

void ForwardTargets::Check(const std::string& address, Callback<absl::Status> done) {
  std::unique_lock lock(mutex_);
  const Duration age = listed_at_ ? clock_->Now() - *listed_at_ : Duration::max();
  const bool wait = age >= (addresses_.contains(address) ? kRelistAndWait : kRelistForUnknown);
  const bool ask = (wait || age >= kRelistInBackground) && !std::exchange(listing_, true);
  if (wait) {
    waiters_.emplace_back(address, std::move(done));
    lock.unlock();
  } else {
    lock.unlock();
    std::move(done)(LookUp(address));
  }
  if (ask) list_([this](const Stores& stores) { OnListed(stores); });
}

void ForwardTargets::OnListed(const Stores& stores) {
  std::unique_lock lock(mutex_);
  listing_ = false;
  listed_at_ = clock_->Now();
  list_status_ = stores.status();
  if (stores.ok()) {
    addresses_.clear();
    for (const metapb::Store& store : *stores) {
      if (store.state() != metapb::Tombstone) addresses_.insert(store.address());
    }
  }
  auto waiters = std::exchange(waiters_, {});
  lock.unlock();
  for (auto& [address, done] : waiters) std::move(done)(LookUp(address));
}

absl::Status ForwardTargets::LookUp(const std::string& address) {
  std::lock_guard lock(mutex_);
  if (addresses_.contains(address)) return absl::OkStatus();
  if (!list_status_.ok())
    return Unavailable("cannot get the list of stores from PD: {}", Message(list_status_));
  return Unavailable("{} is not the address of a store of this cluster", address.substr(0, 128));
}

}  // namespace tikv::server
