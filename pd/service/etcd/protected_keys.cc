#include "pd/service/etcd/protected_keys.h"

#include "lib/base/status.h"
#include "lib/rpc/members_only.h"
#include "lib/rpc/typed.h"
#include "pd/meta/store/replicated_store.h"
#include "proto/meta_storagepb.pb.h"
#include "proto/v3electionpb.pb.h"
#include "proto/v3lockpb.pb.h"

namespace tikv::pd::etcd {
namespace {

std::vector<meta::KeySelector> ProtectedRanges(uint64_t cluster_id) {
  using meta::KeySelector;
  if (cluster_id == 0) return {KeySelector::Prefix("/pd/")};
  const std::string root = meta::KeyRoot(cluster_id);
  return {KeySelector::Single("/pd/cluster_id"), KeySelector::Single(root + "alloc_id"),
          KeySelector::Single(root + "timestamp"), KeySelector::Single(root + "raft"),
          KeySelector::Prefix(root + "raft/")};
}

absl::Status CheckKeys(uint64_t cluster_id, const meta::KeySelector& written) {
  for (const meta::KeySelector& range : ProtectedRanges(cluster_id)) {
    // Two ranges overlap when one holds the first key of the other.
    if (written.contains(range.key) || range.contains(written.key)) {
      return PermissionDenied("only cluster members (security.member-cn) may change {}", range.key);
    }
  }
  return absl::OkStatus();
}

using etcd::CheckClientWrite;

// The overloads for the methods that only gRPC serves.
absl::Status CheckClientWrite(uint64_t id, const meta_storagepb::PutRequest& request) {
  return CheckKeys(id, {request.key(), ""});
}
absl::Status CheckClientWrite(uint64_t id, const meta_storagepb::DeleteRequest& request) {
  return CheckKeys(id, {request.key(), request.range_end()});
}
absl::Status CheckClientWrite(uint64_t id, const v3lockpb::LockRequest& request) {
  return CheckKeys(id, meta::KeySelector::Prefix(request.name() + "/"));
}
absl::Status CheckClientWrite(uint64_t id, const v3lockpb::UnlockRequest& request) {
  return CheckKeys(id, {request.key(), ""});
}
absl::Status CheckClientWrite(uint64_t id, const v3electionpb::CampaignRequest& request) {
  return CheckKeys(id, meta::KeySelector::Prefix(request.name() + "/"));
}
absl::Status CheckClientWrite(uint64_t id, const v3electionpb::ProclaimRequest& request) {
  return CheckKeys(id, {request.leader().key(), ""});
}
absl::Status CheckClientWrite(uint64_t id, const v3electionpb::ResignRequest& request) {
  return CheckKeys(id, {request.leader().key(), ""});
}

}  // namespace

absl::Status CheckClientWrite(uint64_t cluster_id, const etcdserverpb::PutRequest& request) {
  return CheckKeys(cluster_id, {request.key(), ""});
}

absl::Status CheckClientWrite(uint64_t cluster_id,
                              const etcdserverpb::DeleteRangeRequest& request) {
  return CheckKeys(cluster_id, {request.key(), request.range_end()});
}

absl::Status CheckClientWrite(uint64_t cluster_id, const etcdserverpb::TxnRequest& request) {
  for (const auto* branch : {&request.success(), &request.failure()}) {
    for (const etcdserverpb::RequestOp& op : *branch) {
      if (op.has_request_put()) {
        RETURN_IF_ERROR(CheckClientWrite(cluster_id, op.request_put()));
      } else if (op.has_request_delete_range()) {
        RETURN_IF_ERROR(CheckClientWrite(cluster_id, op.request_delete_range()));
      } else if (op.has_request_txn()) {
        RETURN_IF_ERROR(CheckClientWrite(cluster_id, op.request_txn()));
      }
    }
  }
  return absl::OkStatus();
}

void ProtectKeys(const meta::ReplicatedStore* store, const std::vector<std::string>& member_names,
                 rpc::Server* server) {
  const auto protect = [&]<class Request>(const Request&, const std::string& path) {
    rpc::CheckRequestsOfOthers(server, path, member_names, [store, path](std::string_view bytes) {
      Request request;
      RETURN_IF_ERROR(rpc::ParseMessage(bytes, path, &request));
      return CheckClientWrite(store->cluster_id(), request);
    });
  };
  protect(etcdserverpb::PutRequest(), "/etcdserverpb.KV/Put");
  protect(etcdserverpb::DeleteRangeRequest(), "/etcdserverpb.KV/DeleteRange");
  protect(etcdserverpb::TxnRequest(), "/etcdserverpb.KV/Txn");
  protect(meta_storagepb::PutRequest(), "/meta_storagepb.MetaStorage/Put");
  protect(meta_storagepb::DeleteRequest(), "/meta_storagepb.MetaStorage/Delete");
  protect(v3lockpb::LockRequest(), "/v3lockpb.Lock/Lock");
  protect(v3lockpb::UnlockRequest(), "/v3lockpb.Lock/Unlock");
  protect(v3electionpb::CampaignRequest(), "/v3electionpb.Election/Campaign");
  protect(v3electionpb::ProclaimRequest(), "/v3electionpb.Election/Proclaim");
  protect(v3electionpb::ResignRequest(), "/v3electionpb.Election/Resign");
}

}  // namespace tikv::pd::etcd
