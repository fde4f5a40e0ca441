// etcdserverpb.KV.
#include "lib/base/status.h"
#include "pd/meta/errors.h"
#include "pd/meta/mvcc/checks.h"
#include "pd/meta/mvcc/range.h"
#include "pd/meta/mvcc/txn.h"
#include "pd/meta/mvcc/view.h"
#include "pd/service/etcd/context.h"
#include "pd/service/etcd/own_changes.h"
#include "pd/service/etcd/protected_keys.h"

namespace tikv::pd::etcd {
namespace {

using namespace etcdserverpb;
using meta::CommandType;

absl::StatusOr<RangeResponse> ReadRange(EtcdContext* context, const RangeRequest& request,
                                        meta::WorkBudget* budget) {
  auto state = context->store->machine().TakeSnapshot();
  ASSIGN_OR_RETURN(int64_t revision, state.Resolve(request.revision()));
  ASSIGN_OR_RETURN(RangeResponse response,
                   meta::ExecuteRange(meta::View(*state.snapshot, revision, budget), request));
  response.mutable_header()->set_revision(state.revision);
  return response;
}

absl::StatusOr<TxnResponse> ReadTxn(EtcdContext* context, const TxnRequest& request,
                                    meta::WorkBudget* budget) {
  auto state = context->store->machine().TakeSnapshot();
  return meta::ExecuteReadOnlyTxn(request, state.compact_revision,
                                  meta::View(*state.snapshot, state.revision, budget));
}

bool IsSerializable(const TxnRequest& request) {
  auto all = [](const auto& branch) {
    return std::all_of(branch.begin(), branch.end(), [](const RequestOp& op) {
      return op.has_request_range() && op.request_range().serializable();
    });
  };
  return all(request.success()) && all(request.failure());
}

// For the gateway; ProtectKeys covers gRPC.
template <class Request>
absl::Status CheckWrite(EtcdContext* context, const Request& request,
                        std::string_view certificate_name) {
  if (rpc::CheckMember(context->member_names, certificate_name, "").ok()) return absl::OkStatus();
  return CheckClientWrite(context->store->cluster_id(), request);
}

void ServeRange(EtcdContext* context, const RangeRequest& request, Reply<RangeResponse> reply) {
  if (absl::Status bad = meta::CheckRange(request); !bad.ok()) return std::move(reply)(bad);
  ServeRead(context, request.serializable(), request.ByteSizeLong(),
            std::bind_front(ReadRange, context, request), std::move(reply));
}

void ServePut(EtcdContext* context, const PutRequest& request, Reply<PutResponse> reply) {
  if (absl::Status bad = meta::CheckPut(request); !bad.ok()) return std::move(reply)(bad);
  Submit<PutResponse>(context, CommandType::kPut, request, std::move(reply));
}

void ServeDeleteRange(EtcdContext* context, const DeleteRangeRequest& request,
                      Reply<DeleteRangeResponse> reply) {
  if (absl::Status bad = meta::CheckDelete(request); !bad.ok()) return std::move(reply)(bad);
  Submit<DeleteRangeResponse>(context, CommandType::kDeleteRange, request, std::move(reply));
}

void ServeTxn(EtcdContext* context, const TxnRequest& request, Reply<TxnResponse> reply) {
  if (absl::Status bad = meta::CheckTxn(request); !bad.ok()) return std::move(reply)(bad);
  if (reply.caller.enforced()) {
    reply.done = [caller = reply.caller,
                  done = std::move(reply.done)](absl::StatusOr<TxnResponse> response) mutable {
      if (response.ok()) KeepOwnRangeChanges(caller.rights.get(), &*response);
      std::move(done)(std::move(response));
    };
  }
  if (!meta::IsReadOnly(request)) {
    return Submit<TxnResponse>(context, CommandType::kTxn, request, std::move(reply));
  }
  ServeRead(context, IsSerializable(request), request.ByteSizeLong(),
            std::bind_front(ReadTxn, context, request), std::move(reply));
}

void ServeCompact(EtcdContext* context, const CompactionRequest& request,
                  Reply<CompactionResponse> reply) {
  if (request.physical()) {
    reply.done = [context, done = std::move(reply.done)](
                     absl::StatusOr<CompactionResponse> response) mutable {
      if (!response.ok()) return std::move(done)(std::move(response));
      context->store->replica().AwaitCompaction(
          [response = std::move(response), done = std::move(done)](absl::Status status) mutable {
            if (!status.ok()) return std::move(done)(std::move(status));
            std::move(done)(std::move(response));
          });
    };
  }
  Submit<CompactionResponse>(context, CommandType::kCompaction, request, std::move(reply));
}

}  // namespace

void RegisterKv(EtcdContext* context) {
  Serve(context, "/etcdserverpb.KV/Range", "/v3/kv/range", ServeRange);
  Serve(context, "/etcdserverpb.KV/Put", "/v3/kv/put", ServePut, {}, CheckWrite<PutRequest>);
  Serve(context, "/etcdserverpb.KV/DeleteRange", "/v3/kv/deleterange", ServeDeleteRange, {},
        CheckWrite<DeleteRangeRequest>);
  Serve(context, "/etcdserverpb.KV/Txn", "/v3/kv/txn", ServeTxn, {}, CheckWrite<TxnRequest>);
  Serve(context, "/etcdserverpb.KV/Compact", "/v3/kv/compaction", ServeCompact);
}

}  // namespace tikv::pd::etcd
