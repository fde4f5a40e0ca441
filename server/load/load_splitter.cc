#include "server/load/load_splitter.h"

#include <algorithm>
#include <chrono>
#include <cmath>
#include <string_view>

#include "lib/base/check.h"
#include "lib/base/memcomparable.h"
#include "protocol/keyspace.h"

namespace tikv::server {
namespace {

bool AboveThreshold(const std::vector<const LoadSample*>& round, double seconds,
                    const LoadSplitOptions& options) {
  double requests = 0, bytes = 0;
  for (const LoadSample* sample : round) {
    requests += sample->weight;
    bytes += static_cast<double>(sample->bytes) * sample->weight;
  }
  const auto reaches = [seconds](double amount, uint64_t threshold) {
    return threshold > 0 && amount / seconds >= static_cast<double>(threshold);
  };
  return reaches(requests, options.qps_threshold) || reaches(bytes, options.byte_threshold);
}

// Counts the requests that lie wholly on either side of a key. Points into the samples.
class KeySides {
 public:
  template <class Iterator>
  KeySides(Iterator begin, Iterator end) {
    for (; begin != end; ++begin) {
      CHECK(begin->first_key <= begin->last_key) << "a sample's keys are out of order";
      firsts_.push_back(begin->first_key);
      lasts_.push_back(begin->last_key);
    }
    std::sort(firsts_.begin(), firsts_.end());
    std::sort(lasts_.begin(), lasts_.end());
  }

  double Left(std::string_view key) const {
    return static_cast<double>(std::lower_bound(lasts_.begin(), lasts_.end(), key) -
                               lasts_.begin());
  }
  double Right(std::string_view key) const {
    return static_cast<double>(firsts_.end() -
                               std::lower_bound(firsts_.begin(), firsts_.end(), key));
  }

 private:
  std::vector<std::string_view> firsts_, lasts_;
};

}  // namespace

std::vector<LoadSplit> LoadSplitter::OnRound(std::span<const LoadSample> samples, Duration elapsed,
                                             const LoadSplitOptions& options) {
  CHECK_GT(elapsed.count(), 0);
  std::map<RegionVersion, std::vector<const LoadSample*>> rounds;
  for (const LoadSample& sample : samples) {
    rounds[{sample.region, sample.version}].push_back(&sample);
  }
  const double seconds = std::chrono::duration<double>(elapsed).count();
  std::erase_if(rounds, [&](const auto& r) { return !AboveThreshold(r.second, seconds, options); });
  std::erase_if(hot_, [&](const auto& h) { return !rounds.contains(h.first); });

  std::vector<LoadSplit> splits;
  for (const auto& [region, round] : rounds) {
    if (hot_.size() == kMaxHotRegions && !hot_.contains(region)) continue;
    History& history = hot_[region];
    Remember(round, options, &history);
    if (history.rounds < options.detect_times ||
        history.samples.size() <
            std::min<uint64_t>(options.sample_threshold, kMaxSamplesPerRegion)) {
      continue;
    }
    splits.push_back(
        {region.first, round.back()->peer, region.second, ChooseKey(history, options)});
    hot_.erase(region);
  }
  CHECK_LE(hot_.size(), kMaxHotRegions);
  return splits;
}

void LoadSplitter::Remember(const std::vector<const LoadSample*>& round,
                            const LoadSplitOptions& options, History* history) const {
  // Under API V2 a shorter key would cut through the prefix that names a keyspace.
  const size_t min_key_bytes = encode_raw_keys_ ? protocol::kKeyspacePrefixBytes : 1;
  std::vector<const LoadSample*> keyed = round;
  std::erase_if(keyed, [&](const LoadSample* s) { return s->first_key.size() < min_key_bytes; });

  ++history->rounds;
  history->latest = std::min<uint64_t>({options.sample_num, keyed.size(), kMaxSamplesPerRegion});
  for (size_t i = 0; i < history->latest; ++i) {
    history->samples.push_back(*keyed[i * keyed.size() / history->latest]);
  }
  while (history->samples.size() > kMaxSamplesPerRegion) history->samples.pop_front();
}

std::optional<std::string> LoadSplitter::ChooseKey(const History& history,
                                                   const LoadSplitOptions& options) const {
  const std::deque<LoadSample>& samples = history.samples;
  CHECK_LE(history.latest, samples.size());
  const KeySides all(samples.begin(), samples.end());
  const KeySides latest(samples.end() - static_cast<ptrdiff_t>(history.latest), samples.end());
  // Transactional clients cannot decode a boundary that is not encoded, so one of them is enough.
  const bool encode = encode_raw_keys_ || std::any_of(samples.begin(), samples.end(),
                                                      [](const LoadSample& s) { return !s.raw; });

  const LoadSample* best = nullptr;
  double best_score = 0;
  for (const LoadSample& sample : samples) {
    // Load that has moved on, as it does with ascending keys, would stay on one side.
    if (latest.Left(sample.first_key) == 0 || latest.Right(sample.first_key) == 0) continue;
    const double left = all.Left(sample.first_key), right = all.Right(sample.first_key);
    const double imbalance = std::abs(left - right) / (left + right);
    const double spanning = 1 - (left + right) / static_cast<double>(samples.size());
    if (imbalance >= options.balance_score || spanning >= options.contained_score) continue;
    if (best == nullptr || imbalance + spanning < best_score) {
      best = &sample;
      best_score = imbalance + spanning;
    }
  }
  if (best == nullptr) return std::nullopt;
  // Neither form falls among the versions of one key.
  return encode ? EncodeMemcomparable(best->first_key)
                : std::string(WithoutVersionSuffix(best->first_key));
}

}  // namespace tikv::server
