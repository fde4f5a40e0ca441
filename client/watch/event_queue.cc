#include "client/watch/event_queue.h"

#include "lib/base/status.h"

namespace tikv::client {
namespace {

size_t BytesWithoutRows(const WatchEvent& event) {
  return sizeof(event) + event.start.size() + event.end.size();
}

size_t BytesToRemember(const std::string& key) { return key.size() + 80; }

}  // namespace

// ---- OrderedQueue ----

void OrderedQueue::AddEvent(WatchEvent event) {
  event_bytes_ += BytesWithoutRows(event);
  events_.push_back(std::move(event));
}

absl::StatusOr<std::vector<WatchEvent>> OrderedQueue::Take() {
  std::vector<WatchEvent> taken;
  uint64_t next_ts = 0;
  for (size_t bytes = 0;; taken_ts_ = next_ts) {
    const uint64_t row_ts = rows_.First() != nullptr ? rows_.First()->commit_ts : UINT64_MAX;
    next_ts = std::min(row_ts, events_.empty() ? UINT64_MAX : events_.front().timestamp);
    if (next_ts > position_ || bytes >= batch_bytes_) break;
    if (next_ts == row_ts) {
      ASSIGN_OR_RETURN(taken.emplace_back(), TakeTransaction(&bytes));
      continue;
    }
    bytes += BytesWithoutRows(events_.front());
    event_bytes_ -= BytesWithoutRows(events_.front());
    taken.push_back(std::move(events_.front()));
    events_.pop_front();
  }
  // Among the things that share a timestamp there is no position to resume from.
  const uint64_t position = std::min(position_, next_ts - 1);
  if (position >= taken_ts_ && position > reported_) {
    taken.push_back({.kind = WatchEvent::Kind::kProgress, .timestamp = position});
    reported_ = position;
  }
  return taken;
}

absl::StatusOr<WatchEvent> OrderedQueue::TakeTransaction(size_t* bytes) {
  WatchEvent event{
      .kind = WatchEvent::Kind::kTransaction, .timestamp = rows_.First()->commit_ts, .more = true};
  const uint64_t start_ts = rows_.First()->start_ts;
  for (const size_t limit = *bytes + batch_bytes_; event.more && *bytes < limit;) {
    ASSIGN_OR_RETURN(event.rows.emplace_back(), rows_.Pop());
    *bytes += BytesOf(event.rows.back());
    const WatchRow* next = rows_.First();
    event.more =
        next != nullptr && next->commit_ts == event.timestamp && next->start_ts == start_ts;
  }
  return event;
}

// ---- ImmediateQueue ----

absl::Status ImmediateQueue::AddRow(uint64_t subscription, bool live, WatchRow row) {
  if (!live) {
    std::unique_ptr<RowBuffer>& rows = catch_ups_[subscription];
    if (rows == nullptr) rows = std::make_unique<RowBuffer>(&space_);
    return rows->Add(std::move(row));
  }
  if (items_.empty() || items_.back().event.rows.empty() || items_.back().bytes >= batch_bytes_) {
    AddEvent({.kind = WatchEvent::Kind::kRows});
  }
  items_.back().bytes += BytesOf(row);
  item_bytes_ += BytesOf(row);
  items_.back().event.rows.push_back(std::move(row));
  return absl::OkStatus();
}

void ImmediateQueue::OnLive(uint64_t subscription) {
  if (auto rows = catch_ups_.extract(subscription)) {
    items_.push_back(
        {.event = {.kind = WatchEvent::Kind::kRows}, .catch_up = std::move(rows.mapped())});
  }
}

void ImmediateQueue::AddEvent(WatchEvent event) {
  const size_t bytes = BytesWithoutRows(event);
  item_bytes_ += bytes;
  items_.push_back({std::move(event), bytes});
}

void ImmediateQueue::Advance(uint64_t position) {
  if (position <= std::exchange(position_, position)) return;
  if (items_.empty() || items_.back().event.kind != WatchEvent::Kind::kProgress) {
    AddEvent({.kind = WatchEvent::Kind::kProgress});
  }
  items_.back().event.timestamp = position;
}

absl::StatusOr<std::vector<WatchEvent>> ImmediateQueue::Take() {
  std::vector<WatchEvent> taken;
  for (size_t bytes = 0; !items_.empty() && (bytes < batch_bytes_ || taken.empty());) {
    ASSIGN_OR_RETURN(WatchEvent event, TakeFirst(&bytes));
    if (event.kind == WatchEvent::Kind::kProgress) ForgetUpTo(event.timestamp);
    std::erase_if(event.rows, [this](const WatchRow& row) { return IsRepeated(row); });
    if (event.kind != WatchEvent::Kind::kRows || !event.rows.empty()) {
      taken.push_back(std::move(event));
    }
  }
  return taken;
}

absl::StatusOr<WatchEvent> ImmediateQueue::TakeFirst(size_t* bytes) {
  Item& item = items_.front();
  WatchEvent event = std::exchange(item.event, {.kind = WatchEvent::Kind::kRows});
  if (item.catch_up != nullptr) {
    for (const size_t limit = *bytes + batch_bytes_; item.catch_up->First() != nullptr;) {
      if (*bytes >= limit) return event;
      ASSIGN_OR_RETURN(event.rows.emplace_back(), item.catch_up->Pop());
      *bytes += BytesOf(event.rows.back());
    }
  }
  *bytes += item.bytes;
  item_bytes_ -= item.bytes;
  items_.pop_front();
  return event;
}

// A key's versions are taken in order and without holes, so its newest stands for all.
bool ImmediateQueue::IsRepeated(const WatchRow& row) {
  if (const auto it = newest_taken_.find(row.key); it != newest_taken_.end()) {
    return row.commit_ts <= std::exchange(it->second, std::max(it->second, row.commit_ts));
  }
  if (dedupe_bytes_ + BytesToRemember(row.key) <= dedupe_limit_) {
    dedupe_bytes_ += BytesToRemember(row.key);
    newest_taken_.emplace(row.key, row.commit_ts);
  }
  return false;
}

void ImmediateQueue::ForgetUpTo(uint64_t position) {
  std::erase_if(newest_taken_, [&](const auto& entry) {
    if (entry.second > position) return false;
    dedupe_bytes_ -= BytesToRemember(entry.first);
    return true;
  });
}

}  // namespace tikv::client
