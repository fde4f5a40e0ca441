// Helpers of this folder's tests.
#pragma once

#include <condition_variable>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "lib/rpc/channel.h"
#include "lib/rpc/server.h"

namespace tikv::rpc {

// A value that one thread sets and another waits for.
template <class T>
class Awaited {
 public:
  void Set(T value) {
    std::lock_guard lock(mutex_);
    value_ = std::move(value);
    cv_.notify_all();
  }
  T Get() {
    std::unique_lock lock(mutex_);
    cv_.wait(lock, [this] { return value_.has_value(); });
    return *value_;
  }
  // Whether it came in time.
  bool WaitFor(std::chrono::milliseconds timeout) {
    std::unique_lock lock(mutex_);
    return cv_.wait_for(lock, timeout, [this] { return value_.has_value(); });
  }

 private:
  std::mutex mutex_;
  std::condition_variable cv_;
  std::optional<T> value_;
};

// Collects what a client stream hears.  The stream may outlive it.
class StreamLog {
  struct Heard {
    std::mutex mutex;
    std::condition_variable cv;
    std::vector<std::string> messages;
    std::optional<absl::Status> closed;
  };

 public:
  class Handler : public ClientStreamHandler {
   public:
    explicit Handler(StreamLog* log) : heard_(log->heard_) {}
    void OnMessage(std::string_view message) override {
      std::lock_guard lock(heard_->mutex);
      heard_->messages.emplace_back(message);
      heard_->cv.notify_all();
    }
    void OnClosed(const absl::Status& status) override {
      std::lock_guard lock(heard_->mutex);
      heard_->closed = status;
      heard_->cv.notify_all();
    }

   private:
    const std::shared_ptr<Heard> heard_;
  };

  std::unique_ptr<ClientStreamHandler> NewHandler() { return std::make_unique<Handler>(this); }
  std::vector<std::string> WaitForMessages(size_t n) {
    std::unique_lock lock(heard_->mutex);
    heard_->cv.wait(lock, [&] { return heard_->messages.size() >= n || heard_->closed; });
    return heard_->messages;
  }
  absl::Status WaitClosed() {
    std::unique_lock lock(heard_->mutex);
    heard_->cv.wait(lock, [&] { return heard_->closed.has_value(); });
    return *heard_->closed;
  }
  size_t size() {
    std::lock_guard lock(heard_->mutex);
    return heard_->messages.size();
  }

 private:
  const std::shared_ptr<Heard> heard_ = std::make_shared<Heard>();
};

// A stream handler made of callbacks.
struct FunctionHandler : StreamHandler {
  void OnMessage(std::string_view m) override {
    if (on_message) on_message(m);
  }
  void OnCaughtUp() override {
    if (on_caught_up) on_caught_up();
  }
  void OnHalfClose() override {
    if (on_half_close) on_half_close();
  }
  void OnDrained() override {
    if (on_drained) on_drained();
  }
  void OnClosed(const absl::Status& s) override {
    if (on_closed) on_closed(s);
  }
  std::function<void(std::string_view)> on_message;
  std::function<void()> on_caught_up;
  std::function<void()> on_half_close;
  std::function<void()> on_drained;
  std::function<void(const absl::Status&)> on_closed;
};

}  // namespace tikv::rpc
