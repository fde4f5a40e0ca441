// ChangeFeed: sends a store's committed rows and resolved timestamps to their subscribers.
#pragma once

#include <atomic>
#include <memory>
#include <string>
#include <vector>

#include "server/cdc/catch_up.h"

namespace tikv::server::cdc {

// README.md has the design.  Thread-safe: every call posts to the strand and returns.
class ChangeFeed {
 public:
  static constexpr size_t kDefaultMemoryQuota = 512 << 20;

  explicit ChangeFeed(FeedDependencies deps);

  // To be subscribed to the raftstore.
  RegionObserver* observer() { return &inbox_; }
  void SetMemoryQuota(size_t bytes);
  // Call after each attempt to advance the closed timestamps.
  void OnRound();

  // Returns the stream's id.  It must be closed.  `tenant` is "" unless the caller is restricted.
  uint64_t Open(std::unique_ptr<FeedSink> sink, bool multiplexed, std::string tenant = "");
  // FeedSink::Resume says when the next ones are welcome.
  void OnRequests(uint64_t stream, std::vector<cdcpb::ChangeDataRequest> requests);
  // No more requests follow.  The stream is finished once it has no subscription.
  void OnHalfClose(uint64_t stream);
  // The consumer has taken all that was sent.
  void OnDrained(uint64_t stream);
  void Close(uint64_t stream);
  // Releases the snapshots of catch-ups, before the engine closes.  REQUIRES: the strand has
  // stopped.
  void Shutdown() { registry_.CloseAll(); }

 private:
  struct Resolved {
    SubscriptionPtr subscription;
    uint64_t ts = 0;
  };

  void Handle(FeedStream* stream, const cdcpb::ChangeDataRequest& request);
  void Proceed(FeedStream* stream);

  void Drain();
  void OnChange(const SubscriptionPtr& s, ReplicaChange change);
  void OnTxnCommands(const SubscriptionPtr& s, const RegionEvent& event, RowReader* reader);
  void OnRawCommands(const SubscriptionPtr& s, const RegionEvent& event);
  bool Send(const SubscriptionPtr& s, Row row);
  void OnCongested(const SubscriptionPtr& s);

  void Round();
  std::optional<cdcpb::Error> CheckProgress(Subscription* s, MonotonicTime now) const;
  void SendResolved(const std::vector<Resolved>& resolved);

  const FeedDependencies deps_;
  Inbox inbox_;
  std::atomic<uint64_t> next_stream_{1};
  std::atomic<size_t> open_streams_{0};
  std::atomic<bool> in_round_{false};
  metrics::Counter& live_rows_;
  metrics::Gauge& lag_ms_;
  // On the strand:
  Registry registry_{&deps_, &inbox_};
  CatchUp catch_up_{&deps_, &registry_, [this] { Drain(); }};
  MonotonicTime next_round_;
};

}  // namespace tikv::server::cdc
