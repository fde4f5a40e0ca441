// Keeps a follower's region cache close to the leader's regions.
#pragma once

#include <absl/container/btree_map.h>
#include <absl/status/statusor.h>

#include <chrono>
#include <functional>
#include <string>

#include "lib/base/callback.h"
#include "pd/cluster/region_cache.h"
#include "pd/port/host.h"

namespace tikv::metrics {
class Gauge;
}

namespace tikv::pd {

// A new leader loads saved regions much faster than stores can report them.  So while this member
// follows, it makes a pass over the leader's regions now and then:
//
//   1. reads a fingerprint of each saved region;
//   2. scans the leader's regions, a page at a time, and saves those that differ;
//   3. removes the saved regions that it has not met, unless the leader's had holes.
//
// What has changed since the last pass, a new leader's first heartbeats correct.  A cluster of at
// most one page is left to them entirely.
//
// Runs on the host's executor, which is stopped before the mirror is destroyed.
class RegionMirror {
 public:
  static constexpr int kPage = 256;  // The leader's event loop answers one within a millisecond.
  static constexpr std::chrono::minutes kInterval{10};

  using Reply = absl::StatusOr<pdpb::ScanRegionsResponse>;
  // Sends the request to the leader, and calls back on the executor.
  using AskLeader = std::function<void(const pdpb::ScanRegionsRequest&, Callback<Reply>)>;

  // `host` and `cache` must outlive the mirror.
  RegionMirror(const Host* host, RegionCache* cache, AskLeader ask);

  void Start();

 private:
  struct Pass {
    absl::btree_map<uint64_t, size_t> unmet;  // Fingerprints of saved regions, by id.
    std::string next_key;
    size_t regions = 0;
    bool holes = false;
  };

  bool Leads() const;
  void RestartAfter(std::chrono::seconds delay);
  void ReadSaved(const std::string& from);
  void RequestPage();
  void OnPage(Reply reply);
  void SaveIfChanged(pdpb::Region* scanned);
  void Finish();

  const Host* const host_;
  RegionCache* const cache_;
  const AskLeader ask_;
  metrics::Gauge* mirrored_ = nullptr;  // Null without a registry.
  Pass pass_;
};

}  // namespace tikv::pd
