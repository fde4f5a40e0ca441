#include "server/coprocessor/region_task.h"

#include "lib/base/bytes.h"
#include "lib/base/status.h"
#include "server/coprocessor/analyze/analyze.h"
#include "server/coprocessor/exec/query.h"

namespace tikv::copr {
namespace {

constexpr Duration kSlice = std::chrono::milliseconds(1);
// TiDB does not tell a store that a query was killed; it only asks for no further page.
constexpr Duration kMaxPageWork = std::chrono::seconds(2);
// A query that fails on less than this must not cut its table into tiny regions.
constexpr uint64_t kMinSplitBytes = 16 << 20;

HandlerOr MakeHandler(const coprocessor::Request& request, const HandlerOptions& options) {
  switch (request.tp()) {
    case kQueryRequest:
      return MakeQueryHandler(request.data(), options);
    case kAnalyzeRequest:
      return MakeAnalyzeHandler(request.data(), options);
    case kChecksumRequest:
      return MakeChecksumHandler(request.data(), options);
    default:
      return Unimplemented("unsupported request type {}", request.tp());
  }
}

}  // namespace

RegionTask::RegionTask(Spec spec)
    : spec_(std::move(spec)),
      clock_(spec_.options.clock),
      turn_{&spec_.header, {.fill_cache = spec_.header.fill_cache}} {}

bool RegionTask::RunSlice() {
  slice_started_ = clock_->Now();
  if (spec_.cpu != nullptr) spec_.cpu->Start();
  if (!started_ && !Prepare()) return false;
  if (!Scan(*slice_started_)) return false;
  busy_time_ += clock_->Now() - *std::exchange(slice_started_, std::nullopt);
  if (spec_.cpu != nullptr) spec_.cpu->Stop();
  return true;
}

bool RegionTask::Prepare() {
  started_ = slice_started_;
  server::RequestHeader& header = spec_.header;
  header.deadline = std::min(header.deadline, *started_ + spec_.reads->limits().max_read_time);
  spec_.options.deadline = header.deadline;
  HandlerOr handler = MakeHandler(*spec_.request, spec_.options);
  if (!handler.ok()) {
    Refuse("bad_request", Message(handler.status()));
    return false;
  }
  handler_ = *std::move(handler);
  const ScanOptions options = handler_->scan_options();
  if (server::RegionError error = CheckRanges()) {
    Fail(std::move(error));
    return false;
  }
  scanner_.emplace(RangeScanner::Source{&view_, spec_.reads, &turn_, &spec_.request->context(),
                                        spec_.request->start_ts(), std::move(spec_.ranges),
                                        spec_.span, spec_.known},
                   options);
  if (!scanner_->stopped()) first_position_ = scanner_->position();
  return true;
}

server::RegionError RegionTask::CheckRanges() const {
  if (spec_.ranges.empty()) return {};
  const server::KeySpan& span = spec_.span;
  const std::string& end = view_.region().end;
  if (!view_.Contains(span.lower)) return view_.KeyNotInRegion(span.lower);
  if (end.empty() || (!span.upper.empty() && span.upper <= end)) return {};
  return view_.KeyNotInRegion(end);
}

bool RegionTask::Scan(MonotonicTime now) {
  server::RegionError busy = now < spec_.header.deadline
                                 ? spec_.reads->CheckMemory(spec_.header, now)
                                 : server::RegionError::ServerIsBusy("deadline is exceeded");
  if (busy) {
    Fail(std::move(busy));
    return false;
  }
  // A page holds at least one batch, or the client would ask for it for ever.
  for (bool page_full = false; !scanner_->stopped() && !handler_->done() && !page_full;) {
    const MonotonicTime begin = clock_->Now();
    const uint64_t bytes_before = scanner_->bytes();
    const std::span<const Record> records = scanner_->Next(handler_->NextBatchRows());
    const MonotonicTime scanned = clock_->Now();
    scan_time_ += scanned - begin;
    if (!records.empty()) {
      NoteSplitKey(records.front().key, bytes_before);
      handler_->Consume(records);
    }
    page_full = handler_->page_full() || PageIsDue(scanned);
    if (!page_full && scanned - now >= kSlice && !scanner_->stopped()) return true;
  }
  Finish();
  return false;
}

bool RegionTask::paged() const {
  return spec_.options.page_rows > 0 && spec_.request->tp() == kQueryRequest;
}

// Keeps a key in the second half of what has been read.
void RegionTask::NoteSplitKey(std::string_view key, uint64_t bytes_before) {
  const uint64_t least = std::min<uint64_t>(kMinSplitBytes, spec_.options.memory_limit / 2);
  if (paged() || bytes_before < std::max(least, 2 * bytes_before_split_key_)) return;
  split_key_ = key;
  bytes_before_split_key_ = bytes_before;
}

// A slow query then makes progress page by page, where a missed deadline would start it again.
bool RegionTask::PageIsDue(MonotonicTime now) const {
  return paged() && (busy_time_ + (now - *slice_started_) > kMaxPageWork ||
                     now - *started_ > spec_.header.deadline - now);
}

void RegionTask::Finish() {
  if (scanner_->failure()) return Fail(std::move(scanner_->failure()));
  // A lock beyond the rows that a LIMIT wanted does not matter.
  if (scanner_->conflict() && !handler_->done()) return ReportConflict(*scanner_->conflict());
  if (!scanner_->stopped() && !handler_->done()) {
    std::string from = std::move(first_position_);
    std::string to = scanner_->position();
    if (handler_->scan_options().reverse) std::swap(from, to);
    response_.mutable_range()->set_start(std::move(from));
    response_.mutable_range()->set_end(std::move(to));
  }
  absl::StatusOr<std::string> data = handler_->Finish(scan_time_);
  if (!data.ok()) return Refuse("other", Message(data.status()));
  response_.set_data(*std::move(data));
  Reply();
}

void RegionTask::ReportConflict(const server::KeyError& conflict) {
  if (conflict.has_locked()) {
    *response_.mutable_locked() = conflict.locked();
    return Reply("meet_lock");
  }
  // TiDB looks for the first two words, and retries the statement at a newer timestamp.
  Refuse("other", fmt::format("write conflict: the key {} has changed since {}",
                              Hex(conflict.conflict().key()), spec_.request->start_ts()));
}

void RegionTask::Fail(server::StorageError error) {
  if (!error.is_region()) return Refuse("other", error.AbortText());
  response_.set_allocated_region_error(error.region().Release());
  Reply("region_error");
}

void RegionTask::Refuse(std::string_view reason, std::string_view message) {
  response_.Clear();
  response_.set_other_error(std::string(message));
  Reply(reason);
}

void RegionTask::Reply(std::string_view failure_reason) {
  const MonotonicTime now = clock_->Now();
  if (slice_started_) busy_time_ += now - *slice_started_;
  if (spec_.cpu != nullptr) spec_.cpu->Stop();
  const RequestFigures figures{
      .total = now - spec_.header.begin,
      .waiting = started_.value_or(now) - spec_.header.begin,
      .busy = busy_time_,
      .scanning = scan_time_,
      .rows = scanner_ ? scanner_->rows() : 0,
      .bytes = scanner_ ? scanner_->bytes() : 0,
      .versions = scanner_ ? scanner_->versions_seen() : 0,
      .reply_bytes = response_.data().size(),
  };
  figures.Describe(response_.mutable_exec_details_v2());
  spec_.metrics->Record(spec_.request->tp(), figures, failure_reason);
  // Quotas charge the time from read_begin to read_end.
  if (server::RequestTrace* trace = spec_.header.trace; trace != nullptr) {
    trace->read_end = trace->read_end + busy_time_;
  }
  if (handler_ == nullptr || !handler_->out_of_memory()) split_key_.clear();
  // The request goes away with the reply, and the snapshot should not wait for the task to.
  scanner_.reset();
  handler_.reset();
  view_ = server::RegionView();
  std::move(spec_.done)(std::move(response_), std::move(split_key_));
}

}  // namespace tikv::copr
