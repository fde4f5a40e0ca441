// Summarises the values of an index, or of a clustered primary key, from its keys.
#include <algorithm>
#include <set>

#include "lib/base/bytes.h"
#include "lib/base/status.h"
#include "server/coprocessor/analyze/analyze.h"
#include "server/coprocessor/analyze/sketches.h"

namespace tikv::copr {
namespace {

class IndexAnalyzer final : public Handler {
 public:
  IndexAnalyzer(const tipb::AnalyzeIndexReq& request, bool common_handle, size_t memory_limit)
      : key_kind_(common_handle ? 'r' : 'i'),
        columns_(request.num_columns()),
        version2_(request.version() == 2),
        top_n_(version2_ ? std::max(request.top_n_size(), 0) : 0),
        memory_limit_(memory_limit),
        histogram_(request.bucket_size()),
        distinct_(std::max<int64_t>(request.sketch_size(), 1)) {
    if (request.cmsketch_depth() > 0 && request.cmsketch_width() > 0) {
      counts_.emplace(request.cmsketch_depth(), request.cmsketch_width());
    }
  }

  size_t NextBatchRows() override { return kMaxBatchRows; }

  void Consume(std::span<const Record> records) override {
    for (const Record& record : records) {
      failure_ = Add(record.key);
      if (done()) return;
    }
  }

  bool done() const override { return !failure_.ok(); }

  absl::StatusOr<std::string> Finish(Duration) override {
    RETURN_IF_ERROR(failure_);
    EndRun();
    tipb::AnalyzeIndexResp response;
    histogram_.Describe(version2_, response.mutable_hist());
    distinct_.Describe(response.mutable_collector()->mutable_fm_sketch());
    if (counts_) {
      // The most frequent values are counted exactly, and so leave the sketch.
      for (const auto& [count, value] : most_frequent_) {
        counts_->Add(value, -count);
        tipb::CMSketchTopN* top = response.mutable_cms()->add_top_n();
        top->set_data(value);
        top->set_count(count);
      }
      counts_->Describe(response.mutable_cms());
    }
    return response.SerializeAsString();
  }

 private:
  absl::Status Add(std::string_view key) {
    const std::optional<TableKey> parsed = TableKey::Parse(key, key_kind_);
    std::string_view rest = parsed ? parsed->rest : "";
    std::string_view value;
    for (int i = 0; i < columns_; ++i) {
      if (!CutDatum(&rest)) return DataLoss("cannot decode column {} of the key {}", i, Hex(key));
      value = parsed->rest.substr(0, parsed->rest.size() - rest.size());
      if (counts_) counts_->Add(value, 1);
    }
    if (value != run_value_) {
      EndRun();
      run_value_ = value;
      longest_value_ = std::max(longest_value_, value.size());
    }
    ++run_length_;
    constexpr size_t kOverhead = 64;
    const size_t memory =
        (2 * histogram_.size() + most_frequent_.size()) * (longest_value_ + kOverhead) +
        distinct_.size() * FmSketch::kBytesPerHash;
    if (memory <= memory_limit_) return absl::OkStatus();
    return ResourceExhausted("ANALYZE needs more than {} of memory for one region",
                             HumanBytes(memory_limit_));
  }

  // Equal values are adjacent.
  void EndRun() {
    if (run_length_ == 0) return;
    histogram_.Add(run_value_, run_length_);
    distinct_.Add(run_value_);
    if (top_n_ > 0) most_frequent_.emplace(run_length_, run_value_);
    if (most_frequent_.size() > top_n_) most_frequent_.erase(most_frequent_.begin());
    run_length_ = 0;
  }

  const char key_kind_;
  const int columns_;
  const bool version2_;
  const size_t top_n_;
  const size_t memory_limit_;

  Histogram histogram_;
  FmSketch distinct_;
  std::optional<CountMinSketch> counts_;
  std::set<std::pair<int64_t, std::string>> most_frequent_;
  std::string run_value_;
  int64_t run_length_ = 0;
  size_t longest_value_ = 0;
  absl::Status failure_;
};

}  // namespace

HandlerOr MakeIndexAnalyzer(const tipb::AnalyzeIndexReq& request, bool common_handle,
                            const HandlerOptions& options) {
  if (request.num_columns() < 1 || request.bucket_size() < 1) {
    return InvalidArgument("ANALYZE of an index needs at least one column and one bucket");
  }
  constexpr int kMaxDepth = 64;
  const int64_t counters =
      int64_t{std::max(request.cmsketch_depth(), 0)} * std::max(request.cmsketch_width(), 0);
  if (request.cmsketch_depth() > kMaxDepth ||
      static_cast<size_t>(counters) > options.memory_limit / 16) {
    return ResourceExhausted("a count-min sketch of {} by {} is too large",
                             request.cmsketch_depth(), request.cmsketch_width());
  }
  return std::make_unique<IndexAnalyzer>(request, common_handle, options.memory_limit);
}

}  // namespace tikv::copr
