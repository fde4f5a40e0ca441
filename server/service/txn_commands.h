// Transactional requests as they come over the wire.  The unary RPCs and BatchCommands share it.
#pragma once

#include "server/service/request_gate.h"
#include "server/service/unversioned_change.h"
#include "server/storage/txn/txn_storage.h"

namespace tikv::server {

// Thread-safe; as RawCommands, but `trace` must not be null.
class TxnCommands {
 public:
  TxnCommands(const RequestGate* gate, TxnStorage* storage, Clock* clock)
      : gate_(gate), storage_(storage), clock_(clock) {}

  template <class Request, class Response>
  void Run(const Request& request, RequestTrace* trace, Callback<Response> done) {
    if constexpr (requires(Response r) { r.exec_details_v2(); }) {
      done = [this, trace, done = std::move(done)](Response response) mutable {
        TellTime(*trace, response.mutable_exec_details_v2());
        std::move(done)(std::move(response));
      };
    }
    if constexpr (std::is_same_v<Request, kvrpcpb::DeleteRangeRequest>) {
      if (report_change_ && !request.notify_only()) done = AfterReport(std::move(done));
    }
    Start(Request::descriptor()->name(), request.context(), trace,
          NewCommand(request, std::move(done)));
  }

  // Before the first request.
  void ReportRangeDeletions(UnversionedChangeReporter report) {
    report_change_ = std::move(report);
  }
  LockWaits& waits() { return storage_->waits(); }

 private:
  void Start(std::string_view name, const kvrpcpb::Context& context, RequestTrace* trace,
             std::unique_ptr<Command> command);
  Callback<kvrpcpb::DeleteRangeResponse> AfterReport(Callback<kvrpcpb::DeleteRangeResponse> done);
  void TellTime(const RequestTrace& trace, kvrpcpb::ExecDetailsV2* details) const;

  const RequestGate* const gate_;
  TxnStorage* const storage_;
  Clock* const clock_;
  UnversionedChangeReporter report_change_;
};

}  // namespace tikv::server
