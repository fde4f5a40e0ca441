// What RaftSender and SnapshotSender send over, in a simulation.
#pragma once

#include <memory>
#include <string_view>

#include "lib/rpc/sim/channels.h"
#include "lib/rpc/stream_client.h"

namespace tikv::rpc {

// The outgoing streams of one process; the rest as SimChannelPool.
class SimStreamClient final : public StreamClient {
 public:
  explicit SimStreamClient(SimProcess process) : channels_(process) {}

  std::shared_ptr<OutgoingStream> Open(std::string_view address, std::string_view path,
                                       CallOptions options,
                                       std::unique_ptr<ClientStreamHandler> handler,
                                       StreamOptions stream_options = {}) override;

 private:
  SimChannelPool channels_;
};

}  // namespace tikv::rpc
