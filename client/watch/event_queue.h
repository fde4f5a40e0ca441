// EventQueue: turns what the subscriptions receive into the events of one WatchMode.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <unordered_map>
#include <vector>

#include "client/watch/row_buffer.h"

namespace tikv::client {

// A subscription sends rows above its span's resolved timestamp in any order until it is live, and
// then in commit order for each key.  It may repeat what an earlier one has sent.  After an error,
// a queue can only be destroyed.  Not thread-safe.
class EventQueue {
 public:
  virtual ~EventQueue() = default;

  virtual absl::Status AddRow(uint64_t subscription, bool live, WatchRow row) = 0;
  virtual void OnLive(uint64_t /*subscription*/) {}
  virtual void OnEnded(uint64_t /*subscription*/) {}
  // An event without rows.  REQUIRES: their timestamps ascend, and Advance follows if they have
  // one.
  virtual void AddEvent(WatchEvent event) = 0;
  // All rows and events up to `position` have been added.
  virtual void Advance(uint64_t position) = 0;

  // The events that are due, up to about the batch size; perhaps none.
  virtual absl::StatusOr<std::vector<WatchEvent>> Take() = 0;
  // Of all that waits, in memory or in files.
  virtual uint64_t bytes() const = 0;
};

// WatchMode::kOrdered.
class OrderedQueue final : public EventQueue {
 public:
  // `space` must outlive it.
  OrderedQueue(RowSpace* space, size_t batch_bytes)
      : space_(*space), batch_bytes_(batch_bytes), rows_(space) {}

  absl::Status AddRow(uint64_t, bool, WatchRow row) override { return rows_.Add(std::move(row)); }
  void AddEvent(WatchEvent event) override;
  void Advance(uint64_t position) override { position_ = position; }
  absl::StatusOr<std::vector<WatchEvent>> Take() override;
  uint64_t bytes() const override { return space_.bytes() + event_bytes_; }

 private:
  absl::StatusOr<WatchEvent> TakeTransaction(size_t* bytes);

  const RowSpace& space_;
  const size_t batch_bytes_;
  RowBuffer rows_;
  std::deque<WatchEvent> events_;
  size_t event_bytes_ = 0;
  uint64_t position_ = 0;
  uint64_t reported_ = 0;  // The last position taken.
  uint64_t taken_ts_ = 0;  // Of the last other event taken.
};

// WatchMode::kImmediate, and raw keys.
class ImmediateQueue final : public EventQueue {
 public:
  // `space` must outlive it.  Up to `dedupe_bytes` remember which rows above the position were
  // taken; those that do not fit may be repeated.
  ImmediateQueue(RowSpace* space, size_t batch_bytes, size_t dedupe_bytes)
      : space_(*space), batch_bytes_(batch_bytes), dedupe_limit_(dedupe_bytes) {}

  absl::Status AddRow(uint64_t subscription, bool live, WatchRow row) override;
  void OnLive(uint64_t subscription) override;
  // An unfinished catch-up may lack a key's older versions, so none of it is delivered.
  void OnEnded(uint64_t subscription) override { catch_ups_.erase(subscription); }
  void AddEvent(WatchEvent event) override;
  void Advance(uint64_t position) override;
  absl::StatusOr<std::vector<WatchEvent>> Take() override;
  uint64_t bytes() const override { return space_.bytes() + item_bytes_; }

 private:
  struct Item {
    WatchEvent event;
    size_t bytes = 0;                               // Of `event`.
    std::unique_ptr<RowBuffer> catch_up = nullptr;  // Instead of `event`.
  };
  absl::StatusOr<WatchEvent> TakeFirst(size_t* bytes);
  bool IsRepeated(const WatchRow& row);
  void ForgetUpTo(uint64_t position);

  RowSpace& space_;
  const size_t batch_bytes_;
  const size_t dedupe_limit_;
  std::map<uint64_t, std::unique_ptr<RowBuffer>> catch_ups_;  // By subscription.
  std::deque<Item> items_;
  size_t item_bytes_ = 0;
  uint64_t position_ = 0;
  std::unordered_map<std::string, uint64_t> newest_taken_;  // A commit_ts for each key.
  size_t dedupe_bytes_ = 0;
};

}  // namespace tikv::client
