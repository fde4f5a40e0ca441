// The parts of a raw client that own no thread, put together: RawClient runs them on threads, the
// simulation on its own executors.
#pragma once

#include <mutex>
#include <vector>

#include "client/driver/grpc_pd.h"
#include "client/driver/grpc_stores.h"
#include "client/driver/locator.h"
#include "client/driver/raw_codec.h"
#include "client/driver/region_task.h"
#include "lib/pdchannel/pd_channel.h"

namespace tikv::client {

// Thread-safe.  Tasks under way hold pointers into it: all of them must have ended before it is
// destroyed.  That is, what runs `timers` is stopped, then Close, then the pools are closed.
class RawDriver {
 public:
  // The pools, strand and clock must outlive it.
  RawDriver(const ClientOptions& options, std::vector<rpc::ChannelPool*> pools, Executor* timers,
            Clock* clock, Random random);

  // Switches to API V2.  REQUIRES: no task has started.
  void UseKeyspace(uint32_t id);
  void Close() { stores_.Close(); }

  pdchannel::PdChannel& pd() { return pd_channel_; }
  const RawCodec& codec() const { return codec_; }
  // For the tasks of region_task.h and its like.
  DriverContext* context() { return &context_; }

 private:
  std::mutex random_mutex_;
  Random random_;
  pdchannel::PdChannel pd_channel_;
  GrpcPd pd_;
  RawCodec codec_;
  Locator locator_;
  ReplicaSelector replicas_;
  GrpcStores stores_;
  DriverContext context_;
};

}  // namespace tikv::client
