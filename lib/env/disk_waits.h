// DiskWaits: lets the code that reads files tell its thread's owner that it waits for the disk.
#pragma once

#include <cstdint>
#include <functional>
#include <utility>

namespace tikv {

// All of it concerns the calling thread.
class DiskWaits {
 public:
  // Before a read that the page cache cannot serve.
  static void Note() {
    ++count_;
    if (on_next_ != nullptr) (*std::exchange(on_next_, nullptr))();
  }
  static uint64_t count() { return count_; }
  // Has `call` run at the next wait, once.  It must live until then; null cancels it.
  static void OnNext(const std::function<void()>* call) { on_next_ = call; }

 private:
  static inline thread_local uint64_t count_ = 0;
  static inline thread_local const std::function<void()>* on_next_ = nullptr;
};

}  // namespace tikv
