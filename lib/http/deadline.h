// The time-out of a connection.
#pragma once

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>
#include <chrono>
#include <functional>
#include <memory>

namespace tikv::http {

// Is moved several times for each request and hardly ever reached, so that moving it further away
// touches no timer.  On the I/O thread only.
class Deadline {
 public:
  // `reached` is the end: it is not set again after that.  It is not called once this object is
  // gone, and may destroy it.
  Deadline(boost::asio::io_context& io, std::function<void()> reached)
      : timer_(io, kNever), reached_(std::make_shared<std::function<void()>>(std::move(reached))) {}
  Deadline(const Deadline&) = delete;
  Deadline& operator=(const Deadline&) = delete;

  void SetIn(std::chrono::seconds timeout) {
    at_ = std::chrono::steady_clock::now() + timeout;
    if (at_ < timer_.expiry()) Wait();
  }
  void Clear() { at_ = kNever; }

 private:
  static constexpr auto kNever = std::chrono::steady_clock::time_point::max();

  void Wait() {
    timer_.expires_at(at_);
    if (at_ == kNever) return;
    timer_.async_wait([this, alive = std::weak_ptr(reached_)](boost::system::error_code error) {
      const auto reached = alive.lock();  // A timer that has fired cannot be cancelled.
      if (error || reached == nullptr) return;
      at_ <= std::chrono::steady_clock::now() ? (*reached)() : Wait();
    });
  }

  boost::asio::steady_timer timer_;  // Not after `at_`.
  std::chrono::steady_clock::time_point at_ = kNever;
  const std::shared_ptr<std::function<void()>> reached_;
};

}  // namespace tikv::http
