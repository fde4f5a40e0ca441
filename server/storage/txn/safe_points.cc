#include "server/storage/txn/safe_points.h"

#include <algorithm>
#include <utility>

#include "lib/base/memcomparable.h"
#include "lib/base/status.h"
#include "protocol/keyspace.h"

namespace tikv::server {
namespace {

constexpr int64_t kFirstKeyspacePrefix = int64_t{protocol::kTxnKeyMode} << 24;

// The id of the keyspace that the first four bytes name.  Keys before all keyspaces give a negative
// number, and keys after them one that is too large.
int64_t KeyspaceNumber(std::string_view key) {
  int64_t prefix = 0;
  for (size_t i = 0; i < protocol::kKeyspacePrefixBytes; ++i) {
    prefix = prefix << 8 | (i < key.size() ? static_cast<uint8_t>(key[i]) : 0);
  }
  return prefix - kFirstKeyspacePrefix;
}

// That of the last key below `upper`.
int64_t LastKeyspaceNumber(std::string_view upper) {
  if (upper.empty()) return UINT32_MAX - kFirstKeyspacePrefix;
  const bool at_start =
      upper <= EncodeMemcomparable(upper.substr(0, protocol::kKeyspacePrefixBytes));
  return KeyspaceNumber(upper) - (at_start ? 1 : 0);
}

}  // namespace

std::optional<uint32_t> SafePoints::OwnerOf(std::string_view key) const {
  const int64_t number = KeyspaceNumber(key);
  if (number < 0 || !by_keyspace.contains(static_cast<uint32_t>(number))) return std::nullopt;
  return static_cast<uint32_t>(number);
}

uint64_t SafePoints::At(std::string_view key) const {
  const std::optional<uint32_t> owner = OwnerOf(key);
  return owner ? by_keyspace.at(*owner) : unified;
}

SafePoints::Bounds SafePoints::In(std::string_view lower, std::string_view upper) const {
  const int64_t first = KeyspaceNumber(lower);
  const int64_t last = std::max(first, LastKeyspaceNumber(upper));
  Bounds bounds;
  const auto include = [&bounds](uint64_t point) {
    bounds = {std::min(bounds.lowest, point), std::max(bounds.highest, point)};
  };
  int64_t owned = 0;
  for (auto it = by_keyspace.lower_bound(static_cast<uint32_t>(std::max<int64_t>(first, 0)));
       it != by_keyspace.end() && it->first <= last; ++it, ++owned) {
    include(it->second);
  }
  if (owned <= last - first) include(unified);
  return bounds;
}

std::shared_ptr<const SafePoints> SafePointGuard::current() const {
  const std::lock_guard lock(mutex_);
  return current_;
}

uint64_t SafePointGuard::SlowAbove(uint64_t ts, std::string_view lower,
                                   std::string_view upper) const {
  const uint64_t point = current()->In(lower, upper).highest;
  return point > ts ? point : 0;
}

void SafePointGuard::Refresh(Callback<absl::Status> done) {
  strand_->Post([this, done = std::move(done)]() mutable {
    if (!has_source()) return std::move(done)(absl::OkStatus());
    if (queued_.size() == kMaxWaiters) {
      return std::move(done)(Unavailable("too many requests wait for PD"));
    }
    queued_.push_back(std::move(done));
    if (asking_.empty()) Ask();
  });
}

void SafePointGuard::OnCollecting(RegionId region) {
  const std::lock_guard lock(mutex_);  // Or a slot could fall back to an earlier number.
  collected_[region.value % kSlots] = ++collections_;
}

void SafePointGuard::Ask() {
  asking_.swap(queued_);
  source_([this, asked = clock_->Now(),
           collections = collections_.load()](absl::StatusOr<SafePoints> points) {
    strand_->Post([this, asked, collections, points = std::move(points)] {
      if (points.ok()) {
        Raise(*points);
        standby_position_ = points->standby_position;
        asked_ = asked;
        known_collections_ = collections;
      }
      for (Callback<absl::Status>& done : std::exchange(asking_, {})) {
        std::move(done)(points.status());
      }
      if (!queued_.empty()) Ask();
    });
  });
}

void SafePoints::RaiseTo(const SafePoints& other) {
  unified = std::max(unified, other.unified);
  for (const auto& [id, point] : other.by_keyspace)
    by_keyspace[id] = std::max(by_keyspace[id], point);
}

void SafePointGuard::Raise(const SafePoints& points) {
  const std::shared_ptr<const SafePoints> before = current();
  auto next = std::make_shared<SafePoints>(*before);
  next->RaiseTo(points);
  if (*next == *before) return;
  highest_ = next->In("", "").highest;
  const std::lock_guard lock(mutex_);
  current_ = std::move(next);
}

}  // namespace tikv::server
