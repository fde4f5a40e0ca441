#include "server/storage/txn/format_gate.h"

#include <charconv>
#include <string_view>
#include <utility>

#include "lib/base/status.h"

namespace tikv::server {
namespace {

constexpr std::string_view kFormatPrefix = "format-";

int FormatVersionOf(const metapb::Store& store) {
  const std::string& text = store.git_hash();
  int version = 1;
  if (text.starts_with(kFormatPrefix)) {
    std::from_chars(text.data() + kFormatPrefix.size(), text.data() + text.size(), version);
  }
  return version;
}

absl::Status CheckFormatVersions(const absl::StatusOr<StoreList>& stores) {
  if (!stores.ok()) {
    return Unavailable("cannot get the stores' format versions from PD: {}",
                       Message(stores.status()));
  }
  const metapb::Store* older = FindOlderStore(*stores, kNewLocksFormat);
  if (older == nullptr) return absl::OkStatus();
  return FailedPrecondition(
      "pipelined transactions and shared locks need format version {} on every store, but store "
      "{} at {} has version {}: upgrade or remove it",
      kNewLocksFormat, older->id(), older->address(), FormatVersionOf(*older));
}

}  // namespace

const metapb::Store* FindOlderStore(const StoreList& stores, int version) {
  for (const metapb::Store& store : stores) {
    if (store.state() != metapb::Tombstone && FormatVersionOf(store) < version) return &store;
  }
  return nullptr;
}

void AnnounceFormatVersion(metapb::Store* store) {
  store->set_git_hash(fmt::format("{}{}", kFormatPrefix, kFormatVersion));
}

void FormatGate::Check(Callback<absl::Status> done) {
  strand_->Post([this, done = std::move(done)]() mutable {
    if (waiters_.size() == kMaxWaiters) {
      return std::move(done)(Unavailable("too many requests wait for PD"));
    }
    waiters_.push_back(std::move(done));
    if (waiters_.size() > 1) return;
    source_([this, asked = clock_->Now()](absl::StatusOr<StoreList> stores) {
      strand_->Post([this, asked, stores = std::move(stores)] { OnStores(asked, stores); });
    });
  });
}

void FormatGate::OnStores(MonotonicTime asked, const absl::StatusOr<StoreList>& stores) {
  const absl::Status status = CheckFormatVersions(stores);
  open_until_nanos_ = status.ok() ? (asked + kTrustFor).nanos : INT64_MIN;
  for (Callback<absl::Status>& done : std::exchange(waiters_, {})) std::move(done)(status);
}

}  // namespace tikv::server
