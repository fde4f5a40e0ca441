// Counts the rows, NULLs, bytes and distinct values of each column and column group, and samples
// rows.
#include <algorithm>

#include "lib/base/status.h"
#include "server/coprocessor/analyze/analyze.h"
#include "server/coprocessor/analyze/sketches.h"
#include "server/coprocessor/codec/table_decoder.h"
#include "server/coprocessor/exec/batches.h"

namespace tikv::copr {
namespace {

// Of a column or of a group of columns.
struct ColumnSummary {
  std::vector<size_t> columns;
  FmSketch distinct;
  int64_t nulls = 0;
  int64_t bytes = 0;
};

size_t SampleBytes(const tipb::RowSample& sample) {
  constexpr size_t kOverhead = 48;
  size_t bytes = kOverhead;
  for (const std::string& datum : sample.row()) bytes += kOverhead + datum.size();
  return bytes;
}

// TiDB compares samples with the bytes of its query ranges, which have a decimal at its column's
// precision.
void AppendSample(const Column& column, size_t row, const FieldType& type, std::string* out) {
  const bool has_precision = type.length >= 1 && type.length <= Decimal::kMaxPrecision &&
                             type.scale >= 0 &&
                             type.scale <= std::min(type.length, Decimal::kMaxScale);
  if (column.type() != EvalType::kDecimal || column.null(row) || !has_precision) {
    return AppendDatum(column, row, type, absl::UTCTimeZone(), out);
  }
  out->push_back(static_cast<char>(DatumFlag::kDecimal));
  column.get<Decimal>(row).Encode(type.length, type.scale, out);
}

class RowSampler final : public Handler {
 public:
  RowSampler(const tipb::AnalyzeColumnsReq& request, std::vector<ScanColumn> columns,
             std::vector<ColumnSummary> summaries, const HandlerOptions& options)
      : context_({}, options.clock, options.random_seed, options.reply_limit),
        schema_(SchemaOf(columns)),
        batch_(std::make_unique<TableDecoder>(
                   std::move(columns),
                   std::vector<int64_t>(request.primary_column_ids().begin(),
                                        request.primary_column_ids().end()),
                   &context_),
               schema_, &context_),
        summaries_(std::move(summaries)),
        sample_size_(std::max<int64_t>(request.sample_size(), 0)),
        sample_rate_(request.sample_rate()),
        datums_(schema_.size()),
        sort_keys_(schema_.size()) {
    context_.set_deadline(options.deadline);
  }

  size_t NextBatchRows() override {
    constexpr size_t kValuesPerBatch = 4096;
    return std::clamp<size_t>(kValuesPerBatch / summaries_.size(), 1, kMaxBatchRows);
  }

  void Consume(std::span<const Record> records) override {
    context_.StartBatch();
    batch_.Reset(records);
    for (size_t row = 0; row < records.size() && !done(); ++row) {
      ++rows_;
      EncodeRow(row);
      for (ColumnSummary& summary : summaries_) Count(&summary);
      Sample();
    }
  }

  bool done() const override { return context_.failed(); }
  bool out_of_memory() const override { return context_.out_of_memory(); }

  absl::StatusOr<std::string> Finish(Duration) override {
    if (context_.failed()) return Aborted("{}", context_.error().message);
    tipb::AnalyzeColumnsResp response;
    tipb::RowSampleCollector* out = response.mutable_row_collector();
    out->set_count(rows_);
    for (tipb::RowSample& sample : samples_) *out->add_samples() = std::move(sample);
    for (const ColumnSummary& summary : summaries_) {
      out->add_null_counts(summary.nulls);
      out->add_total_size(summary.bytes);
      summary.distinct.Describe(out->add_fm_sketch());
    }
    return response.SerializeAsString();
  }

 private:
  void EncodeRow(size_t row) {
    size_t bytes = 0;
    for (size_t i = 0; i < schema_.size() && context_.Fits(bytes); ++i) {
      const Column& column = batch_.column(i);
      datums_[i].clear();
      AppendSample(column, row, schema_[i], &datums_[i]);
      sort_keys_[i] = datums_[i];
      if (column.type() == EvalType::kString && !column.null(row)) {
        const std::string_view key =
            schema_[i].collation->SortKey(column.get<std::string_view>(row), &buffer_);
        sort_keys_[i].assign(std::to_string(key.size())).append(":").append(key);
      }
      bytes += datums_[i].capacity() + sort_keys_[i].capacity();
    }
  }

  void Count(ColumnSummary* summary) {
    if (summary->columns.size() == 1 && datums_[summary->columns[0]] == kNullDatum) {
      ++summary->nulls;
      return;
    }
    buffer_.clear();
    for (const size_t column : summary->columns) {
      if (done() || !context_.Fits(buffer_.size())) return;
      summary->bytes += static_cast<int64_t>(datums_[column].size()) - 1;
      buffer_ += sort_keys_[column];
    }
    context_.CountWork(buffer_.size());
    context_.Release(summary->distinct.size() * FmSketch::kBytesPerHash);
    summary->distinct.Add(buffer_);
    context_.Charge(summary->distinct.size() * FmSketch::kBytesPerHash);
  }

  // With a sample size, keeps the rows with the highest random weights, so that TiDB can do the
  // same across regions.  Otherwise keeps each row with the sample rate as its probability.
  void Sample() {
    const auto lightest_on_top = [](const auto& a, const auto& b) {
      return a.weight() > b.weight();
    };
    int64_t weight = 0;
    if (sample_size_ == 0) {
      if (!(context_.random().Fraction() < sample_rate_)) return;
    } else {
      weight = static_cast<int64_t>(context_.random().Next() >> 1);
      if (samples_.size() == sample_size_) {
        if (weight <= samples_.front().weight()) return;
        std::ranges::pop_heap(samples_, lightest_on_top);
        context_.Release(SampleBytes(samples_.back()));
        samples_.pop_back();
      }
    }
    tipb::RowSample& sample = samples_.emplace_back();
    sample.set_weight(weight);
    for (const std::string& datum : datums_) sample.add_row(datum);
    context_.Charge(SampleBytes(sample));
    std::ranges::push_heap(samples_, lightest_on_top);
  }

  EvalContext context_;
  const Schema schema_;
  ScanBatch batch_;
  std::vector<ColumnSummary> summaries_;
  const size_t sample_size_;
  const double sample_rate_;
  std::vector<tipb::RowSample> samples_;
  int64_t rows_ = 0;

  // Of the current row, by column.
  std::vector<std::string> datums_;
  std::vector<std::string> sort_keys_;
  std::string buffer_;
};

}  // namespace

HandlerOr MakeRowSampler(const tipb::AnalyzeColumnsReq& request, const HandlerOptions& options) {
  ASSIGN_OR_RETURN(std::vector<ScanColumn> columns, ScanColumnsOf(request.columns_info()));
  if (columns.empty() || request.column_groups_size() > kMaxColumns ||
      request.primary_column_ids_size() > kMaxColumns) {
    return InvalidArgument("ANALYZE needs from 1 to {0} columns and at most {0} column groups",
                           kMaxColumns);
  }
  const FmSketch empty(std::max<int64_t>(request.sketch_size(), 1));
  std::vector<ColumnSummary> summaries;
  for (size_t i = 0; i < columns.size(); ++i) summaries.push_back({{i}, empty});
  for (const tipb::AnalyzeColumnGroup& group : request.column_groups()) {
    constexpr int kMaxGroupColumns = 1024;
    const auto& offsets = group.column_offsets();
    const auto is_column = [&](int64_t offset) {
      return static_cast<uint64_t>(offset) < columns.size();
    };
    if (offsets.size() > kMaxGroupColumns ||
        !std::all_of(offsets.begin(), offsets.end(), is_column)) {
      return InvalidArgument("a column group of ANALYZE is malformed");
    }
    summaries.push_back({{offsets.begin(), offsets.end()}, empty});
  }
  return std::make_unique<RowSampler>(request, std::move(columns), std::move(summaries), options);
}

}  // namespace tikv::copr
