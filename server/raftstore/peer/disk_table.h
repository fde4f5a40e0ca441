// What stores tell each other of themselves in every message: how full their disk is, and whether
// they are good for a leader.
#pragma once

#include <absl/container/flat_hash_map.h>

#include <cstdint>
#include <string>
#include <string_view>

namespace tikv::server {

// As stores tell each other (disk_usage.DiskUsage) and as clients say what they may still write
// (kvrpcpb.DiskFullOpt): a command of level n is served up to usage n.
enum class DiskUsage : uint8_t {
  kNormal = 0,
  kAlmostFull = 1,   // Below the reserve: only what makes room is written.
  kAlreadyFull = 2,  // Below half of it.
};

// How little a store is good for a leader: 0 for most; for one that has just started again, half
// seconds until all clients that knew it have connected again; kLeaving for one about to stop,
// which the placement driver may not know yet.  Travels as the first byte of a RaftMessage's
// extra_ctx.
using Reluctance = uint8_t;
inline constexpr Reluctance kSlow = 254;  // See StoreHealth.
inline constexpr Reluctance kLeaving = 255;

inline std::string MarkOf(Reluctance r) {
  return r == 0 ? "" : std::string(1, static_cast<char>(r));
}
inline Reluctance ReluctanceOf(std::string_view mark) {
  return mark.empty() ? 0 : static_cast<Reluctance>(mark[0]);
}

// One per shard.  Not thread-safe.
class DiskTable {
 public:
  Reluctance own_reluctance() const { return own_reluctance_; }
  void SetOwnReluctance(Reluctance r) { own_reluctance_ = r; }
  void HeardReluctance(uint64_t store, Reluctance r) { Keep(&reluctances_, store, r); }
  Reluctance ReluctanceOf(uint64_t store) const { return Of(reluctances_, store); }

  DiskUsage own() const { return own_; }
  // Whether this store, however full, can still log deletes and compact them.
  bool has_room_to_reclaim() const { return room_to_reclaim_; }
  void SetOwn(DiskUsage usage, bool room_to_reclaim = false) {
    own_ = usage;
    room_to_reclaim_ = room_to_reclaim;
  }
  void Heard(uint64_t store, DiskUsage usage) { Keep(&others_, store, usage); }
  DiskUsage Of(uint64_t store) const { return Of(others_, store); }
  bool all_normal() const { return own_ == DiskUsage::kNormal && others_.empty(); }

 private:
  // Only what is not usual (0).
  template <typename T>
  using ByStore = absl::flat_hash_map<uint64_t, T>;

  template <typename T>
  static void Keep(ByStore<T>* all, uint64_t store, T value) {
    if (value != T()) {
      (*all)[store] = value;
    } else if (!all->empty()) {
      all->erase(store);
    }
  }
  template <typename T>
  static T Of(const ByStore<T>& all, uint64_t store) {
    const auto it = all.find(store);
    return it == all.end() ? T() : it->second;
  }

  Reluctance own_reluctance_ = 0;
  ByStore<Reluctance> reluctances_;
  DiskUsage own_ = DiskUsage::kNormal;
  bool room_to_reclaim_ = false;
  ByStore<DiskUsage> others_;
};

}  // namespace tikv::server
