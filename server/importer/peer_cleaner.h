// Removes the copies of a staged file from a region's other replicas.
//
// Clients stage a file on every replica but ingest it only at the leader, and the followers get
// the data from the Raft log.  So the leader calls ClearFiles on their stores.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "lib/base/strong_id.h"
#include "lib/rpc/channel.h"
#include "server/pdclient/pd_client.h"
#include "server/port/region_admin.h"

namespace tikv::server {

inline constexpr std::string_view kClearFilesPath = "/import_sstpb.ImportSST/ClearFiles";

// Thread-safe.  It and its arguments must outlive the callbacks of `regions` and `pd`.
class PeerCleaner {
 public:
  PeerCleaner(StoreId self, RegionAdmin* regions, PdClient* pd, rpc::ChannelPool* channels)
      : self_(self), regions_(regions), pd_(pd), channels_(channels) {}

  // Returns at once and does not retry: a copy that it misses expires.
  void Clear(RegionId region, std::vector<std::string> names);

 private:
  void ClearOnStore(StoreId store, std::vector<std::string> names);

  const StoreId self_;
  RegionAdmin* const regions_;
  PdClient* const pd_;
  rpc::ChannelPool* const channels_;
};

}  // namespace tikv::server
