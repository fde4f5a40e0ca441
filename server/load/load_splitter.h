// LoadSplitter: which regions to split because of their load, and at which key.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "lib/env/clock.h"
#include "server/load/load_sample.h"

namespace tikv::server {

// TiKV's [split] section.
struct LoadSplitOptions {
  uint64_t qps_threshold = 3000;       // Reads and writes a second; 0: not a reason to split.
  uint64_t byte_threshold = 30 << 20;  // Likewise in bytes.
  uint64_t detect_times = 10;          // Rounds in a row that a region must be hot.
  uint64_t sample_num = 20;            // Samples kept of each round.
  uint64_t sample_threshold = 100;     // Samples needed to choose a key.
  double balance_score = 0.25;         // Bound on |left - right| / (left + right).
  double contained_score = 0.5;        // Bound on the share of requests that span the key.
};

// What came of a region that has been hot for long enough.
struct LoadSplit {
  RegionId region;
  PeerId peer;
  uint64_t version = 0;
  // As it stands in region boundaries. Not set if no key would share the load out.
  std::optional<std::string> key;
};

// Follows the regions that are above a threshold from round to round. Pure; not thread-safe.
class LoadSplitter {
 public:
  // Bounds on memory. Further hot regions wait until one of these is decided or cools down.
  static constexpr size_t kMaxHotRegions = 128;
  static constexpr size_t kMaxSamplesPerRegion = 1024;

  // `encode_raw_keys`: raw keys are stored encoded, as transactional ones are (API V2).
  explicit LoadSplitter(bool encode_raw_keys) : encode_raw_keys_(encode_raw_keys) {}

  // Takes the samples of a round that lasted `elapsed`. A region that is returned starts afresh,
  // and so does one whose version changes. REQUIRES: `elapsed` > 0.
  std::vector<LoadSplit> OnRound(std::span<const LoadSample> samples, Duration elapsed,
                                 const LoadSplitOptions& options);

  size_t hot_regions() const { return hot_.size(); }

 private:
  using RegionVersion = std::pair<RegionId, uint64_t>;
  struct History {
    uint64_t rounds = 0;
    std::deque<LoadSample> samples;  // The oldest first.
    size_t latest = 0;               // How many of them the last round added.
  };

  void Remember(const std::vector<const LoadSample*>& round, const LoadSplitOptions& options,
                History* history) const;
  std::optional<std::string> ChooseKey(const History& history,
                                       const LoadSplitOptions& options) const;

  const bool encode_raw_keys_;
  std::map<RegionVersion, History> hot_;
};

}  // namespace tikv::server
