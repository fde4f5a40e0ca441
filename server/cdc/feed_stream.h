// FeedStream: one call of EventFeed, its subscriptions and the message that is being filled for it.
#pragma once

#include <array>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "server/cdc/subscription.h"

namespace tikv::server::cdc {

// Where a stream's messages go.  Calls after its end do nothing.
class FeedSink {
 public:
  virtual ~FeedSink() = default;
  // Never waits.  Returns the message's size.
  virtual size_t Send(const cdcpb::ChangeDataEvent& message) = 0;
  // Of sent messages that the consumer has yet to take.
  virtual size_t pending_bytes() const = 0;
  // The feed is ready for the next requests.
  virtual void Resume() = 0;
  // Ends the call after what was sent.
  virtual void Finish() = 0;
};

// The part of the memory quota that one tenant's streams may use, or all others' together.
struct FeedShare {
  MemoryBudget state;   // Subscriptions and their locks.
  MemoryBudget output;  // Unread messages.  Raised by each event as soon as it is added.
  size_t streams = 0;
  bool is_tenant = false;
};

// Events leave in the order in which they are added.  Belongs to the feed's strand.
class FeedStream {
 public:
  static constexpr size_t kMessageBytes = 256 << 10;

  FeedStream(std::unique_ptr<FeedSink> sink, bool multiplexed, FeedShare* share)
      : sink_(std::move(sink)), multiplexed_(multiplexed), share_(*share) {}

  // The first version that a stream names selects the protocol's features.
  void NoteVersion(std::string_view version);
  bool checks_cluster_id() const { return version_ >= Version{5, 3, 0}; }

  void AddRow(const Subscription& to, Row row);
  // An empty list of rows, which shows the consumer that a catch-up is making progress.
  void AddHeartbeat(const Subscription& to);
  void AddError(uint64_t request_id, RegionId region, cdcpb::Error error);
  // Sends each subscription's resolved timestamp.
  void SendResolved(const std::vector<const Subscription*>& live);
  void Flush();

  size_t pending_bytes() const { return sink_->pending_bytes() + unsent_bytes_; }
  FeedShare& share() const { return share_; }
  FeedSink& sink() { return *sink_; }

  // Without multiplexing a resolved timestamp names no request, so a region has one subscription.
  using Key = std::pair<uint64_t, RegionId>;
  Key KeyOf(uint64_t request_id, RegionId region) const {
    return {multiplexed_ ? request_id : 0, region};
  }

  std::map<Key, SubscriptionPtr> subscriptions;
  // For CatchUp.  Each may hold some that have ended.
  std::list<SubscriptionPtr> waiting;
  std::vector<SubscriptionPtr> started;
  std::vector<SubscriptionPtr> parked;  // Their scans wait until the consumer reads.
  bool paused = false;                  // Its next requests wait until the consumer reads.
  bool half_closed = false;             // It is to be finished after its last subscription.
  bool dirty = false;                   // It is due for a Flush.

 private:
  using Version = std::array<uint32_t, 3>;

  cdcpb::Event* AddEvent(uint64_t request_id, RegionId region);
  void Count(size_t bytes);

  const std::unique_ptr<FeedSink> sink_;
  const bool multiplexed_;
  FeedShare& share_;
  std::optional<Version> version_;
  cdcpb::ChangeDataEvent unsent_;
  size_t unsent_bytes_ = 0;
};

}  // namespace tikv::server::cdc
