// The keys that only members may change when security.member-cn is set: the cluster id, the cluster
// and store records, the ID allocator and the timestamp window.
#pragma once

#include <absl/status/status.h>

#include <cstdint>
#include <string>
#include <vector>

namespace etcdserverpb {
class DeleteRangeRequest;
class PutRequest;
class TxnRequest;
}  // namespace etcdserverpb
namespace tikv::rpc {
class Server;
}
namespace tikv::pd::meta {
class ReplicatedStore;
}

namespace tikv::pd::etcd {

// PermissionDenied when the request, in any branch, could change a protected key. While the cluster
// id is unknown (0), all keys under "/pd/" are protected.
absl::Status CheckClientWrite(uint64_t cluster_id, const etcdserverpb::PutRequest& request);
absl::Status CheckClientWrite(uint64_t cluster_id, const etcdserverpb::DeleteRangeRequest& request);
absl::Status CheckClientWrite(uint64_t cluster_id, const etcdserverpb::TxnRequest& request);

// Applies that check to every gRPC method that writes keys of the caller's choice: those of KV,
// Lock, Election and MetaStorage, which must be registered. `store` must outlive the server.
void ProtectKeys(const meta::ReplicatedStore* store, const std::vector<std::string>& member_names,
                 rpc::Server* server);

}  // namespace tikv::pd::etcd
