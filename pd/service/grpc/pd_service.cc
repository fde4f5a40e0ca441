#include "pd/service/grpc/pd_service.h"

#include "lib/base/cluster_format.h"
#include "lib/base/status.h"

namespace tikv::pd {

absl::Status CheckClusterId(uint64_t ours, uint64_t theirs) {
  if (ours == theirs) return absl::OkStatus();
  return FailedPrecondition("mismatch cluster id, need {} but got {}", ours, theirs);
}

PdService::PdService(Cluster* cluster, rpc::ChannelPool* channels, rpc::Server* server)
    : cluster_(cluster),
      server_(server),
      forwarder_(cluster->host().meta, channels),
      metrics_(cluster->host().metrics),
      concurrency_(ApiConcurrency(cluster->host().metrics, "grpc")) {
  RegisterMembers();
  RegisterStores();
  RegisterRegions();
  RegisterGc();
  RegisterBarriers();
  RegisterStreams();
  RegisterKeyspace();
  RegisterGlobalConfig();
  RegisterMetaStorage();
  RegisterResourceManager();
  RegisterTenantSync();
}

absl::StatusOr<std::optional<std::string>> PdService::Destination(
    unsigned rules, const rpc::CallContext& context) const {
  auto target = forwarder_.Target(context);
  if (!target.ok() || *target || rules == kAnyMember || cluster_->serving()) return target;
  if ((rules & kFollowerReads) != 0) target = forwarder_.LeaderForReads(context);
  if (!*target && (rules & kLeader) != 0) target = Unavailable("not leader");
  return target;
}

bool PdService::Admit(unsigned rules, rpc::UnaryCall& call, rpc::RawResponder* responder,
                      google::protobuf::MessageLite* request) const {
  const auto target = Destination(rules, call.context());
  if (target.ok() && *target) {
    forwarder_.Unary(**target, call.TakeRequest(), std::move(*responder));
    return false;
  }
  absl::Status s = target.status();
  if (s.ok()) s = rpc::ParseMessage(call.request(), call.context().path(), request);
  if (!s.ok()) responder->Fail(s);
  return s.ok();
}

void PdService::Stream(const std::string& path, unsigned rules, StreamFactory make) {
  server_->RegisterStream(path, [=, this](rpc::ServerStream s, const rpc::CallContext& context) {
    const auto target = Destination(rules, context);
    if (target.ok())
      return *target ? forwarder_.Stream(**target, std::move(s)) : make(std::move(s));
    s.Finish(target.status());
    return std::unique_ptr<rpc::StreamHandler>();
  });
}

void PdService::Refuse(const std::string& name) {
  server_->RegisterUnary("/pdpb.PD/" + name, [name](rpc::UnaryCall&, rpc::RawResponder responder) {
    responder.Fail(Unimplemented("{} is not supported", name));
  });
}

bool PdService::Defers(unsigned rules, size_t request_bytes) {
  // Beyond these bounds the loop waits, which slows the callers down.
  constexpr size_t kMaxDeferredCalls = 256, kMaxDeferredCallBytes = 64 << 10;
  if ((rules & kLeader) == 0 || (rules & kNeverDeferred) != 0) return false;
  if (request_bytes > kMaxDeferredCallBytes || deferred_ >= kMaxDeferredCalls) return false;
  if (!cluster_->Busy()) return false;
  ++deferred_;
  return true;
}

absl::Status PdService::CheckCallerFormat(const rpc::CallContext& call) {
  const std::optional<int> format = FormatOfCaller(call.Find("user-agent").value_or(""));
  if (!format) return absl::OkStatus();
  absl::Status fits = CheckServerFormat(
      "this tikv-server", *format, cluster_->Read([](const ClusterState& s) { return s.format; }));
  if (!fits.ok()) cluster_->Warn({fmt::format("refused {}: {}", call.peer(), Message(fits))});
  return fits;
}

}  // namespace tikv::pd
