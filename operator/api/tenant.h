// TikvTenant.
#pragma once

#include "operator/api/custom.h"

namespace tikv_operator::api {

// A tenant's data and limits.  The CRD keeps the cluster, prefixes and keyspace from changing.
struct TenantSpec {
  std::string cluster;
  std::string prefix, raw_prefix, etcd_prefix;  // Percent-encoded.
  std::string keyspace;
  bool open_scans = false;
  bool read_only = false;
  int64_t rate = 0;           // Request units a second; 0: no limit.
  std::string storage_quota;  // "10Gi"; empty: no limit.
  std::string deletion_policy = "Retain";

  template <class F>
  void Fields(F& f) {
    f("cluster", cluster);
    f("prefix", prefix);
    f("rawPrefix", raw_prefix);
    f("etcdPrefix", etcd_prefix);
    f("keyspace", keyspace);
    f("openScans", open_scans);
    f("readOnly", read_only);
    f("rate", rate);
    f("storageQuota", storage_quota);
    f("deletionPolicy", deletion_policy);
  }
  friend bool operator==(const TenantSpec&, const TenantSpec&) = default;
};

// A sample of what PD measures.
struct TenantUsage {
  int64_t bytes = 0;
  std::string storage;  // The same for people.
  int64_t rate = 0;
  bool over_quota = false;
  absl::Time time = kNever;

  template <class F>
  void Fields(F& f) {
    f("bytes", bytes);
    f("storage", storage);
    f("rate", rate);
    f("overQuota", over_quota);
    f("time", time);
  }
  friend bool operator==(const TenantUsage&, const TenantUsage&) = default;
};

// What a tenant has been given.
struct TenantStatus {
  std::string common_name;
  std::string secret_name;  // Set once its certificate may be issued.
  // Where it has had its grant.  No other cluster's or keyspace's data is deleted with it.
  std::string cluster_id;
  std::optional<int64_t> keyspace_id;
  std::optional<TenantUsage> usage;
  std::vector<Condition> conditions;  // Ready.

  template <class F>
  void Fields(F& f) {
    f("commonName", common_name);
    f("secretName", secret_name);
    f("clusterID", cluster_id);
    f("keyspaceID", keyspace_id);
    f("usage", usage);
    f("conditions", conditions);
  }
  friend bool operator==(const TenantStatus&, const TenantStatus&) = default;
};

// One application's part of a cluster.
using TikvTenant = Custom<kTikvTenants, TenantSpec, TenantStatus>;

}  // namespace tikv_operator::api
