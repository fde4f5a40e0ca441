// The queues of tikv.h.
#include <sys/eventfd.h>
#include <unistd.h>

#include <deque>

#include "client/c/future.h"
#include "lib/env/wake_later.h"

namespace tikv::client {

// The tags of ready futures.  Their callbacks keep it alive.  Thread-safe.
class ReadyQueue final : public Sleeper {
 public:
  explicit ReadyQueue(int fd) : fd_(fd) {}
  ~ReadyQueue() override { close(fd_); }

  int fd() const { return fd_; }

  void Push(uint64_t tag) {
    {
      const MutexLock lock(&mutex_);
      tags_.push_back(tag);
      if (tags_.size() > 1) return;
    }
    if (!WakeLater::Defer(this)) Wake();
  }

  size_t Take(uint64_t* tags, size_t capacity) {
    const MutexLock lock(&mutex_);
    size_t count = 0;
    for (; count < capacity && !tags_.empty(); tags_.pop_front()) tags[count++] = tags_.front();
    if (eventfd_t ignored = 0; tags_.empty()) eventfd_read(fd_, &ignored);
    return count;
  }

 private:
  void Wake() override { eventfd_write(fd_, 1); }

  const int fd_;
  Mutex mutex_;
  std::deque<uint64_t> tags_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace tikv::client

using namespace tikv;          // NOLINT: the C functions cannot be inside.
using namespace tikv::client;  // NOLINT

struct tikv_queue {  // NOLINT(readability-identifier-naming)
  std::shared_ptr<ReadyQueue> ready;
  ForkGuard fork_guard;
};

tikv_queue* tikv_queue_create() {
  const int fd = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
  return fd < 0 ? nullptr : new tikv_queue{std::make_shared<ReadyQueue>(fd)};
}

int tikv_queue_fd(const tikv_queue* queue) { return queue->ready->fd(); }

tikv_code tikv_queue_add(tikv_queue* queue, tikv_future* future, uint64_t tag) {
  if (queue->fork_guard.inherited()) return Report(queue->fork_guard.Check());
  return Report(future->WhenReady([ready = queue->ready, tag] { ready->Push(tag); }));
}

size_t tikv_queue_take(tikv_queue* queue, uint64_t* tags, size_t capacity) {
  return queue->fork_guard.inherited() ? 0 : queue->ready->Take(tags, capacity);
}

void tikv_queue_destroy(tikv_queue* queue) {
  if (queue != nullptr && !queue->fork_guard.inherited()) delete queue;
}
