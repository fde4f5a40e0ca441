// Timestamps from PD's Tso stream.
#pragma once

#include <deque>
#include <functional>
#include <memory>

#include "client/txn/context.h"
#include "lib/pdchannel/pd_channel.h"

namespace tikv::client {

// One request is in flight at a time; all who ask meanwhile share the next one.  Waiters outlive a
// broken stream, until their timeout.  Runs on the strand of the channel.
class TsoStream final : public TimestampSource {
 public:
  // What it needs of a PdChannel.
  struct Channel {
    std::function<std::shared_ptr<pdchannel::PdStream>(std::unique_ptr<pdchannel::PdStreamHandler>)>
        open;
    std::function<ClusterId()> cluster_id;
  };

  // The strand must be stopped before this object is destroyed.
  TsoStream(Channel channel, Executor* strand, Clock* clock, Duration timeout)
      : channel_(std::move(channel)), strand_(strand), clock_(clock), timeout_(timeout) {}

  void Next(Callback<absl::StatusOr<uint64_t>> done) override;

 private:
  class Handler;
  struct Waiter {
    MonotonicTime deadline;
    Callback<absl::StatusOr<uint64_t>> done;
  };

  void Send();
  void OnMessage(std::string_view message);
  void OnBroken(const absl::Status& reason);
  void Watch();
  void CheckTimeouts();

  const Channel channel_;
  Executor* const strand_;
  Clock* const clock_;
  const Duration timeout_;

  std::shared_ptr<pdchannel::PdStream> stream_;  // Null until it is needed.
  std::deque<Waiter> waiters_;                   // Oldest first.
  size_t requested_ = 0;                         // The count of the request in flight.
  size_t expired_ = 0;                           // How many of those have stopped waiting.
  MonotonicTime requested_at_;
  bool watching_ = false;
  uint64_t newest_ = 0;
  absl::Status last_failure_;
};

}  // namespace tikv::client
