// Subscriptions: keeps every key of a range subscribed to, at the stores that lead its regions.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "client/driver/backoff.h"
#include "client/watch/context.h"
#include "client/watch/flow_gate.h"
#include "client/watch/span_map.h"
#include "proto/cdcpb.pb.h"

namespace tikv::client {

// What subscriptions ask the stores for.
struct FeedOptions {
  bool raw = false;
  bool leader_only = false;
  bool old_values = false;
};

// Has one stream to each store.  A sweep locates the unclaimed spans from left to right, and
// subscribes to each at its resolved timestamp.  A subscription ends only by the store's error or
// with its stream, so its ids are free at once; its span then waits for the next sweep.
class Subscriptions {
 public:
  // None of these may destroy the caller.  Subscriptions are named by numbers that are used once.
  class Listener {
   public:
    virtual ~Listener() = default;
    // `live`: its catch-up is complete.  The row has the user's key.
    virtual void OnRow(uint64_t subscription, bool live, WatchRow row) = 0;
    virtual void OnLive(uint64_t subscription, const KeyRange& range) = 0;
    virtual void OnEnded(uint64_t subscription) = 0;
    // A message has been dealt with, and resolved_ts() may have risen.
    virtual void OnReceived() = 0;
    // Trying again would not help.  Ignore what follows.
    virtual void OnFailure(absl::Status status) = 0;
  };

  // Starts by itself.  `context` and `listener` must outlive it.
  Subscriptions(const WatchContext* context, Span whole, FeedOptions options, Listener* listener);
  ~Subscriptions();

  uint64_t resolved_ts() const { return spans_.resolved_ts(); }
  bool all_live() const { return spans_.all_claimed() && catching_up_ == 0; }
  // While paused, no message is read and no tick counts.
  void SetPaused(bool paused) { gate_->SetPaused(paused); }
  // Call it every WatchTuning::tick.  Gives up silent streams, and returns the live spans that have
  // stood still for another lock_patience.
  std::vector<Span> Tick();
  // As Watcher::Obstacle.
  std::string Obstacle() const;

 private:
  struct Subscription {
    uint64_t number;
    Span span;
    bool live = false;
    Duration stalled{0};
  };
  // Region and request id.  The latter is 1, except where a merge left a region with several spans.
  using Ids = std::pair<uint64_t, uint64_t>;
  struct Store {
    uint64_t id = 0;
    std::string address;
    std::shared_ptr<rpc::ClientStream> stream;  // Null while the address is looked up.
    std::vector<std::string> unsent;            // Until then.
    std::map<Ids, Subscription> subscriptions;
    Duration silent{0};
    CallbackGuard guard;
  };
  class StreamHandler;

  void ScheduleSweep();
  void Sweep();
  void OnRegions(const absl::StatusOr<std::vector<PdRegion>>& regions);
  absl::StatusOr<KeyRange> WatchedPartOf(const metapb::Region& region) const;
  void Subscribe(const PdRegion& region, Span span);
  Store& StoreOf(uint64_t id);
  void Connect(Store* store, const absl::StatusOr<std::string>& address);

  void OnMessage(Store* store, std::string_view bytes);
  absl::Status OnEvent(Store* store, cdcpb::Event* event);
  absl::Status OnRow(Subscription* subscription, cdcpb::Event::Row* row);
  void OnResolved(Store* store, const cdcpb::ResolvedTs& resolved);
  void End(Subscription* subscription);
  void Disconnect(Store* store, const absl::Status& cause);

  const WatchContext& context_;
  const KeyRange range_;
  const KeyRange pd_range_;
  const FeedOptions options_;
  Listener& listener_;
  const std::shared_ptr<FlowGate> gate_;
  SpanMap spans_;
  std::map<uint64_t, Store> stores_;  // By id.
  uint64_t last_number_ = 0;
  size_t catching_up_ = 0;
  std::string last_failure_;

  // kThrottled: too many catch-ups are under way.
  enum class SweepState { kIdle, kBusy, kThrottled } sweep_ = SweepState::kBusy;
  std::string sweep_from_;
  std::set<uint64_t> unreachable_;  // Stores that the present sweep passes over.
  Backoff backoff_;
  CallbackGuard guard_;
};

}  // namespace tikv::client
