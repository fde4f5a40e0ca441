// How PD calls the leaders of regions about locks.
#pragma once

#include <absl/status/statusor.h>
#include <fmt/core.h>

#include <chrono>
#include <cstdint>
#include <functional>
#include <string>
#include <utility>

#include "lib/base/status.h"
#include "lib/env/executor.h"
#include "lib/rpc/channel.h"
#include "lib/rpc/typed.h"
#include "pd/gc/route.h"
#include "proto/kvrpcpb_txn.pb.h"
#include "protocol/lock_decision.h"

namespace tikv::pd {

class Cluster;

// The pointers must outlive the calls.  Callbacks run on the executor.
struct RegionCaller {
  static RegionCaller Of(Cluster* cluster, rpc::ChannelPool* channels);

  // A region error becomes Unavailable.  Key errors stay in the response.
  template <class Response, class Request>
  void Call(const RegionRoute& route, const char* method, Request request,
            Callback<absl::StatusOr<Response>> done) const {
    *request.mutable_context() = route.Context(cluster_id);
    rpc::CallUnary<Response>(
        *channels->Get(route.address), fmt::format("/tikvpb.Tikv/{}", method), request,
        {.timeout = timeout, .runner = executor},
        [route, method, done = std::move(done)](absl::StatusOr<Response> response) mutable {
          if (response.ok() && response->has_region_error()) {
            response = Unavailable("{}", response->region_error().message());
          }
          if (response.ok()) return std::move(done)(std::move(response));
          std::move(done)(Annotate(response.status(), route.Describe(method)));
        });
  }

  Executor* executor = nullptr;
  rpc::ChannelPool* channels = nullptr;
  uint64_t cluster_id = 0;
  std::function<absl::StatusOr<RegionRoute>(const std::string& encoded_key)> locate;
  std::chrono::seconds timeout{20};
};

absl::Status KeyErrorStatus(const kvrpcpb::KeyError& error);

// The status of a response, or of its first key error.
template <class Response>
absl::Status StatusOfResponse(const absl::StatusOr<Response>& response) {
  if (!response.ok()) return response.status();
  if constexpr (requires { response->errors(); }) {
    return response->errors().empty() ? absl::OkStatus() : KeyErrorStatus(response->errors(0));
  } else {
    return response->has_error() ? KeyErrorStatus(response->error()) : absl::OkStatus();
  }
}

inline constexpr size_t kMaxSecondariesPerCall = 256;

// Sends what the decision asks for, one call at a time, and gives it back with its verdict.  It
// retries nothing.  `done` may run inside the call.
void Decide(const RegionCaller& caller, protocol::LockDecision decision,
            Callback<absl::StatusOr<protocol::LockDecision>> done);

}  // namespace tikv::pd
