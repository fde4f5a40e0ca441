// Guard: checks each request to a method or route of PD whose audience is kOwner.
#pragma once

#include <absl/functional/function_ref.h>
#include <absl/status/status.h>

#include <cstdint>
#include <string>
#include <string_view>

#include "lib/access/authorizer.h"
#include "pd/service/etcd/watch_shares.h"
#include "pd/service/guard/change_audit.h"
#include "pd/service/guard/confinement.h"

namespace tikv::pd {
class Cluster;
}
namespace tikv::pd::meta {
class ReplicatedStore;
}

namespace tikv::pd::guard {

// Does nothing while access control is off.  Checks run on the servers' threads, and read only this
// member's state.  It must outlive the calls that it guards.
class Guard {
 public:
  // `quota_bytes` is quota-backend-bytes.  REQUIRES: the cluster's host has an authorizer.
  Guard(Cluster* cluster, meta::ReplicatedStore* store, uint64_t quota_bytes);

  // For all that is registered so far.
  void Install(rpc::Server* server, http::Router* router);

 private:
  class CheckedStream;

  // A request of either protocol.
  struct Request {
    access::Caller caller;
    std::string_view action;
    size_t bytes = 0;
    bool forwarded = false;  // It asks for another member.
  };
  using Parser = absl::FunctionRef<absl::Status(google::protobuf::Message*)>;

  std::unique_ptr<rpc::StreamHandler> OpenStream(const rpc::StreamFactory& make,
                                                 const rpc::ServerStream& stream,
                                                 const rpc::CallContext& call);
  absl::Status CheckRpc(const rpc::CallContext& call, std::string_view message);
  absl::Status CheckHttp(std::string_view route, const http::Request& request);
  absl::Status Check(const Request& request, Parser parse);
  absl::Status Confine(const Request& request, const Needs& needs);

  Cluster* const cluster_;
  meta::ReplicatedStore* const store_;
  access::Authorizer* const authorizer_;
  const uint64_t quota_bytes_;
  const Facts facts_;
  ChangeAudit changes_;
  etcd::WatchShares watch_streams_;
};

}  // namespace tikv::pd::guard
