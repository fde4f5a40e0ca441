// Requests on many keys: cut into batches by region and size, with a bounded number in flight.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "client/txn/store_call.h"

namespace tikv::client {

// The items [begin, end) of a BatchPlan, all in one region.
struct Batch {
  size_t begin = 0;
  size_t end = 0;

  size_t size() const { return end - begin; }
};

// What becomes of a batch after its response.
enum class NextStep {
  kDone,
  kResend,
  kWait,   // A live lock is in the way: resend after a pause.
  kHalve,  // Resend as two batches.  REQUIRES: it has more than one item.
};
using NextStepCallback = Callback<absl::StatusOr<NextStep>>;

// Items sorted by key, and how to send them.  A batch is cut when it is sent, from what its region
// holds then, so a split between attempts needs no special case.
struct BatchPlan {
  size_t count = 0;
  std::function<const std::string&(size_t)> key;  // A wire key.
  std::function<size_t(size_t)> value_bytes;      // May be empty.
  std::function<void(Batch, StoreRequest*)> build;
  // The response is valid until `handle` returns.
  std::function<void(Batch, StoreResponse&, NextStepCallback)> handle;

  // These are optional.  See StoreCall for the first three.
  CancelCheck cancelled;
  std::function<void(Batch)> on_doubt;
  Duration extra_time{0};
  // A batch is resent for at most the client's timeout plus this (then kLockWaitTimeout).
  Duration extra_patience{0};
  // The batch of item 0 must be done before any other is sent.
  bool first_alone = false;
  // For the first request of each batch.  One that met a lock is resent to the leader.
  ReadMode mode = ReadMode::kLeader;
  StopFlag stop;
};

using SharedKeys = std::shared_ptr<const std::vector<std::string>>;
// A plan with `count` and `key` set.  REQUIRES: the keys are sorted.
BatchPlan PlanForKeys(SharedKeys keys);

// The longest batch at the front of `items` that fits `region` and the size limits.
// REQUIRES: the region holds the first item.
Batch CutBatch(const BatchPlan& plan, Batch items, const Region& region, const TxnTuning& tuning);

// After the first error nothing more is sent.  `done` gets that error once no request is in flight.
void RunBatches(TxnContext* context, BatchPlan plan, Callback<absl::Status> done);

}  // namespace tikv::client
