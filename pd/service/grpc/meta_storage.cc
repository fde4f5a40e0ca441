#include "lib/access/authorizer.h"
#include "lib/base/status.h"
#include "pd/core/resource_controller.h"
#include "pd/meta/meta_store.h"
#include "pd/meta/mvcc/range.h"
#include "pd/resource/group_records.h"
#include "pd/service/grpc/pd_service.h"
#include "proto/meta_storagepb.pb.h"

namespace tikv::pd {
namespace {

void FillHeader(uint64_t cluster_id, int64_t revision, meta_storagepb::ResponseHeader* out) {
  out->set_cluster_id(cluster_id);
  out->set_revision(revision);
}

// The Go client looks for services here before it knows the cluster, with id 0, and waits five
// seconds when it is refused.
absl::Status CheckCluster(Cluster* cluster, const meta_storagepb::RequestHeader& header) {
  const uint64_t id = header.cluster_id();
  return id == 0 ? absl::OkStatus() : CheckClusterId(cluster->cluster_id(), id);
}

std::string TenantOfCall(Cluster* cluster, const rpc::CallContext& call) {
  const access::Authorizer* authorizer = cluster->host().authorizer;
  return authorizer == nullptr ? "" : authorizer->Identify(call).tenant();
}

void SendEvents(const rpc::ServerStream& stream, uint64_t id, const meta::WatchBatch& batch) {
  meta_storagepb::WatchResponse r;
  FillHeader(id, batch.revision, r.mutable_header());
  if (batch.compact_revision != 0) {
    r.set_compact_revision(batch.compact_revision);
    r.mutable_header()->mutable_error()->set_type(meta_storagepb::DATA_COMPACTED);
    r.mutable_header()->mutable_error()->set_message(
        "required watch revision is smaller than current compact/min revision");
  }
  for (const meta::Event& e : batch.events) {
    meta_storagepb::Event* out = r.add_events();
    out->set_type(e.is_delete ? meta_storagepb::Event::DELETE : meta_storagepb::Event::PUT);
    ToProto(e.kv, out->mutable_kv());
    if (e.has_prev) ToProto(e.prev, out->mutable_prev_kv());
  }
  // Whoever does not read is cut off and watches again from where it was.
  constexpr size_t kMaxPendingBytes = 64 << 20;
  if (stream.pending_bytes() > kMaxPendingBytes) {
    return stream.Finish(ResourceExhausted("the watcher is too slow"));
  }
  stream.SendFramed(rpc::SerializeFramed(r));
  if (batch.compact_revision != 0) stream.Finish(absl::OkStatus());
}

// Sends the changes of a range as they happen.
absl::StatusOr<MetaWatch> WatchRange(Cluster* cluster, const meta_storagepb::WatchRequest& request,
                                     const rpc::ServerStream& stream) {
  RETURN_IF_ERROR(CheckCluster(cluster, request.header()));
  meta::WatchOptions options;
  options.range = NarrowToKeyspace({request.key(), request.range_end()});
  options.start_revision = request.start_revision();
  options.prev_kv = request.prev_kv();
  return cluster->host().meta->Watch(std::move(options),
                                     std::bind_front(SendEvents, stream, cluster->cluster_id()));
}

// Makes the change.  With `prev_kv` it first reads the range, to show what was there before.
template <class Response>
void ReadThenCommit(
    Cluster* cluster, meta::KeySelector range, bool prev_kv, meta::Txn txn,
    rpc::Responder<Response> responder,
    std::function<void(const meta::RangeResult&, const meta::TxnResult&, Response*)> fill) {
  meta::MetaStore* store = cluster->host().meta;
  txn.tenant = TenantOfCall(cluster, responder.context());
  const meta::RangeOptions options{.tenant = txn.tenant};
  auto commit = [store, txn = std::move(txn), responder = std::move(responder),
                 fill = std::move(fill)](absl::StatusOr<meta::RangeResult> before) mutable {
    if (!before.ok()) return responder.Fail(before.status());
    store->Commit(std::move(txn),
                  [before = *std::move(before), responder = std::move(responder),
                   fill = std::move(fill)](absl::StatusOr<meta::TxnResult> result) mutable {
                    if (!result.ok()) return responder.Fail(result.status());
                    Response r;
                    fill(before, *result, &r);
                    responder.Reply(r);
                  });
  };
  if (!prev_kv) return commit(meta::RangeResult());
  store->Range(std::move(range), options, std::move(commit));
}

void ReadRange(Cluster* cluster, const meta_storagepb::GetRequest& request,
               rpc::Responder<meta_storagepb::GetResponse> responder) {
  meta::RangeOptions options;
  options.revision = request.revision();
  options.limit = request.limit();
  options.tenant = TenantOfCall(cluster, responder.context());
  cluster->host().meta->Range(NarrowToKeyspace({request.key(), request.range_end()}), options,
                              [id = cluster->cluster_id(), responder = std::move(responder)](
                                  absl::StatusOr<meta::RangeResult> result) mutable {
                                if (!result.ok()) return responder.Fail(result.status());
                                meta_storagepb::GetResponse r;
                                FillHeader(id, result->revision, r.mutable_header());
                                r.set_count(result->count);
                                r.set_more(result->more);
                                for (auto& kv : result->kvs) ToProto(std::move(kv), r.add_kvs());
                                responder.Reply(r);
                              });
}

// TiDB expects the controller's settings to exist and warns otherwise, so the first reader stores
// the defaults. If that fails, for example on a full disk, the read still works.
void GetRange(Cluster* cluster, const meta_storagepb::GetRequest& request,
              rpc::Responder<meta_storagepb::GetResponse> responder) {
  if (auto s = CheckCluster(cluster, request.header()); !s.ok()) return responder.Fail(s);
  if (request.key() != kControllerKey) return ReadRange(cluster, request, std::move(responder));
  meta::Txn txn;
  txn.when = {meta::Compare::Missing(kControllerKey)};
  txn.then = {meta::Op::Put(kControllerKey, kControllerDefaults)};
  txn.tenant = TenantOfCall(cluster, responder.context());
  cluster->host().meta->Commit(std::move(txn), [cluster, request, responder = std::move(responder)](
                                                   absl::StatusOr<meta::TxnResult>) mutable {
    ReadRange(cluster, request, std::move(responder));
  });
}

void PutKey(Cluster* cluster, const meta_storagepb::PutRequest& request,
            rpc::Responder<meta_storagepb::PutResponse> responder) {
  if (auto s = CheckCluster(cluster, request.header()); !s.ok()) return responder.Fail(s);
  meta::Txn txn;
  txn.then = {meta::Op::Put(request.key(), request.value(), request.lease())};
  ReadThenCommit<meta_storagepb::PutResponse>(
      cluster, meta::KeySelector::Single(request.key()), request.prev_kv(), std::move(txn),
      std::move(responder),
      [id = cluster->cluster_id()](const meta::RangeResult& before, const meta::TxnResult& result,
                                   meta_storagepb::PutResponse* r) {
        FillHeader(id, result.revision, r->mutable_header());
        if (!before.kvs.empty()) ToProto(before.kvs.front(), r->mutable_prev_kv());
      });
}

void DeleteRange(Cluster* cluster, const meta_storagepb::DeleteRequest& request,
                 rpc::Responder<meta_storagepb::DeleteResponse> responder) {
  if (auto s = CheckCluster(cluster, request.header()); !s.ok()) return responder.Fail(s);
  meta::Txn txn;
  txn.then = {meta::Op::DeleteRange({request.key(), request.range_end()})};
  ReadThenCommit<meta_storagepb::DeleteResponse>(
      cluster, {request.key(), request.range_end()}, request.prev_kv(), std::move(txn),
      std::move(responder),
      [id = cluster->cluster_id()](const meta::RangeResult& before, const meta::TxnResult& result,
                                   meta_storagepb::DeleteResponse* r) {
        FillHeader(id, result.revision, r->mutable_header());
        r->set_deleted(result.deleted);
        for (const auto& kv : before.kvs) ToProto(kv, r->add_prev_kvs());
      });
}

}  // namespace

void PdService::RegisterMetaStorage() {
  const std::string path = "/meta_storagepb.MetaStorage/";
  LeaderUnary(path + "Get", GetRange);
  LeaderUnary(path + "Put", PutKey);
  LeaderUnary(path + "Delete", DeleteRange);
  Watch(path + "Watch", WatchRange);
}

}  // namespace tikv::pd
