#include "server/node/tenancy.h"

#include <chrono>
#include <utility>

#include "lib/base/await.h"
#include "lib/base/status.h"
#include "lib/env/posix/clock.h"
#include "lib/env/posix/sleep.h"
#include "server/raftstore/router/region_map.h"

namespace tikv::server {

absl::Status Tenancy::Load() {
  authorizer_.emplace(process_.config.security.member_cn, &process_.clock, process_.log,
                      std::bind_front(&TenantTable::CountRefusalForRights, &table_));
  gates_.authorizer = authorizer();
  gates_.table = &table_;
  gates_.thread_cpu_time = ThreadCpuTime;
  gates_.api_v2 = process_.config.api() == ApiVersion::kV2;
  gates_.find_region = [this](RegionId id) { return replication_.regions->region_map()->Find(id); };
  gates_.regions_around = [this](const metapb::Region& region, uint64_t known) {
    return replication_.regions->region_map()->Around(region, known);
  };
  sync_.emplace(TenantSyncDependencies{authorizer(), &table_, replication_.engines.kv.get(),
                                       &process_.clock, &replication_.threads.pd, process_.log,
                                       std::bind_front(&Tenancy::CallPd, this)});
  return sync_->Load();
}

absl::Status Tenancy::FollowPd(const std::function<bool()>& interrupted) {
  for (;;) {
    const auto status = Await<absl::Status>([this](auto done) { sync_->Sync(std::move(done)); });
    if (status.ok()) break;
    LOG_WARN(process_.log, "cannot get the access table from PD, trying again", {"error", status});
    RETURN_IF_ERROR(SleepUnless(interrupted, std::chrono::milliseconds(500)));
  }
  if (sync_->mode() == protocol::AccessTable::ENFORCE &&
      process_.config.security.member_cn.empty()) {
    return FailedPrecondition(
        "the cluster enforces access control, so this store needs mutual TLS and "
        "security.member-cn");
  }
  sync_->Start();
  return absl::OkStatus();
}

void Tenancy::CallPd(replicapb::TenantSyncRequest request,
                     Callback<TenantSyncDependencies::Reply> done) {
  request.set_cluster_id(replication_.identity.cluster.value);
  request.set_store_id(replication_.identity.store.value);
  request.set_authenticates(!process_.config.security.member_cn.empty());
  CallTenantSync(&*replication_.pd_channel, request, std::move(done));
}

void CallTenantSync(pdchannel::PdChannel* pd, const replicapb::TenantSyncRequest& request,
                    Callback<TenantSyncDependencies::Reply> done) {
  auto parse = [done = std::move(done)](absl::StatusOr<std::string> bytes) mutable {
    if (!bytes.ok()) return std::move(done)(bytes.status());
    replicapb::TenantSyncResponse response;
    const absl::Status parsed = rpc::ParseMessage(*bytes, protocol::kTenantSyncPath, &response);
    parsed.ok() ? std::move(done)(std::move(response)) : std::move(done)(parsed);
  };
  pd->Unary(
      protocol::kTenantSyncPath,
      [bytes = rpc::SerializeBytes(request)](ClusterId) { return bytes; }, std::chrono::seconds(3),
      std::move(parse));
}

}  // namespace tikv::server
