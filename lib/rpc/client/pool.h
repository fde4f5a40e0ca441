// Http2ChannelPool: the driver's channels, on nghttp2.
//
// The driver lives in other people's processes.  Unlike gRPC C++, these channels have no threads
// of their own: they work after fork and beside another copy of gRPC.
#pragma once

#include <memory>

#include "lib/rpc/channel.h"
#include "lib/rpc/client/loop_executor.h"

namespace tikv::rpc {

// Callbacks without a runner run on the executor's thread.  A stream whose runner has stopped
// stalls until it is cancelled.  CallOptions::wait_for_ready is not supported.
//
// For max_backoff after a failure to connect, calls fail at once.  They also start a new attempt
// in the background, at most once per initial_backoff.
class Http2ChannelPool final : public ChannelPool {
 public:
  // `executor` may stop before the pool is destroyed, but must be joined after.
  Http2ChannelPool(const ChannelPoolOptions& options, LoopExecutor* executor);
  // Ends what is under way with Cancelled.  Not on the executor's thread.
  ~Http2ChannelPool() override;

  std::shared_ptr<Channel> Get(std::string_view address) override;
  void Remove(std::string_view address) override;

  class Router;

 private:
  LoopExecutor* const executor_;
  const std::shared_ptr<Router> router_;
};

}  // namespace tikv::rpc
