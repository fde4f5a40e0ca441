// Transactional requests as they come over the wire.  The unary RPCs and BatchCommands share it.
#pragma once

#include "server/service/request_gate.h"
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
    Start(Request::descriptor()->name(), request.context(), trace,
          NewCommand(request, std::move(done)));
  }

  LockWaits& waits() { return storage_->waits(); }

 private:
  void Start(std::string_view name, const kvrpcpb::Context& context, RequestTrace* trace,
             std::unique_ptr<Command> command);
  void TellTime(const RequestTrace& trace, kvrpcpb::ExecDetailsV2* details) const;

  const RequestGate* const gate_;
  TxnStorage* const storage_;
  Clock* const clock_;
};

}  // namespace tikv::server
