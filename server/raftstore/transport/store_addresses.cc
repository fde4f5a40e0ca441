#include "server/raftstore/transport/store_addresses.h"

#include <absl/strings/match.h>

#include "lib/base/status.h"
#include "server/pdclient/pd_client.h"

namespace tikv::server {
namespace {

absl::StatusOr<std::string> AddressOf(const absl::StatusOr<metapb::Store>& store) {
  if (!store.ok()) return store.status();
  if (store->state() == metapb::StoreState::Tombstone) {
    return NotFound("store {} is a tombstone", store->id());
  }
  const std::string& address =
      store->peer_address().empty() ? store->address() : store->peer_address();
  if (address.empty()) return NotFound("store {} has no address", store->id());
  return address;
}

}  // namespace

void StoreAddresses::Find(StoreId store, Callback<absl::StatusOr<std::string>> done) {
  // An election may be waiting for this stream, while PD went down with the leader.
  constexpr Duration kPatience = std::chrono::milliseconds(100);
  auto waiter = std::make_shared<decltype(done)>(std::move(done));
  strand_->PostAfter(kPatience, [this, store, waiter] {
    if (*waiter && Known(store)) std::exchange(*waiter, nullptr)(last_[store]);
  });
  pd_->GetStore(store, [this, store, waiter](absl::StatusOr<metapb::Store> found) {
    if (found.ok()) NoteZone(*found);
    strand_->Post([this, store, waiter, address = AddressOf(found)]() mutable {
      if (address.ok()) {
        last_[store] = *address;
      } else if (absl::IsNotFound(address.status())) {
        last_.erase(store);
      } else if (Known(store)) {
        address = last_[store];
      }
      if (*waiter) std::exchange(*waiter, nullptr)(std::move(address));
    });
  });
}

bool StoreAddresses::InSameZone(StoreId a, StoreId b, MonotonicTime now) {
  const std::string zone = ZoneOf(a, now);
  return zone == ZoneOf(b, now) && !zone.empty();
}

std::string StoreAddresses::ZoneOf(StoreId store, MonotonicTime now) {
  constexpr Duration kRefresh = std::chrono::seconds(10);
  MutexLock lock(&mutex_);
  Zone& zone = zones_[store];
  if (now >= zone.next_refresh) {
    zone.next_refresh = now + kRefresh;
    strand_->Post([this, store] { Find(store, [](const absl::StatusOr<std::string>&) {}); });
  }
  return zone.name;
}

void StoreAddresses::NoteZone(const metapb::Store& store) {
  MutexLock lock(&mutex_);
  std::string& name = zones_[StoreId(store.id())].name;
  name.clear();
  for (const metapb::StoreLabel& label : store.labels()) {
    if (absl::EqualsIgnoreCase(label.key(), "zone")) name = label.value();
  }
}

}  // namespace tikv::server
