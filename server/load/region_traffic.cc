#include "server/load/region_traffic.h"

#include <algorithm>
#include <chrono>
#include <cmath>
#include <utility>
#include <vector>

#include "lib/base/check.h"

namespace tikv::server {

void RegionTraffic::Sums::Add(const Sums& other) {
  for (Amount Sums::*side : {&Sums::read, &Sums::written}) {
    (this->*side).requests += (other.*side).requests;
    (this->*side).keys += (other.*side).keys;
    (this->*side).bytes += (other.*side).bytes;
  }
}

void RegionTraffic::Add(std::span<const LoadSample> samples, Duration elapsed) {
  CHECK_GE(elapsed.count(), 0);
  if (reported_) *this = RegionTraffic();
  elapsed_ += elapsed;
  for (const LoadSample& sample : samples) {
    const bool own =
        sample.region && (regions_.size() < kMaxCounted || regions_.contains(sample.region));
    Sums& sums = own ? regions_[sample.region] : others_;
    Amount& amount = sample.write ? sums.written : sums.read;
    amount.requests += sample.weight;
    amount.keys += static_cast<double>(sample.keys) * sample.weight;
    amount.bytes += static_cast<double>(sample.bytes) * sample.weight;
  }
}

void RegionTraffic::Report(pdpb::StoreStats* stats) {
  const uint64_t begin = stats->interval().start_timestamp();
  const uint64_t end = stats->interval().end_timestamp();
  if (end <= begin || elapsed_ == Duration(0)) return;
  const double scale =
      static_cast<double>(end - begin) / std::chrono::duration<double>(elapsed_).count();

  Sums total = others_;
  for (const auto& [id, sums] : regions_) total.Add(sums);
  std::vector<std::pair<double, RegionId>> ranked;
  ranked.reserve(regions_.size());
  for (const auto& [id, sums] : regions_) ranked.emplace_back(-LargestShare(sums, total), id);
  std::sort(ranked.begin(), ranked.end());
  Sums unlisted = others_;
  for (size_t i = 0; i < ranked.size(); ++i) {
    const RegionId id = ranked[i].second;
    if (i < kMaxListed) {
      Fill(id, regions_.at(id), scale, stats->add_peer_stats());
    } else {
      unlisted.Add(regions_.at(id));
    }
  }
  // Even if it is zero: an empty list would mean that this store does not measure.
  Fill(RegionId(), unlisted, scale, stats->add_peer_stats());
  reported_ = true;
}

// A region matters if it stands out by any one measure.
double RegionTraffic::LargestShare(const Sums& part, const Sums& total) {
  double largest = 0;
  for (Amount Sums::*side : {&Sums::read, &Sums::written}) {
    for (double Amount::*unit : {&Amount::requests, &Amount::keys, &Amount::bytes}) {
      largest = std::max(largest, (part.*side).*unit / std::max((total.*side).*unit, 1.0));
    }
  }
  return largest;
}

void RegionTraffic::Fill(RegionId region, const Sums& sums, double scale, pdpb::PeerStat* stat) {
  CHECK_GT(scale, 0);
  const auto scaled = [scale](double amount) {
    return static_cast<uint64_t>(std::min(std::round(amount * scale), 1e18));
  };
  stat->set_region_id(region.value);
  stat->set_read_keys(scaled(sums.read.keys));
  stat->set_read_bytes(scaled(sums.read.bytes));
  stat->set_written_keys(scaled(sums.written.keys));
  stat->set_written_bytes(scaled(sums.written.bytes));
  stat->mutable_query_stats()->set_get(scaled(sums.read.requests));
  stat->mutable_query_stats()->set_put(scaled(sums.written.requests));
}

}  // namespace tikv::server
