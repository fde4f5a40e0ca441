#include "lib/engine/rocks/blob_samples.h"

#include <algorithm>
#include <bit>
#include <map>
#include <string>
#include <utility>

#include "lib/base/bytes.h"
#include "lib/engine/rocks/iterator.h"

namespace tikv::engine {
namespace {

constexpr char kBlobsProperty[] = "tikv.blobs";

class BlobSampler final : public rocksdb::TablePropertiesCollector {
 public:
  rocksdb::Status AddUserKey(const rocksdb::Slice& key, const rocksdb::Slice& value,
                             rocksdb::EntryType type, rocksdb::SequenceNumber, uint64_t) override {
    if (type != rocksdb::kEntryBlobIndex) return rocksdb::Status::OK();
    if (runs_.empty() || runs_.back().weight() >= stride_) BeginRun();
    Run& run = runs_.back();
    std::string_view index = ToView(value);
    const uint64_t size = BlobIndex::Decode(&index).value_or(BlobIndex()).size;
    ++run.blobs;
    run.bytes += size;
    // A blob far smaller than the others of its run may compress quite differently.
    if (2 * size * run.blobs >= run.bytes) {
      run.key = ToView(key);
      run.index = ToView(value);
    }
    return rocksdb::Status::OK();
  }

  rocksdb::Status Finish(rocksdb::UserCollectedProperties* properties) override {
    std::string encoded;
    for (const Run& run : runs_) {
      PutLengthPrefixed(&encoded, run.key);
      PutVarint(&encoded, run.blobs);
      PutVarint(&encoded, run.bytes);
      encoded += run.index;
    }
    if (!encoded.empty()) properties->emplace(kBlobsProperty, std::move(encoded));
    return rocksdb::Status::OK();
  }

  rocksdb::UserCollectedProperties GetReadableProperties() const override { return {}; }
  const char* Name() const override { return "tikv.BlobSampler"; }

 private:
  struct Run {
    std::string key, index;
    uint64_t blobs = 0, bytes = 0;

    // Values that compress to nearly nothing still fill regions.
    uint64_t weight() const { return std::max(bytes, blobs << 10); }
  };

  void BeginRun() {
    constexpr uint64_t kMaxRuns = 256, kMaxStride = 4 << 20;
    while (runs_.size() >= kMaxRuns && stride_ < kMaxStride) DoubleStride();
    runs_.emplace_back();
  }

  void DoubleStride() {
    stride_ *= 2;
    for (Run& run : std::exchange(runs_, {})) {
      if (!runs_.empty() && runs_.back().weight() < stride_) {
        if (runs_.back().bytes > 2 * run.bytes) std::swap(run, runs_.back());
        run.blobs += runs_.back().blobs;
        run.bytes += runs_.back().bytes;
        runs_.pop_back();
      }
      runs_.push_back(std::move(run));
    }
  }

  std::vector<Run> runs_;
  uint64_t stride_ = 4 << 10;
};

std::optional<BlobSample> DecodeSample(std::string_view* in) {
  const auto key = GetLengthPrefixed(in);
  const auto blobs = GetVarint(in), bytes = GetVarint(in);
  const auto index = BlobIndex::Decode(in);
  if (!key || !blobs || !bytes || !index) return std::nullopt;
  return BlobSample{*key, *blobs, *bytes, *index};
}

// 1 if the value cannot be read.
double CompressionRatio(rocksdb::DB* db, const BlobIndex& index) {
  if (index.compression == 0) return 1;
  const auto file = BlobFile::Open(db->GetEnv(), db->GetName(), index.file);
  if (!file.ok()) return 1;
  return static_cast<double>(file->ValueSize(index).value_or(index.size)) /
         static_cast<double>(index.size);
}

}  // namespace

rocksdb::TablePropertiesCollector* NewBlobSampler() { return new BlobSampler(); }

std::vector<BlobSample> BlobSamplesOf(const rocksdb::TableProperties& table) {
  const auto found = table.user_collected_properties.find(kBlobsProperty);
  if (found == table.user_collected_properties.end()) return {};
  std::vector<BlobSample> samples;
  std::string_view rest = found->second;
  while (const std::optional<BlobSample> sample = DecodeSample(&rest)) samples.push_back(*sample);
  return samples;
}

uint64_t StoredBytes(std::span<const BlobSample> samples) {
  uint64_t bytes = 0;
  for (const BlobSample& sample : samples) bytes += sample.bytes;
  return bytes;
}

std::vector<BlobSample> Condense(std::span<const BlobSample> samples, uint64_t count) {
  const uint64_t share = StoredBytes(samples) / count;
  std::vector<BlobSample> merged;
  for (const BlobSample& next : samples) {
    if (merged.empty() || merged.back().bytes > share) merged.emplace_back();
    BlobSample& last = merged.back();
    last = {next.key, last.blobs + next.blobs, last.bytes + next.bytes, next.index};
  }
  return merged;
}

BlobsInRange::BlobsInRange(rocksdb::DB* db, rocksdb::ColumnFamilyHandle* cf, std::string_view begin,
                           std::string_view end)
    : db_(db) {
  if (begin >= end || !HasBlobFiles(db, cf)) return;
  const rocksdb::Range range(ToSlice(begin), ToSlice(end));
  covers_a_table_ = !db->GetPropertiesOfTablesInRange(cf, &range, 1, &tables_).ok();
  for (const auto& [path, table] : tables_) {
    std::vector<BlobSample> samples = BlobSamplesOf(*table);
    const size_t outside =
        std::erase_if(samples, [&](const BlobSample& s) { return s.key < begin || s.key >= end; });
    covers_a_table_ |= outside == 0 && !samples.empty();
    samples_.insert(samples_.end(), samples.begin(), samples.end());
  }
}

// Runs whose blobs are of like size tend to compress alike.  One ratio for all would be far off
// where some values shrink a hundredfold and others not at all.
RangeEstimate BlobsInRange::Estimate() const {
  constexpr uint64_t kReadsPerClass = 4;
  std::map<uint64_t, std::vector<BlobSample>> classes;
  for (const BlobSample& s : samples_) classes[std::bit_width(s.index.size) / 2].push_back(s);
  RangeEstimate total;
  for (const auto& [magnitude, samples] : classes) {
    for (const BlobSample& s : Condense(samples, kReadsPerClass)) {
      total.bytes +=
          static_cast<uint64_t>(static_cast<double>(s.bytes) * CompressionRatio(db_, s.index));
      total.keys += s.blobs;
    }
  }
  return total;
}

bool HasBlobFiles(rocksdb::DB* db, rocksdb::ColumnFamilyHandle* cf) {
  uint64_t files = 0;
  return db->GetIntProperty(cf, rocksdb::DB::Properties::kNumBlobFiles, &files) && files > 0;
}

}  // namespace tikv::engine
