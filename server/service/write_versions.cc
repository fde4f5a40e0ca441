#include "server/service/write_versions.h"

#include "lib/base/mutex.h"
#include "lib/base/status.h"
#include "lib/rpc/typed.h"
#include "proto/extensions.pb.h"
#include "server/importer/chunk.h"

namespace tikv::server {
namespace {

using replicapb::WriteVersionsRequest, replicapb::WriteVersionsResponse;

// Answers once all regions have.  Thread-safe.
class VersionWrites {
 public:
  VersionWrites(size_t count, rpc::Responder<WriteVersionsResponse> responder)
      : left_(count), responder_(std::move(responder)) {}

  void OnWritten(uint32_t index, const WriteResult& result) {
    const MutexLock lock(&mutex_);
    if (result.error) response_.add_failed(index);
    if (--left_ == 0) responder_.Reply(response_);
  }

 private:
  Mutex mutex_;
  size_t left_ ABSL_GUARDED_BY(mutex_);
  WriteVersionsResponse response_ ABSL_GUARDED_BY(mutex_);
  rpc::Responder<WriteVersionsResponse> responder_ ABSL_GUARDED_BY(mutex_);
};

absl::StatusOr<std::vector<WriteCommand>> CommandsOf(const WriteVersionsRequest& request) {
  if (!protocol::IsFenceToken(request.fence()) || request.regions().empty())
    return InvalidArgument("WriteVersions needs regions, and the token of a standby's fence");
  std::vector<WriteCommand> commands;
  for (const auto& region : request.regions()) {
    if (region.versions().empty()) return InvalidArgument("region {} has no versions", region.id());
    std::string chunk;
    for (const auto& row : region.versions()) {
      ImportedVersion version{row.key(), std::nullopt, row.start_ts(), row.commit_ts()};
      if (!row.deleted()) version.value = row.value();
      RETURN_IF_ERROR(version.Check());
      version.AppendTo(&chunk, version.RecordKey());
    }
    ASSIGN_OR_RETURN(commands.emplace_back(), DecodeChunk(chunk));
  }
  return commands;
}

void ServeWriteVersions(const RequestGate* gate, ReplicatedEngine* engine,
                        const WriteVersionsRequest& request, const rpc::CallContext&,
                        rpc::Responder<WriteVersionsResponse> responder) {
  kvrpcpb::Context context;
  context.set_cluster_id(request.cluster_id());
  context.mutable_peer()->set_store_id(request.store_id());
  if (const absl::Status s = gate->CheckCluster(context); !s.ok()) return responder.Fail(s);
  absl::StatusOr<std::vector<WriteCommand>> commands = CommandsOf(request);
  if (!commands.ok()) return responder.Fail(commands.status());
  if (const StorageError refused = gate->AdmitKind(protocol::kTxnKeys))
    return responder.Fail(InvalidArgument("{}", refused.AbortText()));

  const auto writes = std::make_shared<VersionWrites>(commands->size(), std::move(responder));
  for (uint32_t i = 0; i < commands->size(); ++i) {
    const auto& region = request.regions(static_cast<int>(i));
    context.set_region_id(region.id());
    context.mutable_region_epoch()->set_conf_ver(region.conf_ver());
    context.mutable_region_epoch()->set_version(region.version());
    context.mutable_peer()->set_id(region.peer_id());
    RequestHeader header = gate->Header(context);
    header.flashback_ts = request.fence();
    header.fence_kind = protocol::FenceKind::kStandby;
    engine->AsyncWrite(header, std::move((*commands)[i]),
                       [writes, i](const WriteResult& result) { writes->OnWritten(i, result); });
  }
}

}  // namespace

void RegisterWriteVersions(rpc::Server* server, const RequestGate* gate, ReplicatedEngine* engine) {
  constexpr size_t kMaxRequestBytes = 1 << 20;
  const std::string path = "/replicapb.Replicas/WriteVersions";
  rpc::Unary<WriteVersionsRequest, WriteVersionsResponse>(
      *server, path, std::bind_front(ServeWriteVersions, gate, engine));
  server->LimitMessages(path, kMaxRequestBytes);
}

}  // namespace tikv::server
