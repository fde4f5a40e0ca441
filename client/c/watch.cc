// The watches of tikv.h.
#include <thread>

#include "client/c/future.h"

namespace tikv::client {

// A Watcher whose events go to futures.  Thread-safe.
class SharedWatch : public std::enable_shared_from_this<SharedWatch> {
 public:
  SharedWatch(std::shared_ptr<SharedClient> client, std::unique_ptr<Watcher> watcher)
      : client_(std::move(client)), watcher_(std::move(watcher)) {}

  // On the client's strand.  Futures are cancelled there too, so none is given events too late.
  void Next(const FuturePtr& future) {
    if (const absl::Status status = Enlist(future); !status.ok()) future->Finish(status);
  }

  void Close() {
    std::unique_ptr<Watcher> watcher;
    FuturePtr waiting;
    {
      const MutexLock lock(&mutex_);
      watcher = std::move(watcher_);
      waiting = std::move(waiting_);
    }
    // Not on this thread, which may hold a mutex that the callback takes.
    if (waiting != nullptr) client_->strand().Post([waiting] { waiting->Finish(Closed("watch")); });
    // Destroying it waits for its thread.
    if (Future::InCallback() || client_->strand().InThread())
      std::thread([last = std::move(watcher)] {}).detach();
  }

 private:
  absl::Status Enlist(const FuturePtr& future) {
    const MutexLock lock(&mutex_);
    if (watcher_ == nullptr) return Closed("watch");
    if (waiting_ != nullptr && !waiting_->ready())
      return FailedPrecondition("the watch is already being read");
    waiting_ = future;
    watcher_->WhenReady([self = shared_from_this(), future] {
      self->client_->strand().Post([self, future] {
        if (!future->ready()) future->Finish(self->TakeEvents());
      });
    });
    return absl::OkStatus();
  }

  absl::StatusOr<std::vector<WatchEvent>> TakeEvents() {
    const MutexLock lock(&mutex_);
    waiting_ = nullptr;
    return watcher_ == nullptr ? Closed("watch") : watcher_->Next({});
  }

  const std::shared_ptr<SharedClient> client_;
  Mutex mutex_;
  std::unique_ptr<Watcher> watcher_ ABSL_GUARDED_BY(mutex_);
  FuturePtr waiting_ ABSL_GUARDED_BY(mutex_);
};

CallResult::CallResult(std::vector<WatchEvent> happened) : events(std::move(happened)) {
  static_assert(static_cast<int>(WatchEvent::Kind::kGap) == TIKV_EVENT_GAP);
  for (const WatchEvent& event : events) {
    for (const WatchRow& row : event.rows) {
      row_views.push_back({BytesOf(row.key), row.value ? BytesOf(*row.value) : tikv_bytes{"", 0},
                           BytesOf(row.old_value), row.start_ts, row.commit_ts, row.expires_at,
                           !row.value});
    }
  }
  const tikv_watch_row* rows = row_views.data();
  for (const WatchEvent& event : events) {
    event_views.push_back({static_cast<tikv_event_kind>(event.kind), event.more, event.timestamp,
                           rows, event.rows.size(), BytesOf(event.start), BytesOf(event.end),
                           event.epoch.c_str()});
    rows += event.rows.size();
  }
}

}  // namespace tikv::client

using namespace tikv;          // NOLINT: the C functions cannot be inside.
using namespace tikv::client;  // NOLINT

struct tikv_watch final : Handle {  // NOLINT(readability-identifier-naming)
  tikv_watch(const std::shared_ptr<SharedClient>& client, std::unique_ptr<Watcher> watcher)
      : Handle(client), watch(std::make_shared<SharedWatch>(client, std::move(watcher))) {
    client->AtClose(this, std::bind_front(&SharedWatch::Close, watch));
  }
  ~tikv_watch() override {
    client->Forget(this);
    watch->Close();
  }

  const std::shared_ptr<SharedWatch> watch;
};

namespace {

absl::StatusOr<WatchOptions> WatchOptionsOf(const SharedClient& client, KeyRange range,
                                            const tikv_watch_options* given) {
  if (client.raw() != nullptr && given != nullptr)
    return InvalidArgument("a raw watch has no options");
  ASSIGN_OR_RETURN(const tikv_watch_options c, ReadOptions(given));
  WatchOptions options{.start = std::move(range.start),
                       .end = std::move(range.end),
                       .from = c.after,
                       .mode = c.immediate ? WatchMode::kImmediate : WatchMode::kOrdered,
                       .snapshot = c.snapshot,
                       .old_values = c.old_values,
                       .gc_hold = CopyOf(c.gc_hold),
                       .epoch = CopyOf(c.epoch)};
  if (c.gc_hold_ttl_s != 0) options.gc_hold_ttl = std::chrono::seconds(c.gc_hold_ttl_s);
  return options;
}

absl::Status NoThread(const std::system_error& error) {
  return ResourceExhausted("cannot start the watch's thread: {}", error.what());
}

// Blocks.
absl::StatusOr<std::unique_ptr<tikv_watch>> OpenWatch(const std::shared_ptr<SharedClient>& client,
                                                      const WatchOptions& options) try {
  ASSIGN_OR_RETURN(std::unique_ptr<Watcher> watcher,
                   client->raw() != nullptr
                       ? Watcher::OpenRaw(client->raw()->options(), options.start, options.end)
                       : Watcher::Open(client->txn_options(), options));
  return std::make_unique<tikv_watch>(client, std::move(watcher));
} catch (const std::system_error& error) {
  return NoThread(error);
}

}  // namespace

tikv_future* tikv_watch_open(tikv_client* client, tikv_range range,
                             const tikv_watch_options* options) {
  if (client == nullptr) return Future::Failed(NullHandle());
  const absl::StatusOr<WatchOptions> wanted =
      WatchOptionsOf(*client->client, CopyOf(range), options);
  if (!wanted.ok()) return Future::Failed(wanted.status());
  // Started from the strand, the thread takes no signals either.
  return StartOnStrand(
      client, [shared = client->client, wanted = *wanted](const FuturePtr& future) {
        try {
          std::thread([future, shared, wanted] {
            shared->strand().Post(std::bind_front(Finishing(future), OpenWatch(shared, wanted)));
          }).detach();
        } catch (const std::system_error& error) {
          future->Finish(NoThread(error));
        }
      });
}

tikv_watch* tikv_future_take_watch(tikv_future* future) { return future->Take<tikv_watch>(); }

tikv_future* tikv_watch_next(tikv_watch* watch) {
  if (watch == nullptr) return Future::Failed(NullHandle());
  return StartOnStrand(watch, std::bind_front(&SharedWatch::Next, watch->watch));
}

size_t tikv_future_events(tikv_future* future, const tikv_watch_event** events) {
  const std::vector<tikv_watch_event>& views = future->result().event_views;
  *events = views.data();
  return views.size();
}

void tikv_watch_destroy(tikv_watch* watch) { Destroy(watch); }
