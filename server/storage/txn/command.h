// The commands of transactions.  Each is two pure functions of its request: PlanOf says what it
// needs; Execute reads, writes and fills the reply.  When that refuses, nothing is written.  It may
// run more than once.
#pragma once

#include <memory>
#include <type_traits>
#include <utility>

#include "proto/kvrpcpb_txn.pb.h"
#include "server/storage/scheduler/pairs_response.h"
#include "server/storage/txn/plan.h"

namespace tikv::server {

#define TIKV_COMMAND(Name)                                             \
  Plan PlanOf(const kvrpcpb::Name##Request& request);                  \
  Refusal Execute(const kvrpcpb::Name##Request& request, Scope* scope, \
                  kvrpcpb::Name##Response* response)

TIKV_COMMAND(Get);                        // read.cc
TIKV_COMMAND(BatchGet);                   // read.cc
TIKV_COMMAND(PessimisticLock);            // pessimistic_lock.cc
TIKV_COMMAND(Prewrite);                   // prewrite.cc
TIKV_COMMAND(Flush);                      // flush.cc
TIKV_COMMAND(BufferBatchGet);             // flush.cc
TIKV_COMMAND(TxnHeartBeat);               // heart_beat.cc
TIKV_COMMAND(Commit);                     // commit.cc
TIKV_COMMAND(BatchRollback);              // rollback.cc
TIKV_COMMAND(PessimisticRollback);        // rollback.cc
TIKV_COMMAND(Cleanup);                    // rollback.cc
TIKV_COMMAND(CheckTxnStatus);             // check_txn_status.cc
TIKV_COMMAND(CheckSecondaryLocks);        // check_secondary_locks.cc
TIKV_COMMAND(ScanLock);                   // resolve_lock.cc
TIKV_COMMAND(ResolveLock);                // resolve_lock.cc
TIKV_COMMAND(DeleteRange);                // delete_range.cc
TIKV_COMMAND(GC);                         // collect_garbage.cc
TIKV_COMMAND(MvccGetByKey);               // mvcc_get.cc
TIKV_COMMAND(MvccGetByStartTs);           // mvcc_get.cc
TIKV_COMMAND(PrepareFlashbackToVersion);  // flashback.cc
TIKV_COMMAND(FlashbackToVersion);         // flashback.cc

#undef TIKV_COMMAND

// In read.cc too.
using ScanPairsResponse = PairsResponse<kvrpcpb::ScanResponse>;
Plan PlanOf(const kvrpcpb::ScanRequest& request);
Refusal Execute(const kvrpcpb::ScanRequest& request, Scope* scope, ScanPairsResponse* response);
inline void SetKeyError(KeyError error, ScanPairsResponse* response) {
  SetKeyError(std::move(error), &response->errors);
}

// One request and who waits for its reply.  Ends with one call of Finish, Refuse or Fail.
class Command {
 public:
  virtual ~Command() = default;
  virtual const Plan& plan() const = 0;
  virtual Refusal Run(Scope* scope) = 0;
  virtual void Finish() = 0;  // With the reply of the last run.
  virtual void Refuse(KeyError error) = 0;
  virtual void Fail(StorageError error) = 0;
};

// The command of a request, which it owns.
template <class Request, class Response>
class CommandOf final : public Command {
 public:
  template <class Source>
  CommandOf(Source&& request, Callback<Response> done)
      : request_(std::forward<Source>(request)), plan_(PlanOf(request_)), done_(std::move(done)) {}

  const kvrpcpb::Context& context() const { return request_.context(); }
  const Plan& plan() const override { return plan_; }
  Refusal Run(Scope* scope) override {
    response_.Clear();
    return Execute(request_, scope, &response_);
  }
  void Finish() override { std::move(done_)(std::move(response_)); }
  void Refuse(KeyError error) override {
    response_.Clear();
    SetKeyError(std::move(error), &response_);
    if constexpr (requires { request_.wake_up_mode(); }) {
      if (request_.wake_up_mode() == kvrpcpb::WakeUpModeForceLock) {
        response_.add_results()->set_type(kvrpcpb::LockResultFailed);
      }
    }
    Finish();
  }
  void Fail(StorageError error) override {
    if (!error.is_region()) return Refuse(Abort(error.name(), error.text()));
    response_.Clear();
    response_.set_allocated_region_error(error.region().Release());
    Finish();
  }

 private:
  const Request request_;
  const Plan plan_;
  Response response_;
  Callback<Response> done_;
};

template <class Request, class Response>
auto NewCommand(Request&& request, Callback<Response> done) {
  return std::make_unique<CommandOf<std::remove_cvref_t<Request>, Response>>(
      std::forward<Request>(request), std::move(done));
}

}  // namespace tikv::server
