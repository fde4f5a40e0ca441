// What the parts of a watch share, and their port to the cluster.
//
// Threads: everything in this folder but watcher.cc runs on one strand and has no locks.
#pragma once

#include <absl/status/statusor.h>

#include <memory>
#include <string>
#include <vector>

#include "client/driver/key_codec.h"
#include "client/driver/ports.h"
#include "client/watcher.h"
#include "lib/base/range_set.h"
#include "lib/env/executor.h"
#include "lib/env/file_system.h"
#include "lib/env/random.h"
#include "lib/rpc/channel.h"
#include "protocol/range_change.h"

namespace tikv::client {

// One consistent read of PD's log of imports and range deletions, and of the items beside it.
struct ChangeLogPage {
  struct Record {
    protocol::RangeChange change;
    int64_t revision = 0;  // When it was last written.
  };
  std::vector<Record> records = {};
  int64_t revision = 0;
  std::string history = {};      // protocol::kHistoryItem
  std::string last_change = {};  // protocol::kUnversionedChangeItem
};

// All that a watch asks of the cluster, except for the feed itself.  Callbacks run on the strand,
// possibly before the call returns.  Each call gives up after the client's timeout.
class WatchCluster {
 public:
  virtual ~WatchCluster() = default;

  virtual uint64_t id() const = 0;
  virtual void Timestamp(Callback<absl::StatusOr<uint64_t>> done) = 0;
  // The first regions that overlap `range`, which is in PD's form.  There may be holes.
  virtual void ScanRegions(const KeyRange& range, int limit,
                           Callback<absl::StatusOr<std::vector<PdRegion>>> done) = 0;
  virtual void StoreAddress(uint64_t store_id, Callback<absl::StatusOr<std::string>> done) = 0;
  // Leaves out the records that were last written before `min_revision`.
  virtual void ReadChangeLog(int64_t min_revision,
                             Callback<absl::StatusOr<ChangeLogPage>> done) = 0;
  virtual void GcSafePoint(Callback<absl::StatusOr<uint64_t>> done) = 0;
  // OutOfRange if GC may have passed `ts`.
  virtual void HoldGc(const std::string& name, uint64_t ts, Duration ttl,
                      Callback<absl::Status> done) = 0;

  // These two take and give the user's keys.  The limits are as for AsyncSnapshot::Scan.
  virtual void Scan(const KeyRange& range, uint64_t ts, uint32_t limit, size_t enough_bytes,
                    Callback<absl::StatusOr<std::vector<KeyValue>>> done) = 0;
  // Finishes the abandoned transactions that began at or before `max_ts`.
  virtual void ResolveLocks(const KeyRange& range, uint64_t max_ts,
                            Callback<absl::Status> done) = 0;
};

// Sizes and times that users need not choose.  Tests and the simulator shrink them.
struct WatchTuning {
  Duration tick = std::chrono::milliseconds(500);  // How often the next three are checked.
  // A stream without a message for so long is opened again: with a live subscription, or with only
  // catch-ups.
  Duration live_silence = std::chrono::seconds(5);
  Duration catch_up_silence = std::chrono::seconds(20);
  // A span whose resolved timestamp stands still for so long has its locks resolved.
  Duration lock_patience = std::chrono::seconds(3);
  size_t max_catch_ups = 1024;  // No more regions are located while so many subscriptions start.
  int regions_per_scan = 256;
  size_t batch_bytes = 1 << 20;  // Of one answer to Next, and so of a transaction's piece.
};

// All pointers outlive the watch.
struct WatchContext {
  Executor* strand;
  Clock* clock;
  rpc::ChannelPool* channels;
  WatchCluster* cluster;
  const KeyCodec* codec;
  FileSystem* files;
  Random* random;  // Used only on the strand.
  WatchTuning tuning = {};
};

// As a member, makes the callbacks that it guards do nothing once their object is gone.
class CallbackGuard {
 public:
  template <class Function>
  auto operator()(Function function) const {
    return [alive = std::weak_ptr(alive_), function = std::move(function)](auto... args) mutable {
      if (!alive.expired()) function(std::move(args)...);
    };
  }

 private:
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>();
};

}  // namespace tikv::client
