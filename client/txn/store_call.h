// One transactional request to one region, repeated until a store answers it.
#pragma once

#include <functional>
#include <string>

#include "client/txn/context.h"

namespace tikv::client {

using StoreRequest = StoreTransport::BatchRequest;
using StoreResponse = StoreTransport::BatchResponse;

// True once no further attempt may be sent.  An empty function is never true.
using CancelCheck = std::function<bool()>;

// What to send and where.  Every transactional request is safe to repeat.
struct StoreCall {
  std::string key;      // A wire key of the region.
  bool before = false;  // The region that holds what sorts just before `key`.
  // Makes the request, without the region's part of its context.  Called for each attempt.
  std::function<void(const Region&, StoreRequest*)> build;
  // For requests that take long by design; added to the timeout of each attempt and of the call.
  Duration extra_time{0};
  CancelCheck cancelled;
  // Told when the request that was built last may have taken effect, or may yet, with no answer
  // that says so.  May be empty.
  std::function<void()> on_doubt;
  ReadMode mode = ReadMode::kLeader;
  StopFlag stop;  // Ends the call as its timeout would.
};

// Gives a response of the request's kind and without a region error.  Fails with DeadlineExceeded
// after the client's timeout, with Cancelled, with kTooLarge, or with a refusal.
void CallStore(TxnContext* context, StoreCall call, Callback<absl::StatusOr<StoreResponse>> done);

// The pause before a request that met a live lock is sent again.
class LockBackoff {
 public:
  Duration Next(TxnContext* context);

 private:
  Backoff backoff_{std::chrono::milliseconds(1), std::chrono::milliseconds(250)};
};

}  // namespace tikv::client
