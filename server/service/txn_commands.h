// Transactional requests as they come over the wire.  The unary RPCs and BatchCommands share it.
#pragma once

#include "server/service/request_gate.h"
#include "server/storage/txn/txn_storage.h"

namespace tikv::server {

class RangeChangeLog;

// Thread-safe; as RawCommands, but `trace` must not be null.
class TxnCommands {
 public:
  TxnCommands(const RequestGate* gate, TxnStorage* storage, Clock* clock)
      : gate_(gate), storage_(storage), clock_(clock) {}

  // A request that is not an rvalue is copied.
  template <class Source, class Response>
  void Run(Source&& request, RequestTrace* trace, Callback<Response> done) {
    using Request = std::remove_cvref_t<Source>;
    if constexpr (requires(Response r) { r.exec_details_v2(); }) {
      done = [this, trace, done = std::move(done)](Response response) mutable {
        TellTime(*trace, response.mutable_exec_details_v2());
        std::move(done)(std::move(response));
      };
    }
    if constexpr (std::is_same_v<Request, kvrpcpb::GetRequest> ||
                  std::is_same_v<Request, kvrpcpb::BatchGetRequest>) {
      if (!request.context().resource_control_context().resource_group_name().empty())
        done = WithCost(trace, std::move(done));
    }
    if constexpr (std::is_same_v<Request, kvrpcpb::DeleteRangeRequest>) {
      if (changes_ != nullptr) return DeleteRange(request, trace, std::move(done));
    }
    auto command = NewCommand(std::forward<Source>(request), std::move(done));
    if constexpr (kAddsKeys<Request>) {
      if (StorageError e = gate_->AdmitKind(protocol::kTxnKeys)) return command->Fail(std::move(e));
    }
    const kvrpcpb::Context& context = command->context();
    Start(Request::descriptor()->name(), context, trace, std::move(command),
          kResolvesLocks<Request>);
  }

  // Before the first request.  `changes` must outlive the requests.
  void ReportRangeDeletions(const RangeChangeLog* changes) { changes_ = changes; }
  LockWaits& waits() { return storage_->waits(); }

 private:
  template <class Request>
  static constexpr bool kAddsKeys = std::is_same_v<Request, kvrpcpb::PrewriteRequest> ||
                                    std::is_same_v<Request, kvrpcpb::FlushRequest> ||
                                    std::is_same_v<Request, kvrpcpb::PessimisticLockRequest>;

  // These pass restore fences: GC and backups need them, as do transactions outside the fence whose
  // primary key is inside.
  template <class Request>
  static constexpr bool kResolvesLocks =
      std::is_same_v<Request, kvrpcpb::ScanLockRequest> ||
      std::is_same_v<Request, kvrpcpb::CheckTxnStatusRequest> ||
      std::is_same_v<Request, kvrpcpb::CheckSecondaryLocksRequest> ||
      std::is_same_v<Request, kvrpcpb::CleanupRequest> ||
      std::is_same_v<Request, kvrpcpb::ResolveLockRequest> ||
      std::is_same_v<Request, kvrpcpb::PessimisticRollbackRequest>;

  // Clients of a resource group price a read by these two fields.
  template <class Response>
  static Callback<Response> WithCost(const RequestTrace* trace, Callback<Response> done) {
    return [trace, done = std::move(done)](Response response) mutable {
      const size_t bytes = response.ByteSizeLong();
      const Duration cpu = std::max(trace->read_end - trace->read_begin, Duration(0));
      kvrpcpb::ExecDetailsV2* details = response.mutable_exec_details_v2();
      details->mutable_scan_detail_v2()->set_processed_versions_size(bytes);
      details->mutable_time_detail_v2()->set_process_wall_time_ns(cpu.count());
      std::move(done)(std::move(response));
    };
  }

  StorageError Check(std::string_view name, const kvrpcpb::Context& context,
                     const Plan& plan) const;
  void Start(std::string_view name, const kvrpcpb::Context& context, RequestTrace* trace,
             std::unique_ptr<Command> command, bool passes_restore_fence = false);
  void DeleteRange(const kvrpcpb::DeleteRangeRequest& request, RequestTrace* trace,
                   Callback<kvrpcpb::DeleteRangeResponse> done);
  void TellTime(const RequestTrace& trace, kvrpcpb::ExecDetailsV2* details) const;

  const RequestGate* const gate_;
  TxnStorage* const storage_;
  Clock* const clock_;
  const RangeChangeLog* changes_ = nullptr;
};

}  // namespace tikv::server
