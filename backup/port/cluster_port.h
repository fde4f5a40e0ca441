// ClusterPort: the connections to one cluster.  tikv-ctl has real ones, and the simulator its own.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "client/admin/pd_api.h"
#include "client/txn/context.h"
#include "client/watcher.h"
#include "lib/env/threads.h"
#include "lib/pdchannel/pd_channel.h"

namespace tikv::client {

// A watch of transactional keys; client/watcher.h has the contract.
class ChangeFeed {
 public:
  virtual ~ChangeFeed() = default;
  virtual absl::StatusOr<std::vector<WatchEvent>> Next(std::chrono::milliseconds timeout) = 0;
  virtual std::string Obstacle() = 0;
};

// Calls may block.  Thread-safe.
class ClusterPort {
 public:
  virtual ~ClusterPort() = default;

  virtual Threads& threads() = 0;
  virtual pdchannel::PdChannel& pd() = 0;
  virtual const PdApi& rest() = 0;
  virtual rpc::ChannelPool& channels() = 0;

  // A connected driver, which runs while the pointer is held.  `keyspace` may be "".
  virtual absl::StatusOr<std::shared_ptr<TxnContext>> Driver(const std::string& keyspace) = 0;
  virtual absl::StatusOr<std::unique_ptr<ChangeFeed>> OpenFeed(const WatchOptions& options) = 0;
  // Keys as a raw client sees them.  REQUIRES: API V1 or V1TTL.
  virtual absl::StatusOr<std::vector<std::string>> ScanStoredKeys(const std::string& cf,
                                                                  const std::string& start,
                                                                  uint32_t limit,
                                                                  Duration timeout) = 0;
};

}  // namespace tikv::client
