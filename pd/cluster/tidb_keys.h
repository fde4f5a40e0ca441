// The keys that TiDB and client-go keep in PD's etcd API and that concern garbage collection.
// `keyspace` is kNullKeyspace for a TiDB without one.  The reads may wait for the disk, so do not
// call them under Cluster's lock.
#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <map>
#include <string>

#include "pd/meta/meta_store.h"

namespace tikv::pd {

// Where clients from before GetGCState read the transaction safe point.
std::string SavedSafePointKey(uint32_t keyspace);

// TiDB's schema version.  The first TiDB server writes it at startup without a lease, so it stays
// while all of them are down.
std::string TidbMarkKey(uint32_t keyspace);
absl::StatusOr<bool> HasTidbMark(meta::MetaStore* store, uint32_t keyspace);

// The start of each TiDB server's oldest transaction, by a description of that server.
absl::StatusOr<std::map<std::string, uint64_t>> OldestTidbTransactions(meta::MetaStore* store,
                                                                       uint32_t keyspace);

}  // namespace tikv::pd
