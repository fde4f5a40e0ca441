// etcdserverpb.Maintenance.
#define XXH_INLINE_ALL
#include <xxhash.h>

#include "lib/base/status.h"
#include "pd/meta/errors.h"
#include "pd/meta/mvcc/view.h"
#include "pd/service/etcd/context.h"

namespace tikv::pd::etcd {
namespace {

using namespace etcdserverpb;

int64_t SizeOf(EtcdContext* context) {
  auto size = context->store->engine().Estimate(engine::Cf::kDefault, {}, {});
  return size.ok() ? static_cast<int64_t>(std::max<uint64_t>(size->bytes, 4096)) : 4096;
}

void ServeStatus(EtcdContext* context, const StatusRequest&, Reply<StatusResponse> reply) {
  const auto& view = context->store->replica().view();
  StatusResponse response;
  response.set_version(context->version);
  response.set_dbsize(SizeOf(context));
  response.set_dbsizeinuse(response.dbsize());
  response.set_leader(view.leader);
  response.set_raftterm(view.term);
  response.set_raftindex(view.commit);
  response.set_raftappliedindex(view.applied);
  if (view.leader == 0) response.add_errors(std::string(Message(meta::ErrNoLeader())));
  if (view.no_space) response.add_errors(std::string(Message(meta::ErrNoSpace())));
  const auto members = context->store->replica().directory().Members();
  auto self = members.find(context->store->replica().member_id());
  response.set_islearner(self != members.end() && self->second.islearner());
  std::move(reply)(std::move(response));
}

// Of the keys as they are at a revision, all members alike.
absl::StatusOr<uint32_t> HashAt(const engine::Reader& reader, int64_t revision) {
  uint64_t hash = 1;
  RETURN_IF_ERROR(
      meta::View(reader, revision)
          .Scan({std::string(1, '\0'), std::string(1, '\0')}, false, [&](meta::KeyValue kv) {
            const int64_t numbers[] = {kv.create_revision, kv.mod_revision, kv.version, kv.lease};
            hash = XXH3_64bits_withSeed(kv.key.data(), kv.key.size(), hash);
            hash = XXH3_64bits_withSeed(kv.value.data(), kv.value.size(), hash);
            hash = XXH3_64bits_withSeed(numbers, sizeof(numbers), hash);
            return true;
          }));
  const auto folded = static_cast<uint32_t>(hash ^ (hash >> 32));
  return folded == 0 ? 1 : folded;
}

absl::StatusOr<HashKVResponse> HashKv(EtcdContext* context, int64_t wanted) {
  auto state = context->store->machine().TakeSnapshot();
  ASSIGN_OR_RETURN(int64_t revision, state.Resolve(wanted));
  ASSIGN_OR_RETURN(uint32_t hash, HashAt(*state.snapshot, revision));
  HashKVResponse response;
  response.set_hash(hash);
  response.set_compact_revision(state.compact_revision);
  response.mutable_header()->set_revision(state.revision);
  return response;
}

void Alarm(EtcdContext* context, const AlarmRequest& request, Reply<AlarmResponse> reply) {
  if (request.action() != AlarmRequest::GET) {
    return Submit<AlarmResponse>(context, meta::CommandType::kAlarm, request, std::move(reply));
  }
  AlarmResponse response;
  for (uint64_t member : context->store->replica().directory().Alarms()) {
    auto* alarm = response.add_alarms();
    alarm->set_memberid(member);
    alarm->set_alarm(NOSPACE);
  }
  std::move(reply)(std::move(response));
}

// Frees what compaction left: without it the quota counts dead data until the engine happens to
// compact the files that hold it.
void Defragment(EtcdContext* context, const DefragmentRequest&, Reply<DefragmentResponse> reply) {
  // It occupies a thread of the pool, which reads need too.
  if (context->defragmenting.exchange(true)) {
    return std::move(reply)(Unavailable("this member is being defragmented already"));
  }
  Callback<absl::Status> finish = [context, reply = std::move(reply)](absl::Status status) mutable {
    context->defragmenting = false;
    if (!status.ok()) return std::move(reply)(std::move(status));
    std::move(reply)(DefragmentResponse());
  };
  context->store->replica().AwaitCompaction(
      [context, finish = std::move(finish)](absl::Status status) mutable {
        if (!status.ok()) return std::move(finish)(std::move(status));
        context->pool->Post([context, finish = std::move(finish)]() mutable {
          std::move(finish)(context->store->engine().CompactRange(engine::Cf::kDefault, {}, {}));
        });
      });
}

void MoveLeader(EtcdContext* context, const MoveLeaderRequest& request,
                Reply<MoveLeaderResponse> reply) {
  if (context->store->replica().view().leader_term == 0) {
    return std::move(reply)(meta::ErrNotLeader());
  }
  context->store->replica().TransferLeader(request.targetid(),
                                           [reply = std::move(reply)](absl::Status status) mutable {
                                             if (!status.ok()) return std::move(reply)(status);
                                             std::move(reply)(MoveLeaderResponse());
                                           });
}

void ServeHash(EtcdContext* context, const HashRequest&, Reply<HashResponse> reply) {
  context->pool->Post([context, reply = std::move(reply)]() mutable {
    absl::StatusOr<HashKVResponse> kv = HashKv(context, 0);
    if (!kv.ok()) return std::move(reply)(kv.status());
    HashResponse response;
    *response.mutable_header() = kv->header();
    response.set_hash(kv->hash());
    std::move(reply)(std::move(response));
  });
}

void ServeHashKv(EtcdContext* context, const HashKVRequest& request, Reply<HashKVResponse> reply) {
  context->pool->Post([context, revision = request.revision(), reply = std::move(reply)]() mutable {
    std::move(reply)(HashKv(context, revision));
  });
}

void Downgrade(EtcdContext*, const DowngradeRequest&, Reply<DowngradeResponse> reply) {
  std::move(reply)(Unimplemented("downgrade is not supported: there is no older storage format"));
}

}  // namespace

void RegisterMaintenance(EtcdContext* context) {
  Serve(context, "/etcdserverpb.Maintenance/Status", "/v3/maintenance/status", ServeStatus);
  Serve(context, "/etcdserverpb.Maintenance/Alarm", "/v3/maintenance/alarm", Alarm);
  Serve(context, "/etcdserverpb.Maintenance/Defragment", "/v3/maintenance/defragment", Defragment);
  Serve(context, "/etcdserverpb.Maintenance/Hash", {}, ServeHash);
  Serve(context, "/etcdserverpb.Maintenance/HashKV", {}, ServeHashKv);
  Serve(context, "/etcdserverpb.Maintenance/MoveLeader", {}, MoveLeader);
  Serve(context, "/etcdserverpb.Maintenance/Downgrade", {}, Downgrade);
  context->server->RegisterRefusal(
      "/etcdserverpb.Maintenance/Snapshot",
      Unimplemented("snapshots are not supported: the metadata is not a bbolt file; add a "
                    "member to get another copy"));
}

}  // namespace tikv::pd::etcd
