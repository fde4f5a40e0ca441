// Gathers timestamp requests into one message at a time on one stream.
#pragma once

#include <absl/functional/function_ref.h>

#include <deque>
#include <functional>
#include <memory>
#include <mutex>

#include "lib/pdchannel/pd_channel.h"
#include "server/pdclient/pd_client.h"

namespace tikv::server {

// Thread-safe; callbacks run on the channel's strand.  While no stream stands requests wait, up to
// a bound.  What is under way when a stream breaks is asked again on the next, so callers that
// cannot wait for PD need a timer of their own.
class TsoBatcher : public std::enable_shared_from_this<TsoBatcher> {
 public:
  using OpenStream = absl::FunctionRef<std::shared_ptr<pdchannel::PdStream>(
      std::string path, std::unique_ptr<pdchannel::PdStreamHandler>)>;

  explicit TsoBatcher(std::function<ClusterId()> cluster_id) : cluster_id_(std::move(cluster_id)) {}

  void Start(OpenStream open_stream);  // Once, after construction by make_shared.
  void Get(Callback<absl::StatusOr<Timestamp>> done);

 private:
  class Handler;
  using Waiting = std::deque<Callback<absl::StatusOr<Timestamp>>>;

  void SendNext();
  void OnMessage(std::string_view message);
  void OnBroken();

  const std::function<ClusterId()> cluster_id_;
  std::mutex mutex_;
  std::shared_ptr<pdchannel::PdStream> stream_;  // Guarded by mutex_.
  Waiting queued_;                               // Guarded by mutex_.
  Waiting flying_;                               // Guarded by mutex_; answered by the next message.
};

}  // namespace tikv::server
