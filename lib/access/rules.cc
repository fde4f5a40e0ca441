#include "lib/access/rules.h"

#include "lib/base/bytes.h"

namespace tikv::access {
namespace {

using enum Audience;

// Applies to `prefix` followed by any one of `names`, which have spaces between them.
struct Rule {
  Audience audience;
  std::string_view prefix;
  std::string_view names;
};

// A monitor must see no values, no secrets, and no keys other than the bounds of regions.
// e2e/tenants reads this table to find the HTTP routes.
constexpr Rule kRules[] = {
    // ---- Both servers ----
    {kAnyone, "/grpc.health.v1.Health/", "Check List Watch"},
    {kAdmin, "/diagnosticspb.Diagnostics/", "search_log server_info"},
    {kMonitor, "GET /", "metrics"},

    // ---- Stores: gRPC ----
    // Each command of a batch is checked by the rule of its unary method.
    {kAnyone, "/tikvpb.Tikv/", "BatchCommands BroadcastTxnStatus GetHealthFeedback"},
    {kGranted, "/tikvpb.Tikv/", "GetStoreSafeTS"},
    {kOwner, "/tikvpb.Tikv/",
     "RawGet RawBatchGet RawPut RawBatchPut RawDelete RawBatchDelete RawDeleteRange RawScan "
     "RawBatchScan RawGetKeyTTL RawCompareAndSwap RawChecksum RawCoprocessor KvGet KvBatchGet "
     "KvBufferBatchGet KvScan KvPessimisticLock KVPessimisticRollback KvPrewrite KvFlush KvCommit "
     "KvBatchRollback KvCleanup KvTxnHeartBeat KvCheckTxnStatus KvCheckSecondaryLocks KvScanLock "
     "KvResolveLock KvDeleteRange MvccGetByKey MvccGetByStartTs Coprocessor SplitRegion"},
    {kAdmin, "/tikvpb.Tikv/", "Raft BatchRaft Snapshot CheckLeader GetLockWaitInfo"},
    {kAdminChange, "/tikvpb.Tikv/",
     "KvPrepareFlashbackToVersion KvFlashbackToVersion UnsafeDestroyRange"},
    {kOwner, "/cdcpb.ChangeData/", "EventFeed EventFeedV2"},
    {kAdmin, "/deadlock.Deadlock/", "Detect"},
    {kAdmin, "/backup.Backup/", "backup"},
    {kMonitor, "/import_sstpb.ImportSST/", "GetMode"},
    {kAdmin, "/import_sstpb.ImportSST/",
     "Write RawWrite Upload Download BatchDownload BatchDownloadLatestMVCC Ingest MultiIngest "
     "Apply ClearFiles Compact DuplicateDetect SwitchMode AddForcePartitionRange "
     "RemoveForcePartitionRange"},
    {kAdminChange, "/import_sstpb.ImportSST/", "SetDownloadSpeedLimit SuspendImportRPC"},
    {kMonitor, "/debugpb.Debug/",
     "GetStoreInfo GetClusterInfo GetMetrics GetAllRegionsInStore RegionInfo RegionSize "
     "GetRegionProperties"},
    // Counts for ranges of the caller's choice would give keys away.
    {kAdmin, "/debugpb.Debug/", "Get ScanMvcc RaftLog GetRangeProperties CheckRegionConsistency"},
    {kAdminChange, "/debugpb.Debug/", "Compact ModifyTikvConfig"},
    {kMonitor, "/replicapb.Replicas/", "GetLeaderViews"},
    {kAdmin, "/replicapb.Replicas/",
     "Check GetLockFreeRegions PatrolLocks RefreshSafePoints WriteVersions"},

    // ---- Stores: the status port ----
    {kAnyone, "GET /", "status ready"},
    {kMonitor, "GET /", "config region/{id} engine_type resource_groups async_tasks"},
    {kAdmin, "POST /", "debug/trace"},           // It shows keys.
    {kAdmin, "GET /", "recovery-info safe-ts"},  // The second shows a lock's keys.
    {kAdmin, "GET /debug/pprof/",
     "profile heap heap_list heap_activate heap_deactivate cmdline symbol"},
    {kAdmin, "POST /debug/pprof/", "symbol"},
    {kAdminChange, "POST /", "config"},
    {kAdminChange, "PUT /", "config/reload log-level"},

    // ---- PD: gRPC.  pd/service/guard checks the methods for kOwner. ----
    {kAnyone, "/pdpb.PD/",
     "GetMembers GetClusterInfo Tso GetStore GetAllStores GetRegion GetPrevRegion GetRegionByID "
     "QueryRegion ScanRegions BatchScanRegions GetGCState"},
    {kGranted, "/pdpb.PD/",
     "IsBootstrapped GetMinTS GetExternalTimestamp GetGCSafePoint GetGCSafePointV2"},
    {kOwner, "/pdpb.PD/",
     "UpdateGCSafePoint UpdateGCSafePointV2 UpdateServiceGCSafePoint UpdateServiceSafePointV2 "
     "AdvanceTxnSafePoint AdvanceGCSafePoint SetGCBarrier DeleteGCBarrier SetGlobalGCBarrier "
     "DeleteGlobalGCBarrier ScatterRegion GetOperator LoadGlobalConfig"},
    {kMonitor, "/pdpb.PD/", "GetClusterConfig IsSnapshotRecovering GetAllKeyspacesGCStates"},
    {kAdmin, "/pdpb.PD/",
     "AllocID Bootstrap PutStore StoreHeartbeat RegionHeartbeat ReportBuckets ReportMinResolvedTS "
     "AskSplit AskBatchSplit ReportSplit ReportBatchSplit SyncRegions SyncMaxTS GetDCLocationInfo "
     "GetAllGCSafePointV2 WatchGCSafePointV2 StoreGlobalConfig WatchGlobalConfig"},
    {kAdminChange, "/pdpb.PD/",
     "PutClusterConfig SetExternalTimestamp SplitRegions SplitAndScatterRegions"},
    {kAdmin, "/replicapb.Tenants/", "Sync"},
    {kAnyone, "/keyspacepb.Keyspace/", "LoadKeyspace"},  // It hides others' configuration.
    {kMonitor, "/keyspacepb.Keyspace/", "GetAllKeyspaces WatchKeyspaces"},
    {kAdmin, "/keyspacepb.Keyspace/", "UpdateKeyspaceState"},  // Its handler logs it.
    {kOwner, "/meta_storagepb.MetaStorage/", "Get Put Delete Watch"},
    {kOwner, "/resource_manager.ResourceManager/",
     "ListResourceGroups GetResourceGroup AddResourceGroup ModifyResourceGroup DeleteResourceGroup "
     "AcquireTokenBuckets"},

    // ---- PD: etcd and its HTTP gateway ----
    {kOwner, "/etcdserverpb.KV/", "Range Put DeleteRange Txn"},
    {kAdminChange, "/etcdserverpb.KV/", "Compact"},
    {kOwner, "/etcdserverpb.Watch/", "Watch"},
    {kOwner, "/etcdserverpb.Lease/",
     "LeaseGrant LeaseRevoke LeaseKeepAlive LeaseTimeToLive LeaseLeases"},
    {kOwner, "/v3lockpb.Lock/", "Lock Unlock"},
    {kOwner, "/v3electionpb.Election/", "Campaign Proclaim Leader Observe Resign"},
    {kAnyone, "/etcdserverpb.Cluster/", "MemberList"},
    {kAdminChange, "/etcdserverpb.Cluster/", "MemberAdd MemberRemove MemberUpdate MemberPromote"},
    {kGranted, "/etcdserverpb.Maintenance/", "Status"},
    {kOwner, "/etcdserverpb.Maintenance/", "Alarm"},
    {kAdmin, "/etcdserverpb.Maintenance/", "Hash HashKV Snapshot Downgrade"},
    {kAdminChange, "/etcdserverpb.Maintenance/", "Defragment MoveLeader"},
    {kGranted, "/etcdserverpb.Auth/", "AuthStatus Authenticate"},
    {kAdmin, "/etcdserverpb.Auth/",
     "AuthEnable AuthDisable UserAdd UserGet UserList UserDelete UserChangePassword UserGrantRole "
     "UserRevokeRole RoleAdd RoleGet RoleList RoleDelete RoleGrantPermission RoleRevokePermission"},
    {kAnyone, "GET /", "health version"},
    {kAnyone, "POST /v3/", "cluster/member/list"},
    {kGranted, "POST /v3/", "maintenance/status"},
    {kOwner, "POST /v3/",
     "kv/range kv/put kv/deleterange kv/txn lease/grant lease/revoke lease/timetolive lease/leases "
     "maintenance/alarm"},
    {kAdminChange, "POST /v3/",
     "kv/compaction maintenance/defragment cluster/member/add cluster/member/remove "
     "cluster/member/update cluster/member/promote"},

    // ---- PD: HTTP reads ----
    {kAnyone, "GET /pd/", "health ping api/v1/health api/v1/ping"},
    {kAnyone, "GET /pd/api/v2/",
     "ready readyz readyz/etcd-data-corruption readyz/etcd-linearizable-read "
     "readyz/etcd-non-learner readyz/etcd-serializable-read readyz/leader-promotion livez "
     "livez/etcd-serializable-read"},
    {kGranted, "GET /pd/api/v1/", "version min-resolved-ts min-resolved-ts/{id}"},
    {kOwner, "GET /pd/api/v1/", "access/grants/{name}"},
    {kMonitor, "GET /", "dashboard dashboard/{file} dashboard/api/overview dashboard/api/keys"},
    {kMonitor, "GET /pd/api/v1/",
     "access status members leader cluster cluster/status cluster/format config backup/status "
     "gc/safepoint gc/status replication_mode/status service-middleware/config store/{id} stores "
     "stores/check stores/limit stores/ok-to-stop stores/progress labels labels/stores regions "
     "region/id/{id} region/id/{id}/labels region/id/{id}/label/{key} region/key/{key} "
     "stats/region operators operators/records operators/{id} checker/{name} schedulers "
     "schedulers/diagnostic/{name} scheduler-config/{name}/list scheduler-config/{name}/config"},
    {kMonitor, "GET /pd/api/v1/admin/",
     "cluster/markers/snapshot-recovering cluster/markers/pitr-restore-mode "
     "unsafe/remove-failed-stores/show"},
    {kMonitor, "GET /pd/api/v1/config/",
     "default schedule replicate replication-mode pd-server cluster-version label-property "
     "region-label/rules region-label/rules/ids region-label/rule/{id} rules rules/group/{group} "
     "rules/region/{id} rules/region/{id}/detail rules/key/{key} rule/{group}/{id} rule_group/{id} "
     "rule_groups placement-rule placement-rule/{group} placement-status"},
    {kMonitor, "GET /pd/api/v1/hotspot/",
     "regions/write regions/read regions/history stores buckets"},
    {kMonitor, "GET /pd/api/v1/regions/",
     "key count store/{id} keyspace/id/{id} sibling/{id} range-holes replicated writeflow "
     "writequery readflow readquery confver version size keys cpu"},
    {kMonitor, "GET /pd/api/v1/regions/check/",
     "miss-peer extra-peer pending-peer down-peer learner-peer offline-peer empty-region "
     "oversized-region undersized-region hist-size hist-keys"},
    {kMonitor, "GET /pd/api/v2/",
     "keyspaces keyspaces/{name} keyspaces/id/{id} maintenance maintenance/{type} regions/health "
     "tso/keyspace-groups tso/keyspace-groups/{id} ms/members/{service} ms/primary/{service}"},
    {kMonitor, "GET /resource-manager/api/v1/config/",
     "controller groups group/{name} keyspace/service-limit keyspace/service-limit/{name}"},
    {kMonitor, "GET /pd/api/v1/", "cluster/key-kinds"},
    {kAdmin, "GET /pd/api/v1/", "debug/pprof/{name} locks"},  // The second shows keys.

    // ---- PD: HTTP changes ----
    {kAdminChange, "POST /pd/api/v1/",
     "access/grants members/name/{name} leader/resign leader/transfer/{name} cluster/format/hold "
     "config gc/lifetime gc/run gc/barriers locks/resolve service-middleware/config "
     "service-middleware/config/rate-limit service-middleware/config/grpc-rate-limit "
     "store/{id}/state store/{id}/label store/{id}/weight store/{id}/limit stores/limit "
     "regions/accelerate-schedule regions/accelerate-schedule/batch regions/scatter regions/split "
     "operators checker/{name} schedulers schedulers/{name} scheduler-config/{name}/config"},
    {kAdminChange, "POST /pd/api/v1/", "cluster/key-kinds/{kind} stores/ok-to-stop"},
    {kAdminChange, "DELETE /pd/api/v1/",
     "cluster/key-kinds/{kind} stores/ok-to-stop stores/limit store/{id}/limit"},
    {kAdminChange, "POST /pd/api/v1/admin/",
     "base-alloc-id reset-ts history-start log cluster/markers/snapshot-recovering "
     "cluster/markers/pitr-restore-mode unsafe/remove-failed-stores "
     "unsafe/remove-failed-stores/abort"},
    {kAdminChange, "POST /pd/api/v1/config/",
     "schedule replicate replication-mode cluster-version label-property region-label/rule rule "
     "rules rules/batch rule_group placement-rule placement-rule/{group}"},
    {kAdminChange, "PUT /pd/api/v1/", "access/mode access/grants/{name}"},
    {kAdminChange, "PATCH /pd/api/v1/", "access/grants/{name} config/region-label/rules"},
    {kAdminChange, "DELETE /pd/api/v1/",
     "access/grants/{name} members/name/{name} members/id/{id} cluster/format/hold backup/log "
     "gc/safepoint/{id} gc/barriers store/{id} store/{id}/label stores/remove-tombstone "
     "operators/{id} schedulers/{name} scheduler-config/{name}/delete/{store}"},
    {kAdminChange, "DELETE /pd/api/v1/admin/",
     "cache/region/{id} cache/regions cluster/markers/snapshot-recovering "
     "cluster/markers/pitr-restore-mode"},
    {kAdminChange, "DELETE /pd/api/v1/config/",
     "region-label/rule/{id} rule/{group}/{id} rule_group/{id} placement-rule/{group}"},
    {kAdminChange, "POST /pd/api/v2/",
     "keyspaces keyspaces/id keyspaces/{name}/undelete tso/keyspace-groups"},
    {kAdminChange, "PUT /pd/api/v2/", "keyspaces/{name}/state maintenance/{type}/{id}"},
    {kAdminChange, "PATCH /pd/api/v2/", "keyspaces/{name}/config"},
    {kAdminChange, "DELETE /pd/api/v2/", "keyspaces/{name} maintenance/{type}/{id}"},
    {kAdminChange, "POST /resource-manager/api/v1/config/",
     "controller group keyspace/service-limit keyspace/service-limit/{name}"},
    {kAdminChange, "PUT /resource-manager/api/v1/config/", "group"},
    {kAdminChange, "DELETE /resource-manager/api/v1/config/", "group/{name}"},
};

}  // namespace

std::optional<Audience> AudienceOf(std::string_view action) {
  for (const Rule& rule : kRules) {
    if (!action.starts_with(rule.prefix)) continue;
    for (std::string_view names = rule.names; !names.empty();) {
      if (TakeUntil(&names, ' ') == action.substr(rule.prefix.size())) return rule.audience;
    }
  }
  return std::nullopt;
}

}  // namespace tikv::access
