#include "server/storage/mvcc/version_summary.h"

#include <algorithm>

#include "lib/base/bytes.h"
#include "server/codec/key_shapes.h"
#include "server/codec/keys.h"
#include "server/codec/records.h"
#include "server/codec/timestamp.h"

namespace tikv::server {
namespace {

// Keeps an even sample of bounded size.
class SpreadBuilder {
 public:
  void Add(uint64_t ts) {
    lowest_ = std::min(lowest_, ts);
    highest_ = std::max(highest_, ts);
    // Scrambled, so that a pattern in the file cannot fall into step with the sample.
    const auto draw = static_cast<uint32_t>((count_++ * 0x9E3779B97F4A7C15u) >> 32);
    if (draw > threshold_) return;
    sample_.push_back({ts, draw});
    if (sample_.size() < kMaxSample) return;
    threshold_ /= 2;
    std::erase_if(sample_, [this](const Drawn& drawn) { return drawn.draw > threshold_; });
  }

  TimestampSpread Finish() {
    TimestampSpread spread{count_};
    if (count_ == 0) return spread;
    std::ranges::sort(sample_, {}, &Drawn::ts);
    for (size_t i = 0; i < TimestampSpread::kQuantiles; ++i) {
      spread.quantiles.push_back(sample_[i * sample_.size() / TimestampSpread::kQuantiles].ts);
    }
    spread.quantiles.front() = lowest_;
    spread.quantiles.back() = highest_;
    return spread;
  }

 private:
  struct Drawn {
    uint64_t ts;
    uint32_t draw;
  };
  static constexpr size_t kMaxSample = 1024;

  uint64_t count_ = 0;
  uint64_t lowest_ = UINT64_MAX;
  uint64_t highest_ = 0;
  uint32_t threshold_ = UINT32_MAX;
  std::vector<Drawn> sample_;  // Always has the first, whose draw is 0.
};

class VersionSummarizer final : public engine::FileSummarizer {
 public:
  void Add(std::string_view data_key, std::string_view value) override {
    const std::string_view key = KeyOfVersion(data_key);
    only_versions_ = only_versions_ && !key.empty() && IsEncodedKey(key, 0);
    if (key.empty() || value.empty()) return;
    if (key != key_) {
      key_ = key;
      replaced_at_.reset();
    }
    const uint64_t commit_ts = DecodeTimestamp(data_key);
    const auto type = static_cast<RecordType>(value.front());
    records_.Add(commit_ts);
    if (type != RecordType::kPut) {
      garbage_.Add(commit_ts);
    } else if (replaced_at_) {
      garbage_.Add(*replaced_at_);
    }
    if (ChangesValue(type)) replaced_at_ = commit_ts;
  }

  std::string Finish() override {
    return VersionSummary{records_.Finish(), garbage_.Finish(), only_versions_}.Encode();
  }

 private:
  std::string key_;
  std::optional<uint64_t> replaced_at_;  // Of the oldest put or delete of key_ so far.
  SpreadBuilder records_;
  SpreadBuilder garbage_;
  bool only_versions_ = true;
};

bool DecodeSpread(std::string_view* in, TimestampSpread* spread) {
  const std::optional<uint64_t> count = GetVarint(in);
  if (!count) return false;
  spread->count = *count;
  while (*count > 0 && spread->quantiles.size() < TimestampSpread::kQuantiles) {
    const std::optional<uint64_t> ts = GetVarint(in);
    if (!ts) return false;
    spread->quantiles.push_back(*ts);
  }
  return true;
}

}  // namespace

uint64_t TimestampSpread::Estimate(uint64_t from, uint64_t to) const {
  const auto inside = [&](uint64_t ts) { return ts >= from && ts < to; };
  return count * static_cast<uint64_t>(std::ranges::count_if(quantiles, inside)) / kQuantiles;
}

std::optional<VersionSummary> VersionSummary::Decode(std::string_view bytes) {
  VersionSummary summary;
  if (DecodeSpread(&bytes, &summary.records) && DecodeSpread(&bytes, &summary.garbage)) {
    summary.only_versions = bytes.starts_with('\1');
    return summary;
  }
  return std::nullopt;
}

std::string VersionSummary::Encode() const {
  std::string out;
  for (const TimestampSpread* spread : {&records, &garbage}) {
    PutVarint(&out, spread->count);
    for (const uint64_t ts : spread->quantiles) PutVarint(&out, ts);
  }
  if (only_versions) out.push_back('\1');
  return out;
}

std::unique_ptr<engine::FileSummarizer> NewVersionSummarizer() {
  return std::make_unique<VersionSummarizer>();
}

// Only the length is checked, which is enough for a hint.
std::string_view KeyOfVersion(std::string_view data_key) {
  constexpr size_t kGroup = 9, kRest = 1 + kTimestampBytes;
  const bool fits = data_key.size() > kRest && (data_key.size() - kRest) % kGroup == 0;
  if (!fits || data_key.front() != kDataPrefix) return {};
  return data_key.substr(1, data_key.size() - kRest);
}

}  // namespace tikv::server
