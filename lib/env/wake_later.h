// Much work for other threads with one wake-up for each.
#pragma once

#include <algorithm>
#include <memory>
#include <vector>

namespace tikv {

// A thread that sleeps while its queue is empty.  Owned by a shared_ptr.
class Sleeper : public std::enable_shared_from_this<Sleeper> {
 public:
  virtual ~Sleeper() = default;
  // Thread-safe; does nothing to one that is awake.
  virtual void Wake() = 0;
};

// While one lives, those that its thread gives work to sleep on until it ends, unless others wake
// them: else the first piece of many wakes a thread that does it, sleeps, and is woken again.  Not
// to be held while waiting for anything.
class WakeLater {
 public:
  WakeLater() : outer_(current_) { current_ = this; }
  ~WakeLater() {
    current_ = outer_;
    for (const std::shared_ptr<Sleeper>& sleeper : sleepers_) sleeper->Wake();
  }
  WakeLater(const WakeLater&) = delete;
  WakeLater& operator=(const WakeLater&) = delete;

  // False when this thread holds none: the caller has to wake `sleeper` itself.
  static bool Defer(Sleeper* sleeper) {
    if (current_ == nullptr) return false;
    auto& all = current_->sleepers_;
    const auto same = [&](const auto& other) { return other.get() == sleeper; };
    if (std::none_of(all.begin(), all.end(), same)) all.push_back(sleeper->shared_from_this());
    return true;
  }

 private:
  static inline thread_local WakeLater* current_ = nullptr;

  WakeLater* const outer_;
  std::vector<std::shared_ptr<Sleeper>> sleepers_;
};

}  // namespace tikv
