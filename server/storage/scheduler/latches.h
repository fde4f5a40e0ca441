// Latches: makes read-then-write commands on the same keys take turns within this store.
#pragma once

#include <cstdint>
#include <deque>
#include <list>
#include <memory>
#include <mutex>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "lib/base/callback.h"

namespace tikv::server {

// A key's slot is its hash, and exists while it is asked for; commands wait per slot in the order
// they came, and take all their slots at once or in turn without deadlock (each queues in every
// slot under one lock, so the order is the same everywhere).  Thread-safe.
class Latches {
 public:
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
    // Then it was granted on the thread of who released, often the raft thread, which must not
    // read.
    bool waited() const { return command_->waited; }

   private:
    friend class Latches;
    Guard(Latches* latches, std::shared_ptr<Command> command)
        : latches_(latches), command_(std::move(command)) {}
    Latches* latches_ = nullptr;
    std::shared_ptr<Command> command_;
  };

  // Calls `granted` once every key is latched: inside this call, or on the thread that releases
  // the last one in the way.  False, and `granted` untouched, when too many commands wait.
  bool Acquire(const std::vector<std::string_view>& keys, Callback<Guard>&& granted);

 private:
  struct Command {
    std::vector<size_t> slots;  // Ascending, distinct.
    size_t missing = 0;         // Slots at whose head we do not stand yet.
    bool waited = false;
    Callback<Guard> granted;
  };

  void Release(Command* command);
  void RunReady(std::unique_lock<std::mutex> lock);

  const size_t max_waiting_;
  std::mutex mutex_;
  // Guarded by mutex_.
  std::unordered_map<size_t, std::list<std::shared_ptr<Command>>> slots_;
  std::deque<std::shared_ptr<Command>> ready_;
  bool running_ = false;  // Some thread empties ready_.
  size_t waiting_ = 0;
};

}  // namespace tikv::server
