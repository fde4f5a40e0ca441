// Registry: a store's feed streams and subscriptions, and the memory that they take.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include "lib/env/executor.h"
#include "lib/log/logger.h"
#include "lib/metrics/metrics.h"
#include "server/cdc/feed_stream.h"
#include "server/cdc/inbox.h"
#include "server/port/region_admin.h"
#include "server/storage/raw/raw_codec.h"
#include "server/storage/txn/safe_points.h"

namespace tikv::server::cdc {

// All must outlive the feed, and the threads are stopped before it is destroyed.
struct FeedDependencies {
  uint64_t cluster_id = 0;
  StoreId store;
  ApiVersion api = ApiVersion::kV1;
  RegionAdmin* regions = nullptr;
  const engine::KvEngine* engine = nullptr;
  SafePointGuard* safe_points = nullptr;
  // As Resolver::ClosedTs.  Null: the store closes no timestamps, so it serves only raw feeds.
  std::function<uint64_t(RegionId, PeerId)> closed_ts;
  std::function<int()> cluster_format;
  Clock* clock = nullptr;
  Executor* strand = nullptr;     // May wait for the disk.
  TaskRunner* scanner = nullptr;  // Likewise, and for longer.
  metrics::Registry* metrics = nullptr;
  log::Logger log;
  const PushedTransactions* pushed = nullptr;
};

// The GC safe point of the rows if it is above their `after_ts`, and else 0.
uint64_t SafePointAbove(const SafePointGuard& safe_points, const RowSelection& rows);

// Every subscription in it is watched by the inbox and is not kEnded.  A quarter of the memory
// quota is the inbox's, a quarter is for unread messages, and half is for subscriptions and their
// locks.  One tenant may use an eighth of the latter two.  Belongs to the feed's strand.
class Registry {
 public:
  Registry(const FeedDependencies* deps, Inbox* inbox);
  // Tasks that never ran may outlive the budget with their subscriptions.
  ~Registry() { CloseAll(); }

  void SetMemoryQuota(size_t bytes);

  void Open(uint64_t id, std::unique_ptr<FeedSink> sink, bool multiplexed,
            const std::string& tenant);
  void Close(uint64_t id);
  void CloseAll();
  FeedStream* Find(uint64_t id);  // Null once it is closed.
  std::map<uint64_t, FeedStream>& streams() { return streams_; }

  // Null if it was refused, which the stream is told.
  SubscriptionPtr Add(FeedStream* stream, const cdcpb::ChangeDataRequest& request);
  // Without an error, the consumer hears nothing.  Does nothing to one that has ended.
  void End(SubscriptionPtr subscription, std::optional<cdcpb::Error> error);
  // A copy, so that they may be ended meanwhile.
  std::vector<SubscriptionPtr> Of(RegionId region) const;
  size_t size() const { return size_; }

  // The stream of a subscription that has not ended.  What is added to it is sent after the tasks
  // that are on the strand now.
  FeedStream& Output(const Subscription& subscription) { return Output(subscription.stream); }
  // Whether about `bytes` more may be sent to a consumer that may be `max_pending` bytes behind.
  bool HasRoom(const FeedStream& stream, size_t max_pending, size_t bytes = 0);
  void UpdateMetrics();

 private:
  FeedStream& Output(FeedStream* stream);
  std::optional<cdcpb::Error> Check(const FeedStream& stream,
                                    const cdcpb::ChangeDataRequest& request, bool raw);
  void SetLimits(FeedShare* share);
  // Whether unread messages take more than a `divisor`th of the share's budget, or of the store's.
  bool OutputExceeds(const FeedShare& share, size_t divisor);
  void MeasureOutput();

  const FeedDependencies& deps_;
  Inbox& inbox_;
  MemoryBudget state_;
  MemoryBudget output_;  // Raised by each event, and lowered only by MeasureOutput.
  // By tenant, and "" for all others.  They stay, because ended subscriptions may refer to them.
  std::map<std::string, FeedShare> shares_;
  // MeasureOutput visits every stream, so it waits for one of these.
  MonotonicTime next_measurement_;
  size_t next_measurement_bytes_ = 0;
  std::map<uint64_t, FeedStream> streams_;
  std::unordered_map<uint64_t, std::vector<SubscriptionPtr>> by_region_;
  size_t size_ = 0;
  std::vector<FeedStream*> dirty_;

  metrics::Gauge& regions_gauge_;
  metrics::Gauge& memory_gauge_;
  metrics::Gauge& quota_gauge_;
  metrics::Family<metrics::Counter>& errors_;
};

}  // namespace tikv::server::cdc
