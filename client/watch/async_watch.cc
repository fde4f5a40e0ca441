#include "client/watch/async_watch.h"

#include <algorithm>
#include <optional>
#include <set>

#include "client/driver/refusal.h"
#include "client/txn/context.h"
#include "client/txn/errors.h"
#include "client/watch/change_log.h"
#include "client/watch/event_queue.h"
#include "client/watch/snapshot_pager.h"
#include "client/watch/subscriptions.h"
#include "lib/base/check.h"
#include "lib/base/status.h"
#include "protocol/history_epoch.h"

namespace tikv::client {
namespace {

absl::Status CheckWatchOptions(const WatchOptions& options) {
  if (!RangeSet::Before(options.start, options.end)) {
    return InvalidArgument("the range is empty: its end must be above its start");
  }
  if (std::max(options.start.size(), options.end.size()) > (16 << 10)) {
    return InvalidArgument("the start or end of the range is longer than 16 KiB");
  }
  if (options.snapshot && options.all_keyspaces) {
    return InvalidArgument("a watch of all keyspaces cannot begin with a snapshot");
  }
  if (options.gc_hold.size() > 128) return InvalidArgument("a GC hold's name has up to 128 bytes");
  if (options.gc_hold_ttl.count() < 1 || options.gc_hold_ttl > kMaxTimeout) {
    return InvalidArgument("a GC hold's TTL must be between a second and a year");
  }
  if (options.memory_bytes == 0) return InvalidArgument("the memory limit must not be 0");
  return absl::OkStatus();
}

// Whether a failed call to PD or a store would fail again.
bool EndsWatch(const absl::Status& status) {
  return absl::IsOutOfRange(status) || absl::IsInvalidArgument(status) ||
         absl::IsDataLoss(status) || absl::IsUnimplemented(status) || IsRefusal(status) ||
         ErrorOf(status) == TxnError::kTooLarge;
}

}  // namespace

// The position passes three stages: the subscriptions' resolved timestamp, what the change log
// allows of that, and what the user has taken from the queue.
class AsyncWatch::Impl final : Subscriptions::Listener {
 public:
  Impl(const WatchContext& context, WatchOptions options, bool raw)
      : context_(context),
        options_(std::move(options)),
        raw_(raw),
        range_{context.codec->Key(options_.start), context.codec->RangeEnd(options_.end)},
        space_(options_.memory_bytes, context.files, options_.spill_dir, context.random,
               options_.spill_bytes) {
    const size_t batch = context.tuning.batch_bytes;
    if (raw || options_.mode == WatchMode::kImmediate) {
      queue_ =
          std::make_unique<ImmediateQueue>(&space_, batch, raw ? 0 : options_.memory_bytes / 4);
    } else {
      queue_ = std::make_unique<OrderedQueue>(&space_, batch);
    }
  }

  void Start(Callback<absl::Status> done) {
    started_ = std::move(done);
    if (absl::Status status = CheckWatchOptions(options_); !status.ok() || raw_) {
      return FinishStart(std::move(status));
    }
    context_.cluster->Timestamp(guard_([this](const absl::StatusOr<uint64_t>& now) {
      if (!now.ok()) return FinishStart(now.status());
      context_.cluster->ReadChangeLog(
          0, guard_([this, now](const auto& page) { OnFirstPage(page, *now); }));
    }));
  }

  void Next(Callback<Events> done) {
    CHECK(reader_ == nullptr) << "another Next is pending";
    reader_ = std::move(done);
    consumed_ = delivered_;
    Wake();
  }

  std::string Obstacle() const {
    if (!last_failure_.empty()) return last_failure_;
    if (log_ && log_->blocker()) {
      return fmt::format("{} from key {} is under way, or its outcome is unknown",
                         log_->blocker()->deletion ? "a range deletion" : "an import",
                         Quoted(context_.codec->User(log_->blocker()->start)));
    }
    return feed_ ? feed_->Obstacle() : "";
  }

 private:
  // ---- starting ----

  void OnFirstPage(const absl::StatusOr<ChangeLogPage>& page, uint64_t now) {
    absl::Status status = page.ok() ? FixPosition(*page, now) : page.status();
    if (!status.ok() || options_.gc_hold.empty()) return FinishStart(std::move(status));
    HoldGc([this](const absl::Status& held) { FinishStart(held); });
  }

  absl::Status FixPosition(const ChangeLogPage& page, uint64_t now) {
    const auto epoch = protocol::HistoryEpoch::Decode(page.history, context_.cluster->id());
    epoch_ = epoch.id;
    delivered_ = options_.from != 0 ? options_.from : now;
    if (options_.from != 0 && !options_.snapshot) {  // A snapshot replaces what was seen before.
      ASSIGN_OR_RETURN(delivered_, epoch.Resume(options_.epoch, options_.from));
    }
    if (delivered_ > now)
      return InvalidArgument("timestamp {} is in the future; the present is {}", delivered_, now);
    consumed_ = delivered_;
    log_.emplace(range_, consumed_, page);
    return absl::OkStatus();
  }

  void FinishStart(absl::Status status) {
    error_ = status;
    if (status.ok()) {
      if (raw_ || !options_.snapshot) Subscribe();
      if (!raw_ && !options_.gc_hold.empty()) RenewHoldLater();
    }
    std::exchange(started_, nullptr)(std::move(status));
  }

  void Subscribe() {
    // A given timestamp is reported only once the stores have accepted it.
    if (!raw_ && (options_.from == 0 || options_.snapshot)) queue_->Advance(consumed_);
    feed_.emplace(&context_, Span{range_, consumed_},
                  FeedOptions{.raw = raw_,
                              .leader_only = !raw_ && options_.mode == WatchMode::kImmediate,
                              .old_values = options_.old_values},
                  static_cast<Listener*>(this));
    Tick();
  }

  // ---- the reader ----

  // Delivers from a task of its own, so that the reader may destroy the watch.
  void Wake() {
    if (std::exchange(waking_, true)) return;
    context_.strand->Post(guard_([this] {
      waking_ = false;
      Deliver();
    }));
  }

  void Deliver() {
    if (!error_.ok()) {
      feed_.reset();
      queue_.reset();
      if (reader_ != nullptr) std::exchange(reader_, nullptr)(error_);
      return;
    }
    if (reader_ == nullptr) return;
    if (snapshot_.has_rows()) return DeliverSnapshot();
    if (!feed_) return ReadSnapshot();
    Events events = queue_->Take();
    if (!events.ok()) return OnFailure(events.status());
    for (WatchEvent& event : *events) {
      if (event.kind != WatchEvent::Kind::kProgress) continue;
      delivered_ = event.timestamp;
      event.epoch = epoch_;
    }
    Callback<Events> reader = events->empty() ? nullptr : std::exchange(reader_, nullptr);
    ControlFlow();
    if (reader != nullptr) std::move(reader)(std::move(events));
  }

  // A reader that waits needs more messages, however much is buffered.
  void ControlFlow() {
    feed_->SetPaused(reader_ == nullptr && queue_->bytes() > options_.memory_bytes / 2);
  }

  void ReadSnapshot() {
    if (std::exchange(scanning_, true)) return;
    context_.cluster->Scan({snapshot_.next_key(), options_.end}, consumed_, snapshot_.next_limit(),
                           context_.tuning.batch_bytes,
                           guard_([this](auto pairs) { OnSnapshotPage(std::move(pairs)); }));
  }

  void OnSnapshotPage(absl::StatusOr<std::vector<KeyValue>> pairs) {
    if (!Succeeded(pairs.status())) {
      context_.strand->PostAfter(context_.tuning.tick, guard_([this] {
                                   scanning_ = false;
                                   Wake();
                                 }));
      return;
    }
    scanning_ = false;
    snapshot_.AddPage(*std::move(pairs));
    if (snapshot_.scanned()) Subscribe();
    Wake();
  }

  void DeliverSnapshot() {
    std::vector<WatchEvent> events;
    events.push_back(
        {.kind = WatchEvent::Kind::kSnapshot, .timestamp = consumed_, .rows = snapshot_.Take()});
    std::exchange(reader_, nullptr)(std::move(events));
  }

  // ---- the feed ----

  void OnRow(uint64_t subscription, bool live, WatchRow row) override {
    // The user reads raw keys again after kLive or kGap, which covers what comes before those.
    if (!error_.ok() || (raw_ && !(live && announced_live_))) return;
    absl::Status status = queue_->AddRow(subscription, live, std::move(row));
    if (!status.ok()) OnFailure(std::move(status));
  }

  void OnLive(uint64_t subscription, const KeyRange& range) override {
    if (!raw_) return queue_->OnLive(subscription);
    if (announced_live_) {
      queue_->AddEvent({.kind = WatchEvent::Kind::kGap,
                        .start = context_.codec->User(range.start),
                        .end = context_.codec->User(range.end)});
    } else if (feed_->all_live()) {
      announced_live_ = true;
      queue_->AddEvent({.kind = WatchEvent::Kind::kLive});
    }
  }

  void OnEnded(uint64_t subscription) override { queue_->OnEnded(subscription); }

  void OnReceived() override {
    ReadLog();
    ControlFlow();
    Wake();
  }

  void OnFailure(absl::Status status) override {
    error_.Update(std::move(status));
    Wake();
  }

  // False after any failure, of this call or of the watch.
  bool Succeeded(const absl::Status& status) {
    last_failure_ = Message(status);
    if (EndsWatch(status)) OnFailure(status);
    return status.ok() && error_.ok();
  }

  // ---- the change log ----

  void ReadLog() {
    if (raw_ || reading_log_ || !error_.ok() || feed_->resolved_ts() <= logged_ts_) return;
    const uint64_t ts = feed_->resolved_ts();
    if (ts <= log_->position()) return;
    reading_log_ = true;
    context_.cluster->ReadChangeLog(
        log_->min_revision(), guard_([this, ts](absl::StatusOr<ChangeLogPage> page) {
          reading_log_ = Succeeded(page.status());
          if (!reading_log_) return;
          log_->NeedsSafePoint(*page, ts) ? CheckSafePoint(*std::move(page), ts)
                                          : Advance(*page, ts);
        }));
  }

  void CheckSafePoint(ChangeLogPage page, uint64_t ts) {
    context_.cluster->GcSafePoint(
        guard_([this, page = std::move(page), ts](const absl::StatusOr<uint64_t>& point) {
          reading_log_ = Succeeded(point.status());
          if (!reading_log_) return;
          if (*point <= log_->position()) return Advance(page, ts);
          OnFailure(MakeError(TxnError::kTooOld,
                              fmt::format("position {} is below the GC safe point {}: PD may have "
                                          "forgotten range deletions and imports after it",
                                          log_->position(), *point)));
        }));
  }

  void Advance(const ChangeLogPage& page, uint64_t ts) {
    const auto changes = log_->Advance(page, ts);
    if (!changes.ok()) return OnFailure(changes.status());
    for (const protocol::RangeChange& change : *changes) {
      queue_->AddEvent({.kind = change.deletion ? WatchEvent::Kind::kRangeDeleted
                                                : WatchEvent::Kind::kRangeImported,
                        .timestamp = change.end_ts,
                        .start = context_.codec->User(change.start),
                        .end = context_.codec->User(change.end),
                        .begin_ts = change.begin_ts});
    }
    queue_->Advance(log_->position());
    logged_ts_ = ts;
    reading_log_ = false;
    Wake();
    ReadLog();
  }

  // ---- locks and the GC hold ----

  void Tick() {
    context_.strand->PostAfter(context_.tuning.tick, guard_([this] {
                                 if (!error_.ok()) return;
                                 std::vector<Span> stalled = feed_->Tick();
                                 if (stalled_.empty()) stalled_ = std::move(stalled);
                                 ResolveLocks();
                                 Tick();
                               }));
  }

  // A failure is left to the span's next turn.
  void ResolveLocks() {
    constexpr size_t kConcurrency = 8;
    while (error_.ok() && !stalled_.empty() && resolving_.size() < kConcurrency) {
      Span span = std::move(stalled_.back());
      stalled_.pop_back();
      // An outage stalls all spans, and looking for their locks after it would wake every region.
      if (span.resolved_ts < feed_->resolved_ts()) continue;
      if (!resolving_.insert(span.range.start).second) continue;
      context_.cluster->Timestamp(guard_([this, span = std::move(span)](const auto& now) {
        // Younger locks too, or each transaction of a dead client would stall the span anew.
        const auto patience_ms =
            static_cast<uint64_t>(context_.tuning.lock_patience / std::chrono::milliseconds(1));
        const uint64_t age = patience_ms << kLogicalBits;
        const uint64_t max_ts = std::max(span.resolved_ts + age, now.value_or(0)) - age;
        context_.cluster->ResolveLocks(
            {context_.codec->User(span.range.start), context_.codec->User(span.range.end)}, max_ts,
            guard_([this, start = span.range.start](const absl::Status&) {
              resolving_.erase(start);
              context_.strand->Post(guard_([this] { ResolveLocks(); }));
            }));
      }));
    }
  }

  template <class Done>
  void HoldGc(Done done) {
    context_.cluster->HoldGc(options_.gc_hold, consumed_, options_.gc_hold_ttl, guard_(done));
  }

  void RenewHoldLater() {
    const Duration interval =
        std::min<Duration>(Duration(options_.gc_hold_ttl) / 4, std::chrono::seconds(10));
    context_.strand->PostAfter(interval, guard_([this] {
                                 if (!error_.ok()) return;
                                 HoldGc([this](const absl::Status& held) {
                                   if (EndsWatch(held)) return OnFailure(held);
                                   RenewHoldLater();
                                 });
                               }));
  }

  const WatchContext context_;
  const WatchOptions options_;
  const bool raw_;
  const KeyRange range_;
  absl::Status error_;        // Final.
  std::string last_failure_;  // Of the last call for the snapshot or the log.

  Callback<absl::Status> started_;
  Callback<Events> reader_;
  bool waking_ = false;
  std::string epoch_;
  uint64_t delivered_ = 0;  // The last position given to the reader,
  uint64_t consumed_ = 0;   // and the last one that it has come back from.

  SnapshotPager snapshot_{options_.start, context_.tuning.batch_bytes};
  bool scanning_ = false;

  RowSpace space_;
  std::unique_ptr<EventQueue> queue_;
  std::optional<Subscriptions> feed_;  // From the end of the snapshot until an error.
  bool announced_live_ = false;

  std::optional<ChangeLog> log_;
  bool reading_log_ = false;
  uint64_t logged_ts_ = 0;  // The resolved timestamp for which the log was last read.

  std::vector<Span> stalled_;
  std::set<std::string> resolving_;  // The starts of those whose locks are being resolved.
  CallbackGuard guard_;
};

AsyncWatch::AsyncWatch(const WatchContext& context, WatchOptions options, Keys keys)
    : impl_(std::make_unique<Impl>(context, std::move(options), keys == Keys::kRaw)) {}
AsyncWatch::~AsyncWatch() = default;

void AsyncWatch::Start(Callback<absl::Status> done) { impl_->Start(std::move(done)); }
void AsyncWatch::Next(Callback<Events> done) { impl_->Next(std::move(done)); }
std::string AsyncWatch::Obstacle() const { return impl_->Obstacle(); }

}  // namespace tikv::client
