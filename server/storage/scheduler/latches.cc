#include "server/storage/scheduler/latches.h"

#include <algorithm>
#include <bit>
#include <functional>
#include <utility>

#include "lib/base/check.h"

namespace tikv::server {

Latches::Guard& Latches::Guard::operator=(Guard&& other) noexcept {
  Release();
  latches_ = std::exchange(other.latches_, nullptr);
  command_ = std::move(other.command_);
  return *this;
}

void Latches::Guard::Release() {
  if (Latches* latches = std::exchange(latches_, nullptr); latches != nullptr) {
    latches->Release(*command_);
  }
  command_.reset();
}

bool Latches::Acquire(const std::vector<std::string_view>& keys, Callback<Guard>&& granted) {
  static_assert(sizeof(size_t) == 8 && Sharded<Shard>::kCount <= 8 * sizeof(ShardSet));
  auto command = std::make_shared<Command>();
  std::vector<size_t>& slots = command->slots;
  slots.reserve(keys.size());
  ShardSet shards = 0;
  for (std::string_view key : keys) {
    slots.push_back(std::hash<std::string_view>()(key));
    shards |= ShardSet{1} << ShardOf(slots.back());
  }
  std::sort(slots.begin(), slots.end());
  slots.erase(std::unique(slots.begin(), slots.end()), slots.end());

  Lock(shards);
  if (waiting_.load(std::memory_order_relaxed) >= max_waiting_ && MustWait(*command)) {
    Unlock(shards);
    return false;
  }
  if (const size_t missing = Enqueue(command); missing > 0) {
    command->missing = missing;
    command->granted = std::move(granted);
    command->waited = true;
    ++waiting_;
    Unlock(shards);
    return true;
  }
  Unlock(shards);
  std::move(granted)(Guard(this, std::move(command)));
  return true;
}

void Latches::AfterHolders(Task then) {
  struct Countdown {
    void Arrive() {
      if (--left == 0) std::move(then)();
    }
    Task then;
    std::atomic<size_t> left{1};
  };
  const auto countdown = std::make_shared<Countdown>();
  countdown->then = std::move(then);
  for (size_t i = 0; i < Sharded<Shard>::kCount; ++i) {
    Shard& shard = shards_[i];
    const MutexLock lock(&shard.mutex);
    for (auto& [slot, queue] : shard.held) {
      Command& marker = *queue.emplace_back(std::make_shared<Command>());
      marker.slots = {slot};
      marker.missing = 1;
      marker.granted = [countdown](Guard) { countdown->Arrive(); };
      ++countdown->left;
      ++waiting_;
    }
  }
  countdown->Arrive();
}

// In ascending order, as every thread does.
void Latches::Lock(ShardSet set) {
  for (; set != 0; set &= set - 1) shards_[std::countr_zero(set)].mutex.Lock();
}

void Latches::Unlock(ShardSet set) {
  for (; set != 0; set &= set - 1) shards_[std::countr_zero(set)].mutex.Unlock();
}

bool Latches::MustWait(const Command& command) {
  size_t taken = 0;
  for (const size_t slot : command.slots) taken += shards_[ShardOf(slot)].held.count(slot);
  return taken > 0;
}

// Takes the free slots and queues in the others, whose number it returns.
size_t Latches::Enqueue(const std::shared_ptr<Command>& command) {
  size_t missing = 0;
  for (const size_t slot : command->slots) {
    const auto [it, was_free] = shards_[ShardOf(slot)].held.try_emplace(slot);
    if (was_free) continue;
    it->second.push_back(command);
    ++missing;
  }
  return missing;
}

// Shard by shard: the order of commands was fixed when they queued.
void Latches::Release(const Command& command) {
  ShardSet to_run = 0;
  for (auto slot = command.slots.begin(); slot != command.slots.end();) {
    const size_t index = ShardOf(*slot);
    Shard* shard = &shards_[index];
    const MutexLock lock(&shard->mutex);
    for (; slot != command.slots.end() && ShardOf(*slot) == index; ++slot) PassOn(shard, *slot);
    if (shard->ready.empty() || shard->running) continue;
    shard->running = true;
    to_run |= ShardSet{1} << index;
  }
  for (; to_run != 0; to_run &= to_run - 1) RunReady(&shards_[std::countr_zero(to_run)]);
}

void Latches::PassOn(Shard* shard, size_t slot) {
  const auto it = shard->held.find(slot);
  CHECK(it != shard->held.end()) << "released a latch that nobody holds";
  Queue& queue = it->second;
  if (queue.empty()) {
    shard->held.erase(it);
    return;
  }
  // If it misses other slots, their queues keep it alive.
  Queue next;
  next.splice(next.end(), queue, queue.begin());
  const size_t missing = next.front()->missing.fetch_sub(1);
  CHECK_GT(missing, 0u) << "a granted command was still queued";
  if (missing > 1) return;
  const size_t waiting = waiting_.fetch_sub(1);
  CHECK_GT(waiting, 0u);
  shard->ready.splice(shard->ready.end(), next);
}

// A granted command may release at once (a failed comparison).  While this thread has the shard's
// turn, that only queues its successor, so the stack is at most as deep as there are shards.
void Latches::RunReady(Shard* shard) {
  while (std::shared_ptr<Command> next = shard->NextReady()) {
    CHECK_EQ(next->missing.load(), 0u);
    // Destroyed without the mutex: it may be the last owner of the guard.
    Callback<Guard> granted = std::move(next->granted);
    std::move(granted)(Guard(this, std::move(next)));
  }
}

std::shared_ptr<Latches::Command> Latches::Shard::NextReady() {
  const MutexLock lock(&mutex);
  CHECK(running);
  running = !ready.empty();
  if (!running) return nullptr;
  std::shared_ptr<Command> next = std::move(ready.front());
  ready.pop_front();
  return next;
}

}  // namespace tikv::server
