// The raw API with callbacks, on a thread and connections of its own.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/driver/client_thread.h"
#include "client/driver/raw_driver.h"
#include "client/raw_client.h"

namespace tikv::client {

// One call's options.
struct RawCall : RawOptions {
  StopFlag stop;
};

// client/raw_client.h describes the calls.  Thread-safe.  Callbacks run once, on the client's
// thread or inside the call.
class AsyncRaw {
 public:
  template <class T>
  using Done = Callback<absl::StatusOr<T>>;
  using Pairs = std::vector<KeyValue>;

  static absl::Status CheckOptions(const ClientOptions& options);
  // REQUIRES: CheckOptions accepts them.
  explicit AsyncRaw(ClientOptions options);
  ~AsyncRaw() { Stop(); }

  // Must have succeeded before any other call.
  void Connect(Callback<absl::Status> done);
  // Ends the calls under way with Cancelled.  No other may follow.  Idempotent.
  void Stop();
  ClientThread& thread() { return thread_; }
  const ForkGuard& fork_guard() const { return thread_.fork_guard(); }
  const ClientOptions& options() const { return options_; }
  uint64_t cluster_id() const { return cluster_id_; }

  void Get(std::string_view key, const RawCall& call, Done<std::optional<std::string>> done);
  void Put(std::string_view key, std::string value, const RawCall& call,
           Callback<absl::Status> done);
  void Delete(std::string_view key, const RawCall& call, Callback<absl::Status> done);
  void BatchGet(const std::vector<std::string>& keys, const RawCall& call, Done<Pairs> done);
  void BatchPut(Pairs pairs, const RawCall& call, Callback<absl::Status> done);
  void BatchDelete(const std::vector<std::string>& keys, const RawCall& call,
                   Callback<absl::Status> done);
  void Scan(const KeyRange& range, uint32_t limit, bool reverse, const RawCall& call,
            Done<Pairs> done);
  void DeleteRange(const KeyRange& range, const RawCall& call, Callback<absl::Status> done);
  void Checksum(const KeyRange& range, const RawCall& call, Done<RawChecksum> done);
  void CompareAndSwap(std::string_view key, std::optional<std::string> expected, std::string value,
                      const RawCall& call, Done<SwapResult> done);
  void GetKeyTtl(std::string_view key, const RawCall& call,
                 Done<std::optional<std::chrono::seconds>> done);

 private:
  CallDeadline DeadlineOf(const RawCall& call);
  // Adds the key and the column family to `request`.
  template <class Method>
  void Point(std::string_view key, typename Method::Request request, const RawCall& call,
             Done<typename Method::Response> done);
  template <class Traits>
  void Spread(typename Traits::Method::Request base, std::vector<typename Traits::Item> items,
              const RawCall& call, Done<typename Traits::Output> done);
  template <class Walker>
  void Walk(const KeyRange& range, bool reverse, Walker walker, const RawCall& call,
            Done<typename Walker::Output> done);
  std::vector<std::string> WireKeys(const std::vector<std::string>& keys) const;
  Pairs ToUser(Pairs pairs) const;

  const ClientOptions options_;
  ClientThread thread_;
  std::unique_ptr<RawDriver> driver_;
  uint64_t cluster_id_ = 0;
};

}  // namespace tikv::client
