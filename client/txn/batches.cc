#include "client/txn/batches.h"

#include <deque>

#include "client/txn/errors.h"
#include "lib/base/check.h"
#include "lib/base/status.h"

namespace tikv::client {
namespace {

size_t ItemBytes(const BatchPlan& plan, size_t index) {
  return plan.key(index).size() + (plan.value_bytes ? plan.value_bytes(index) : 0);
}

class BatchJob : public std::enable_shared_from_this<BatchJob> {
 public:
  BatchJob(TxnContext* context, BatchPlan plan, Callback<absl::Status> done)
      : context_(context), plan_(std::move(plan)), done_(std::move(done)) {
    if (plan_.count > 0) pending_.push_back({0, plan_.count});
  }

  // Starts what the limits allow, or ends the job.
  void Pump() {
    if (pumping_ || !done_) return;
    pumping_ = true;
    while (status_.ok() && !pending_.empty() && HasRoom()) {
      auto flight = std::make_shared<Flight>();
      flight->batch = pending_.front();
      flight->first_bytes = ItemBytes(plan_, flight->batch.begin);
      flight->give_up = Now() + context_->timeout + plan_.extra_patience;
      pending_.pop_front();
      ++running_;
      running_bytes_ += flight->first_bytes;
      Send(flight);
    }
    pumping_ = false;
    if (running_ == 0) std::exchange(done_, nullptr)(status_);
  }

 private:
  // Keeps a few huge values from piling up in one message.  An item above batch_bytes travels
  // alone, so it is enough to count the first item of each batch.
  static constexpr size_t kMaxRunningBytes = 8 << 20;

  struct Flight {
    Batch batch;
    size_t first_bytes = 0;
    MonotonicTime give_up;
    LockBackoff backoff;
    bool met_lock = false;
  };
  using FlightPtr = std::shared_ptr<Flight>;

  MonotonicTime Now() const { return context_->driver->clock->Now(); }

  bool HasRoom() const {
    if (running_ == 0) return true;
    if (plan_.first_alone && !first_done_) return false;
    return running_ < context_->tuning.concurrency && running_bytes_ < kMaxRunningBytes;
  }

  void Send(const FlightPtr& flight) {
    // The completion callback keeps the job and the flight alive for the other functions.
    Flight* const f = flight.get();
    StoreCall call{
        .key = plan_.key(f->batch.begin),
        .build =
            [this, f](const Region& region, StoreRequest* request) {
              Shrink(f, CutBatch(plan_, f->batch, region, context_->tuning).end);
              plan_.build(f->batch, request);
            },
        .extra_time = plan_.extra_time,
        .cancelled = [this] { return !status_.ok() || (plan_.cancelled && plan_.cancelled()); },
        .on_doubt =
            [this, f] {
              if (plan_.on_doubt) plan_.on_doubt(f->batch);
            },
        .mode = f->met_lock ? ReadMode::kLeader : plan_.mode,
        .stop = plan_.stop};
    CallStore(context_, std::move(call),
              [self = shared_from_this(), flight](absl::StatusOr<StoreResponse> response) {
                if (!response.ok()) return self->Land(flight, response.status());
                self->plan_.handle(flight->batch, *response,
                                   [self, flight](const absl::StatusOr<NextStep>& next) {
                                     self->Continue(flight, next);
                                   });
              });
  }

  // Gives the items from `end` on back to the queue.
  void Shrink(Flight* flight, size_t end) {
    if (end == flight->batch.end) return;
    pending_.push_back({end, flight->batch.end});
    flight->batch.end = end;
    if (!pumping_) context_->driver->timers->Post([self = shared_from_this()] { self->Pump(); });
  }

  void Continue(const FlightPtr& flight, const absl::StatusOr<NextStep>& next) {
    if (!next.ok() || *next == NextStep::kDone || !status_.ok()) return Land(flight, next.status());
    if (*next == NextStep::kHalve) {
      CHECK_GT(flight->batch.size(), 1u);
      Shrink(flight.get(), flight->batch.begin + flight->batch.size() / 2);
      return Send(flight);
    }
    if (Now() >= flight->give_up) {
      const std::string first = context_->codec->User(plan_.key(flight->batch.begin));
      return Land(flight, MakeError(TxnError::kLockWaitTimeout,
                                    fmt::format("lock wait timeout: other transactions keep a key "
                                                "at or after {} locked",
                                                Quoted(first))));
    }
    flight->met_lock = true;
    if (*next == NextStep::kResend) return Send(flight);
    context_->driver->timers->PostAfter(
        flight->backoff.Next(context_),
        [self = shared_from_this(), flight] { self->Send(flight); });
  }

  void Land(const FlightPtr& flight, const absl::Status& status) {
    status_.Update(status);
    first_done_ |= flight->batch.begin == 0;
    --running_;
    running_bytes_ -= flight->first_bytes;
    Pump();
  }

  TxnContext* const context_;
  const BatchPlan plan_;
  Callback<absl::Status> done_;
  std::deque<Batch> pending_;  // Not yet cut by region.
  size_t running_ = 0;
  size_t running_bytes_ = 0;
  bool first_done_ = false;
  bool pumping_ = false;
  absl::Status status_;  // The first error.
};

}  // namespace

BatchPlan PlanForKeys(SharedKeys keys) {
  BatchPlan plan;
  plan.count = keys->size();
  plan.key = [keys = std::move(keys)](size_t i) -> const std::string& { return (*keys)[i]; };
  return plan;
}

Batch CutBatch(const BatchPlan& plan, Batch items, const Region& region, const TxnTuning& tuning) {
  Batch batch{items.begin, items.begin + 1};
  size_t bytes = ItemBytes(plan, batch.begin);
  while (batch.end < items.end && batch.size() < tuning.batch_keys &&
         region.Holds(plan.key(batch.end))) {
    bytes += ItemBytes(plan, batch.end);
    if (bytes > tuning.batch_bytes) break;
    ++batch.end;
  }
  return batch;
}

void RunBatches(TxnContext* context, BatchPlan plan, Callback<absl::Status> done) {
  std::make_shared<BatchJob>(context, std::move(plan), std::move(done))->Pump();
}

}  // namespace tikv::client
