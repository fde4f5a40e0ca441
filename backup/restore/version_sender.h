// VersionSender: brings a few rows into each of many regions of a standby, with few calls.
#pragma once

#include <map>
#include <span>
#include <vector>

#include "backup/cluster/cluster_link.h"
#include "backup/repository/log_piece.h"

namespace tikv::client {

// It remembers where the regions are.  Calls block.  Not thread-safe.
class VersionSender {
 public:
  // `cluster` must outlive it.
  explicit VersionSender(ClusterLink* cluster) : cluster_(*cluster) {}

  // Returns the rows that are still to be loaded: those of regions that have many, or that have
  // failed.  `fence` is the token.  REQUIRES: the rows are sorted by key.
  std::vector<LogRow> Send(std::span<const LogRow> rows, uint64_t fence,
                           const std::vector<metapb::Store>& stores);

 private:
  struct Route {
    std::string end;
    uint64_t region = 0, conf_ver = 0, version = 0, peer = 0, store = 0;
  };
  using Routes = std::map<std::string, Route>;  // By start key.  They do not overlap.
  struct Share;
  struct Batch;

  // routes_.end() if PD knows none.
  Routes::const_iterator Locate(const std::string& key);
  Routes::const_iterator Find(const std::string& key) const;
  std::vector<Share> Divide(std::span<const LogRow> rows);
  void Write(const Batch& batch, uint64_t fence);

  ClusterLink& cluster_;
  Routes routes_;
};

}  // namespace tikv::client
