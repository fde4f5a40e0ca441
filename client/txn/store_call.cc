#include "client/txn/store_call.h"

#include "client/driver/refusal.h"
#include "client/txn/errors.h"
#include "lib/base/check.h"
#include "lib/base/status.h"

namespace tikv::client {
namespace {

// The commands that the driver sends: the name of each in BatchCommands, and its field.
#define TIKV_TXN_COMMANDS(X)                  \
  X(Get, get)                                 \
  X(BatchGet, batchget)                       \
  X(BufferBatchGet, bufferbatchget)           \
  X(Scan, scan)                               \
  X(Prewrite, prewrite)                       \
  X(Flush, flush)                             \
  X(Commit, commit)                           \
  X(BatchRollback, batchrollback)             \
  X(PessimisticLock, pessimisticlock)         \
  X(PessimisticRollback, pessimisticrollback) \
  X(TxnHeartBeat, txnheartbeat)               \
  X(CheckTxnStatus, checktxnstatus)           \
  X(CheckSecondaryLocks, checksecondarylocks) \
  X(ResolveLock, resolvelock)                 \
  X(ScanLock, scanlock)

kvrpcpb::Context* ContextOf(StoreRequest* request) {
#define TIKV_CASE(Name, field) \
  if (request->has_##field()) return request->mutable_##field()->mutable_context();
  TIKV_TXN_COMMANDS(TIKV_CASE)
#undef TIKV_CASE
  CHECK(false) << "not a transactional command: " << request->cmd_case();
  return nullptr;
}

std::optional<errorpb::Error> RegionErrorOf(const StoreResponse& response) {
#define TIKV_CASE(Name, field) \
  if (response.field().has_region_error()) return response.field().region_error();
  TIKV_TXN_COMMANDS(TIKV_CASE)
#undef TIKV_CASE
  return std::nullopt;
}
#undef TIKV_TXN_COMMANDS

class StoreCallTask final : public RegionTask {
 public:
  StoreCallTask(TxnContext* context, StoreCall call, Callback<absl::StatusOr<StoreResponse>> done)
      : RegionTask(context->driver, std::move(call.key), call.before,
                   {context->driver->clock->Now() + context->timeout + call.extra_time,
                    std::move(call.stop)}),
        context_(context),
        call_(std::move(call)),
        done_(std::move(done)) {}

 private:
  void Attempt(const Target& target, kvrpcpb::Context region, std::chrono::milliseconds timeout,
               Judgement judge) override {
    if (call_.cancelled && call_.cancelled()) return Finish(Cancelled("the call was cancelled"));
    StoreRequest request;
    call_.build(*target.region, &request);
    region.set_is_retry_request(in_doubt_);
    timeout += std::chrono::ceil<std::chrono::milliseconds>(call_.extra_time);
    // Lets the store drop work that nobody waits for any longer: long commands, and status checks,
    // which all readers of a transaction's keys send to one primary.
    if (call_.extra_time > Duration(0) || request.has_checktxnstatus())
      region.set_max_execution_duration_ms(timeout.count());
    ContextOf(&request)->MergeFrom(region);
    const int command = request.cmd_case();  // A response has the field number of its request.
    driver_->stores->Batched(
        target.address, std::move(request), timeout,
        [this, self = shared_from_this(), command,
         judge = std::move(judge)](absl::StatusOr<StoreResponse> response) mutable {
          // A store that cannot tell whether it wrote sends a response without a command.
          if (response.ok() && response->cmd_case() != command) {
            response = Unavailable("the store does not know the outcome of the request");
          }
          std::move(judge)(Examine(std::move(response)));
        });
  }

  absl::StatusOr<std::optional<errorpb::Error>> Examine(absl::StatusOr<StoreResponse> response) {
    if (!response.ok()) {
      NoteDoubt();
      return response.status();
    }
    std::optional<errorpb::Error> error = RegionErrorOf(*response);
    if (!error) response_ = *std::move(response);
    if (error && (error->has_stale_command() || error->has_undetermined_result())) NoteDoubt();
    too_large_ = error && error->has_raft_entry_too_large();
    return error;
  }

  ReadMode Mode() const override { return call_.mode; }

  void NoteDoubt() {
    in_doubt_ = true;
    if (call_.on_doubt) call_.on_doubt();
  }

  void Finish(absl::Status status) override {
    if (context_->closed) return;
    if (status.ok()) return std::move(done_)(std::move(response_));
    if (too_large_ && !IsRefusal(status)) {
      status =
          MakeError(TxnError::kTooLarge,
                    fmt::format("a write exceeds the stores' raftstore.raft-entry-max-size: {}",
                                Message(status)));
    }
    std::move(done_)(std::move(status));
  }

  TxnContext* const context_;
  const StoreCall call_;
  Callback<absl::StatusOr<StoreResponse>> done_;
  StoreResponse response_;
  bool in_doubt_ = false;
  bool too_large_ = false;
};

}  // namespace

void CallStore(TxnContext* context, StoreCall call, Callback<absl::StatusOr<StoreResponse>> done) {
  std::make_shared<StoreCallTask>(context, std::move(call), std::move(done))->Start();
}

Duration LockBackoff::Next(TxnContext* context) {
  std::lock_guard lock(*context->driver->random_mutex);
  return backoff_.Next(context->driver->random);
}

}  // namespace tikv::client
