#include "server/coprocessor/exec/query.h"

#include <algorithm>

#include "lib/base/status.h"
#include "server/coprocessor/codec/index_decoder.h"
#include "server/coprocessor/codec/table_decoder.h"
#include "server/coprocessor/exec/batch_executor.h"
#include "server/coprocessor/exec/batches.h"
#include "server/coprocessor/exec/result_writer.h"

namespace tikv::copr {
namespace {

constexpr int kMaxExecutors = 64;
constexpr size_t kFirstBatchRows = 32;
constexpr size_t kMaxPageBytes = 16 << 20;

// The head of the chain.
class Scan final : public BatchExecutor {
 public:
  using BatchExecutor::BatchExecutor;
  void Push(Batch& batch) override { Emit(batch); }
};

// A write that tolerates truncation has either a lax mode or IGNORE, and TiDB does not say which.
// The wrong guess would change the wrong rows.
void RefuseWriteOnGuessedMode(EvalContext* context) {
  const Session& session = context->session();
  if (session.mode_decided && session.has_mode(Session::kGuessedMode) &&
      session.has_flag(Session::kInInsert | Session::kInUpdateOrDelete) &&
      session.has_flag(Session::kIgnoreTruncate | Session::kTruncateAsWarning)) {
    context->Fail(ErrorCode::kUnknown,
                  "the rows that this statement writes depend on sql_mode, which TiDB does not "
                  "send: set coprocessor.sql-mode on every store to what SELECT @@sql_mode prints");
  }
}

class QueryHandler final : public Handler {
 public:
  QueryHandler(const Session& session, const HandlerOptions& options)
      : context_(session, options.clock, options.random_seed, options.memory_limit),
        page_rows_(options.page_rows),
        reply_limit_(options.reply_limit) {
    context_.set_deadline(options.deadline);
  }

  absl::Status Build(const tipb::DAGRequest& plan);

  ScanOptions scan_options() const override { return scan_options_; }
  size_t NextBatchRows() override;
  void Consume(std::span<const Record> records) override;
  bool done() const override;
  bool page_full() const override;
  absl::StatusOr<std::string> Finish(Duration scan_time) override;
  bool out_of_memory() const override { return context_.out_of_memory(); }

 private:
  absl::Status BuildScan(const tipb::Executor& plan);
  ExecutorOr BuildStep(const tipb::Executor& plan, ExpressionBuilder* builder) const;
  absl::Status BuildWriter(const tipb::DAGRequest& plan);
  void AddSummaries(Duration scan_time);

  EvalContext context_;
  const uint64_t page_rows_;
  const size_t reply_limit_;
  ScanOptions scan_options_;
  std::optional<ScanBatch> batch_;
  std::vector<std::unique_ptr<BatchExecutor>> executors_;
  std::unique_ptr<ResultWriter> writer_;
  tipb::SelectResponse response_;
  size_t batch_rows_ = kFirstBatchRows / 2;

  size_t summaries_ = 0;  // How many the client wants: none, or one per executor of the plan.
  std::vector<Duration> flush_times_;  // By executor.
  Duration push_time_{0};
};

absl::Status QueryHandler::Build(const tipb::DAGRequest& plan) {
  const int count = plan.executors_size();
  if (count == 0 || count > kMaxExecutors || plan.is_rpn_expr()) {
    return InvalidArgument("a plan needs from 1 to {} executors, with expressions as trees",
                           kMaxExecutors);
  }
  if (plan.collect_execution_summaries()) summaries_ = count;
  RETURN_IF_ERROR(BuildScan(plan.executors(0)));
  ExpressionBuilder builder(&context_);
  size_t columns = executors_[0]->schema().size();
  for (int i = 1; i < count; ++i) {
    // The table side of an IndexLookUp: see BuildWriter.
    if (plan.executors(i).has_tbl_scan() && !plan.intermediate_output_channels().empty()) break;
    ASSIGN_OR_RETURN(std::unique_ptr<BatchExecutor> executor,
                     BuildStep(plan.executors(i), &builder));
    for (const FieldType& type : executor->schema()) {
      size_t bytes = sizeof(type);
      for (const std::string& member : type.members) bytes += sizeof(std::string) + member.size();
      if (!context_.Charge(2 * bytes)) return ResourceExhausted("{}", context_.error().message);
    }
    columns += executor->schema().size();
    executors_.back()->Connect(executor.get(), summaries_ > 0);
    executors_.push_back(std::move(executor));
  }
  // Every column and every call holds a batch of values, so large plans get small batches.
  context_.set_batch_rows(std::clamp<size_t>(
      context_.memory_limit() / 8 / ((1 + columns + builder.calls()) * sizeof(Decimal)), 1,
      kMaxBatchRows));
  return BuildWriter(plan);
}

absl::Status QueryHandler::BuildScan(const tipb::Executor& plan) {
  const bool table = plan.tp() == tipb::TypeTableScan && plan.has_tbl_scan();
  if (!table && !(plan.tp() == tipb::TypeIndexScan && plan.has_idx_scan())) {
    return InvalidArgument("a plan must start with a table scan or an index scan");
  }
  const tipb::TableScan& rows = plan.tbl_scan();
  const tipb::IndexScan& index = plan.idx_scan();
  ASSIGN_OR_RETURN(std::vector<ScanColumn> columns,
                   ScanColumnsOf(table ? rows.columns() : index.columns()));
  Schema schema = SchemaOf(columns);
  if (table) {
    // A prefix of a common handle is a range of many keys.
    scan_options_ = {rows.desc(), rows.primary_column_ids().empty(),
                     std::ranges::count(columns, ScanColumn::kCommitTs, &ScanColumn::id) > 0,
                     std::ranges::all_of(columns, &ScanColumn::outside_row)};
    const std::vector<int64_t> key(rows.primary_column_ids().begin(),
                                   rows.primary_column_ids().end());
    if (key.size() > kMaxColumns) return InvalidArgument("a primary key of {} columns", key.size());
    batch_.emplace(std::make_unique<TableDecoder>(std::move(columns), key, &context_), schema,
                   &context_);
  } else {
    scan_options_ = {index.desc(), index.unique()};
    batch_.emplace(std::make_unique<IndexDecoder>(std::move(columns),
                                                  index.primary_column_ids_size(), &context_),
                   schema, &context_);
  }
  if (context_.failed()) return InvalidArgument("{}", context_.error().message);
  executors_.push_back(std::make_unique<Scan>(&context_, std::move(schema)));
  return absl::OkStatus();
}

ExecutorOr QueryHandler::BuildStep(const tipb::Executor& plan, ExpressionBuilder* builder) const {
  const Schema& input = executors_.back()->schema();
  switch (plan.tp()) {
    case tipb::TypeSelection:
      return MakeSelection(plan.selection(), input, builder);
    case tipb::TypeProjection:
      return MakeProjection(plan.projection(), input, builder);
    case tipb::TypeLimit:
      return MakeLimit(plan.limit(), input, builder);
    case tipb::TypeTopN:
      return MakeTopN(plan.topn(), input, builder);
    case tipb::TypeAggregation:
    case tipb::TypeStreamAgg:
      return MakeAggregation(plan.aggregation(), plan.tp() == tipb::TypeStreamAgg, input, builder);
    default:
      return Unimplemented("executor {} is not supported after a scan",
                           plan.has_tp() ? tipb::ExecType_Name(plan.tp()) : "of unknown type");
  }
}

// IndexLookUp lets a store fetch the table rows that it happens to have, and return the other index
// entries on an intermediate channel for TiDB to look up.  This store returns all of them.
absl::Status QueryHandler::BuildWriter(const tipb::DAGRequest& plan) {
  const bool as_chunks = plan.encode_type() == tipb::TypeChunk &&
                         plan.chunk_memory_layout().endian() == tipb::LittleEndian;
  response_.set_encode_type(as_chunks ? tipb::TypeChunk : tipb::TypeDefault);
  const auto* columns = &plan.output_offsets();
  Repeated<tipb::Chunk>* chunks = response_.mutable_chunks();
  if (const auto& channels = plan.intermediate_output_channels(); !channels.empty()) {
    const uint32_t at = channels[0].executor_idx();
    if (channels.size() > 1 || at != executors_.size() + 1 ||
        at >= static_cast<uint32_t>(plan.executors_size()) ||
        plan.executors(at).tp() != tipb::TypeIndexLookUp) {
      return Unimplemented(
          "only one IndexLookUp over a plain table scan can have intermediate output");
    }
    tipb::IntermediateOutput* output = response_.add_intermediate_outputs();
    output->set_encode_type(response_.encode_type());
    columns = &channels[0].output_offsets();
    chunks = output->mutable_chunks();
  }
  ASSIGN_OR_RETURN(
      writer_, ResultWriter::Make(executors_.back()->schema(), *columns, response_.encode_type(),
                                  reply_limit_, &context_, chunks));
  executors_.back()->Connect(writer_.get(), summaries_ > 0);
  return absl::OkStatus();
}

// Small batches first, so that a query that ends early has not read much in vain.
size_t QueryHandler::NextBatchRows() {
  batch_rows_ = std::min(2 * batch_rows_, context_.batch_rows());
  const uint64_t wanted = executors_.size() > 1 ? executors_[1]->rows_wanted() : UINT64_MAX;
  return std::clamp<uint64_t>(wanted, 1, batch_rows_);
}

void QueryHandler::Consume(std::span<const Record> records) {
  const MonotonicTime begin = summaries_ > 0 ? context_.clock().Now() : MonotonicTime();
  context_.StartBatch();
  batch_->Reset(records);
  executors_[0]->Push(*batch_);
  if (summaries_ > 0) push_time_ += context_.clock().Now() - begin;
}

bool QueryHandler::done() const {
  return context_.failed() ||
         std::ranges::any_of(executors_, [](const auto& e) { return e->rows_wanted() == 0; });
}

// A page also ends when groups or TopN rows take much of the memory.
bool QueryHandler::page_full() const {
  const size_t fixed = context_.fixed_memory();
  return page_rows_ > 0 && (writer_->rows() >= page_rows_ ||
                            writer_->bytes() >= std::min(kMaxPageBytes, reply_limit_ / 4) ||
                            context_.memory_used() - fixed > (context_.memory_limit() - fixed) / 4);
}

absl::StatusOr<std::string> QueryHandler::Finish(Duration scan_time) {
  for (const auto& executor : executors_) {
    const MonotonicTime begin = summaries_ > 0 ? context_.clock().Now() : MonotonicTime();
    if (!context_.failed()) executor->Flush();
    if (summaries_ > 0) flush_times_.push_back(context_.clock().Now() - begin);
  }
  RefuseWriteOnGuessedMode(&context_);
  const auto describe = [](const SqlError& error, tipb::Error* out) {
    out->set_code(static_cast<int>(error.code));
    out->set_msg(error.message);
  };
  if (context_.failed()) {
    response_.Clear();
    describe(context_.error(), response_.mutable_error());
  } else {
    for (const SqlError& warning : context_.warnings()) describe(warning, response_.add_warnings());
    response_.set_warning_count(static_cast<int64_t>(context_.warning_count()));
    AddSummaries(scan_time);
  }
  return response_.SerializeAsString();
}

// An executor's time includes that of the executors before it.
void QueryHandler::AddSummaries(Duration scan_time) {
  Duration elapsed = scan_time + push_time_;
  Duration own = elapsed;
  for (size_t i = 0; i < summaries_; ++i) {
    ExecutorStats stats;
    if (i < executors_.size()) {
      stats = executors_[i]->stats();
      elapsed += flush_times_[i];
      own = elapsed - stats.time_downstream;
    }
    tipb::ExecutorExecutionSummary* summary = response_.add_execution_summaries();
    summary->set_time_processed_ns(own.count());
    summary->set_num_produced_rows(stats.rows);
    summary->set_num_iterations(stats.batches);
  }
}

}  // namespace

absl::StatusOr<std::unique_ptr<Handler>> MakeQueryHandler(std::string_view plan,
                                                          const HandlerOptions& options) {
  tipb::DAGRequest request;
  RETURN_IF_ERROR(ParsePlan(plan, options.memory_limit, &request));
  ASSIGN_OR_RETURN(Session session, SessionOf(request, options.sql_mode));
  session.week_format = options.week_format;
  auto handler = std::make_unique<QueryHandler>(session, options);
  RETURN_IF_ERROR(handler->Build(request));
  return handler;
}

}  // namespace tikv::copr
