// Latches: makes read-then-write commands on the same keys take turns within this store.
#pragma once

#include <absl/container/flat_hash_map.h>

#include <atomic>
#include <cstdint>
#include <list>
#include <memory>
#include <string_view>
#include <vector>

#include "lib/base/callback.h"
#include "lib/base/mutex.h"
#include "lib/base/sharded.h"

namespace tikv::server {

// A key's slot is its hash.  Commands get a slot in the order in which they asked for it.  A
// command queues in all its slots in one step, so two commands have the same order in every slot
// that they share, and there is no deadlock.
//
// Thread-safe.  The slots are sharded, and a command locks only the shards of its keys.
class Latches {
 public:
  // Threads that reach `max_waiting` at the same moment may exceed it by one command each.
  explicit Latches(size_t max_waiting = 50'000) : max_waiting_(max_waiting) {}
  Latches(const Latches&) = delete;
  Latches& operator=(const Latches&) = delete;

 private:
  struct Command;

 public:
  // Holds the latches of one command; released by its destructor.  Movable; must not outlive the
  // Latches.
  class Guard {
   public:
    Guard() = default;
    Guard(Guard&& other) noexcept
        : latches_(std::exchange(other.latches_, nullptr)), command_(std::move(other.command_)) {}
    Guard& operator=(Guard&& other) noexcept;
    ~Guard() { Release(); }
    void Release();
    // Then it was granted on a thread that released latches, often one that applies Raft entries
    // and must not read.
    bool waited() const { return command_->waited; }

   private:
    friend class Latches;
    Guard(Latches* latches, std::shared_ptr<Command> command)
        : latches_(latches), command_(std::move(command)) {}
    Latches* latches_ = nullptr;
    std::shared_ptr<Command> command_;
  };

  // Calls `granted` once every key is latched: inside this call, or later on a thread that releases
  // latches.  False, and `granted` untouched, when too many commands wait.
  bool Acquire(const std::vector<std::string_view>& keys, Callback<Guard>&& granted);
  // Runs `then` once all commands that hold or await latches now have released them.  It delays no
  // other command.
  void AfterHolders(Task then);

 private:
  struct Command {
    std::vector<size_t> slots;       // Ascending and distinct, and so grouped by shard.
    std::atomic<size_t> missing{0};  // Slots that other commands still hold.
    bool waited = false;
    Callback<Guard> granted;
  };
  using Queue = std::list<std::shared_ptr<Command>>;

  struct Shard {
    // Takes the oldest ready command.  Null if there is none, which ends the caller's turn.
    std::shared_ptr<Command> NextReady() ABSL_LOCKS_EXCLUDED(mutex);

    Mutex mutex;
    // The slots that are held, each with the commands behind its holder.
    absl::flat_hash_map<size_t, Queue> held ABSL_GUARDED_BY(mutex);
    Queue ready ABSL_GUARDED_BY(mutex);           // They got their last slot here.
    bool running ABSL_GUARDED_BY(mutex) = false;  // Some thread has the turn to empty `ready`.
  };
  using ShardSet = uint32_t;  // A bit for each.

  static size_t ShardOf(size_t slot) { return slot >> (64 - Sharded<Shard>::kBits); }
  // Both REQUIRE the mutexes of all the command's shards.
  bool MustWait(const Command& command) ABSL_NO_THREAD_SAFETY_ANALYSIS;
  size_t Enqueue(const std::shared_ptr<Command>& command) ABSL_NO_THREAD_SAFETY_ANALYSIS;
  void Lock(ShardSet set) ABSL_NO_THREAD_SAFETY_ANALYSIS;
  void Unlock(ShardSet set) ABSL_NO_THREAD_SAFETY_ANALYSIS;

  void Release(const Command& command);
  void PassOn(Shard* shard, size_t slot) ABSL_EXCLUSIVE_LOCKS_REQUIRED(shard->mutex);
  void RunReady(Shard* shard);

  const size_t max_waiting_;
  std::atomic<size_t> waiting_{0};
  Sharded<Shard> shards_;
};

}  // namespace tikv::server
