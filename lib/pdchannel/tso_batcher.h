// TsoBatcher: timestamps from PD's Tso stream.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <optional>

#include "lib/base/mutex.h"
#include "lib/pdchannel/pd_channel.h"

namespace tikv::pdchannel {

// How a TsoBatcher treats callers that PD keeps waiting.
struct TsoOptions {
  // The pointers must outlive the batcher.
  struct Timeout {
    Duration limit;    // Then a caller gets DeadlineExceeded.
    Executor* strand;  // That of the channel.
    Clock* clock;
  };

  size_t max_waiting = SIZE_MAX;  // Further callers get Unavailable.
  // With it, a request is also repeated after an invalid reply, after one whose timestamps are not
  // above all earlier ones, and on a new stream when PD stays silent.  Without it there is no
  // timer: callers wait as long as it takes, and get Unavailable after an invalid reply.
  std::optional<Timeout> timeout = std::nullopt;
};

// One request is in flight at a time; all who ask meanwhile share the next one.  What a broken
// stream had under way is asked again on the next.  Thread-safe.  Create it with make_shared; its
// destruction drops the callbacks that wait.
class TsoBatcher : public std::enable_shared_from_this<TsoBatcher> {
 public:
  // What it needs of a PdChannel.
  struct Channel {
    static Channel Of(PdChannel* channel);

    std::function<std::shared_ptr<PdStream>(std::unique_ptr<PdStreamHandler>)> open;
    std::function<ClusterId()> cluster_id;
  };

  TsoBatcher(Channel channel, TsoOptions options)
      : channel_(std::move(channel)), options_(options) {}

  // A timestamp above all that PD had handed out, to anyone, before this call.  `done` runs on the
  // channel's strand, or inside the call if too many wait.
  void Next(Callback<absl::StatusOr<uint64_t>> done);

 private:
  class Handler;
  struct Waiter {
    MonotonicTime deadline;
    Callback<absl::StatusOr<uint64_t>> done;
  };

  void OnOpen();
  void OnMessage(std::string_view message);
  void OnBroken(const absl::Status& reason);
  void CheckTimeouts();

  void Send() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // The largest timestamp of a valid reply.
  absl::StatusOr<uint64_t> ReadReply(std::string_view message) const
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Abandon(const absl::Status& reason) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Watch() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const Channel channel_;
  const TsoOptions options_;

  Mutex mutex_;
  std::shared_ptr<PdStream> stream_ ABSL_GUARDED_BY(mutex_);  // Null until it is needed.
  std::deque<Waiter> waiters_ ABSL_GUARDED_BY(mutex_);        // Oldest first.
  // The count of the request in flight.  It is for the first waiters, and for `expired_` that have
  // stopped waiting.
  size_t requested_ ABSL_GUARDED_BY(mutex_) = 0;
  size_t expired_ ABSL_GUARDED_BY(mutex_) = 0;
  MonotonicTime requested_at_ ABSL_GUARDED_BY(mutex_);
  bool watching_ ABSL_GUARDED_BY(mutex_) = false;
  uint64_t newest_ ABSL_GUARDED_BY(mutex_) = 0;
  absl::Status last_failure_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace tikv::pdchannel
