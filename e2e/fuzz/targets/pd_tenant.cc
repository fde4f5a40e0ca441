// Every call on PD's client port, as a tenant: no answer shows a neighbour's value, and the
// neighbour's keys, its lease, the access table, the keyspaces and the GC state stay as they were.
#include "e2e/fuzz/pd_world.h"
#include "e2e/fuzz/target.h"
#include "lib/base/check.h"
#include "pd/cluster/keys.h"
#include "pd/meta/meta_store.h"
#include "proto/etcdserverpb.pb.h"
#include "protocol/grants.h"

namespace tikv::fuzz {
namespace {

constexpr int64_t kForeignLease = 7;

const std::vector<RpcMethod>& Methods() {
  static const auto* methods = new std::vector<RpcMethod>(
      MethodsOf({"etcdserverpb.KV", "etcdserverpb.Watch", "etcdserverpb.Lease",
                 "etcdserverpb.Cluster", "etcdserverpb.Maintenance", "etcdserverpb.Auth",
                 "v3lockpb.Lock", "v3electionpb.Election", "pdpb.PD", "keyspacepb.Keyspace",
                 "meta_storagepb.MetaStorage", "resource_manager.ResourceManager"}));
  return *methods;
}

etcdserverpb::PutRequest PutOf(const std::string& key, const std::string& value,
                               int64_t lease = 0) {
  etcdserverpb::PutRequest put;
  put.set_key(key);
  put.set_value(value);
  put.set_lease(lease);
  return put;
}

template <class Request = etcdserverpb::RangeRequest>
Request RangeOf(const std::string& start, const std::string& end) {
  Request request;
  request.set_key(start);
  request.set_range_end(end);
  return request;
}

// The tenant gets the prefix "a".
void Enforce(PdWorld* pd, const pd::Keys& keys) {
  protocol::AccessTable head;
  head.set_version(2);
  head.set_mode(protocol::AccessTable::ENFORCE);
  pd->Ask("/etcdserverpb.KV/Put", PutOf(keys.AccessHead(), head.SerializeAsString()));
  protocol::Grant grant;
  grant.set_name("tenant");
  grant.add_prefixes("a");
  grant.add_etcd_prefixes("a");
  pd->Ask("/etcdserverpb.KV/Put", PutOf(keys.Grants() + grant.name(), grant.SerializeAsString()));
}

void AddNeighbour(PdWorld* pd, const std::string& secret) {
  etcdserverpb::LeaseGrantRequest lease;
  lease.set_id(kForeignLease);
  lease.set_ttl(3600);
  pd->Ask("/etcdserverpb.Lease/LeaseGrant", lease);
  for (const char* key : {"1", "b", "b/1", "/global/config/b"}) {
    pd->Ask("/etcdserverpb.KV/Put", PutOf(key, secret, kForeignLease));
  }
}

// Without the records that PD changes by itself.
std::string ForeignKeys(PdWorld* pd, const pd::Keys& keys) {
  const std::string all(1, '\0');
  etcdserverpb::RangeResponse found;
  pd->Ask("/etcdserverpb.KV/Range", RangeOf(all, all), &found);
  std::string text;
  for (const auto& pair : found.kvs()) {
    const std::string& key = pair.key();
    const bool watched = key == keys.AccessHead() || key.starts_with(keys.Grants()) ||
                         key.starts_with(keys.Keyspaces()) || key.starts_with(keys.root() + "gc/");
    if (watched || !(key.starts_with("a") || key.starts_with("/pd/"))) text += pair.DebugString();
  }
  return text;
}

}  // namespace

void RunInput(std::string_view bytes) {
  // It depends on the input, which therefore cannot contain it.
  const std::string secret = "secret " + std::to_string(std::hash<std::string_view>()(bytes));
  PdWorld pd(/*guarded=*/true);
  pd.Bootstrap();
  const pd::Keys keys(pd::meta::KeyRoot(pd.cluster_id()));
  AddNeighbour(&pd, secret);
  Enforce(&pd, keys);
  const std::string before = ForeignKeys(&pd, keys);
  CHECK(before.find(secret) != std::string::npos);

  pd.ActAs("tenant");
  pd.Ask("/etcdserverpb.KV/Put", PutOf("a", "own"));
  Input in(bytes);
  const std::string answers = RunCalls(&in, Methods(), &pd, [](const RpcMethod&) { return true; });
  CHECK(answers.find(secret) == std::string::npos);
  pd.ActAs("");
  CHECK_EQ(ForeignKeys(&pd, keys), before);
}

std::vector<std::string> Seeds() {
  std::vector<std::string> out;
  const auto add = [&](std::string_view method, const google::protobuf::Message& request) {
    out.push_back(CallInput(Methods(), method, request));
  };
  for (const char* end : {"b", "c"}) {
    add("KV/Range", RangeOf("a", end));
    add("KV/DeleteRange", RangeOf<etcdserverpb::DeleteRangeRequest>("a", end));
    etcdserverpb::TxnRequest txn;
    *txn.add_compare() = RangeOf<etcdserverpb::Compare>("a", "b");
    *txn.add_success()->mutable_request_put() = PutOf("a", "1");
    *txn.add_failure()->mutable_request_range() = RangeOf("a", end);
    add("KV/Txn", txn);
    etcdserverpb::WatchRequest watch;
    *watch.mutable_create_request() = RangeOf<etcdserverpb::WatchCreateRequest>("a", end);
    watch.mutable_create_request()->set_start_revision(1);
    add("Watch/Watch", watch);
  }
  etcdserverpb::LeaseRevokeRequest revoke;
  revoke.set_id(kForeignLease);
  add("Lease/LeaseRevoke", revoke);
  add("KV/Put", PutOf("a", "1", kForeignLease));
  add("Maintenance/Snapshot", etcdserverpb::SnapshotRequest());
  return out;
}

}  // namespace tikv::fuzz
