// RegionTraffic: the load of each region between two store heartbeats.
#pragma once

#include <cstddef>
#include <map>
#include <span>

#include "lib/env/clock.h"
#include "proto/pdpb.pb.h"
#include "server/load/load_sample.h"

namespace tikv::server {

// Adds samples up by region. Pure; not thread-safe.
class RegionTraffic {
 public:
  static constexpr size_t kMaxListed = 256;      // Regions in one heartbeat.
  static constexpr size_t kMaxCounted = 16'384;  // Regions with a sum of their own.

  // Takes the samples of a round that lasted `elapsed`.
  void Add(std::span<const LoadSample> samples, Duration elapsed);

  // Lists the busiest regions in `peer_stats`, and the sum of all others under region id 0. The
  // next round starts the sums again; a report before then repeats the rates. Amounts are scaled to
  // the interval of `stats`, which is in whole seconds, so that PD computes the true rates. Does
  // nothing if that interval is empty or no round was ever added. PD tells only reads from writes,
  // so they are counted as Get and Put.
  void Report(pdpb::StoreStats* stats);

 private:
  struct Amount {
    double requests = 0, keys = 0, bytes = 0;
  };
  struct Sums {
    Amount read, written;
    void Add(const Sums& other);
  };

  static double LargestShare(const Sums& part, const Sums& total);
  static void Fill(RegionId region, const Sums& sums, double scale, pdpb::PeerStat* stat);

  std::map<RegionId, Sums> regions_;
  Sums others_;
  Duration elapsed_{0};
  bool reported_ = false;
};

}  // namespace tikv::server
