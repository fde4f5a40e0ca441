// Relays the calls of a client that cannot reach a store itself.
#pragma once

#include <functional>
#include <memory>

#include "lib/rpc/channel.h"
#include "lib/rpc/server.h"
#include "server/service/forward_targets.h"

namespace tikv::server {

// What all relayed calls together may hold.  A call that exceeds a limit fails with UNAVAILABLE.
struct ForwardLimits {
  size_t max_calls = 1024;                      // Unary calls and streams.
  size_t max_request_bytes = size_t{64} << 20;  // A larger request passes when it is alone.
  // Whether the store has no room for a message of a client that has yet to read `unread` bytes.
  // Thread-safe, and valid as long as the channel pool.  May be empty.
  std::function<bool(size_t unread)> memory_full = nullptr;
};

// Passes unary calls and BatchCommands streams with the metadata "tikv-forwarded-host" to the store
// at that address, unparsed.
//
// - The target must be registered in PD and the method must be one for clients, because the target
//   sees this store's certificate.
// - The caller's name, the deadline and cancellation carry over.  Other metadata does not, so there
//   is no second hop.
// - Nothing is retried and no response is made up.  A lost answer fails the RPC, which clients
// treat
//   as an unknown outcome (undetermined.h).
// - Each side of a stream is read only as fast as the other side takes its messages.
//
// Thread-safe.  Stop the server and the thread on which `list` answers before destroying it or the
// channel pool.
class Forwarder {
 public:
  Forwarder(rpc::ChannelPool* channels, ForwardTargets::ListStores list, Clock* clock,
            ForwardLimits limits);

  // Call it after all methods of tikvpb.Tikv are registered.
  void Register(rpc::Server* server);

 private:
  struct Budget;
  class Reservation;
  class StreamRelay;

  absl::StatusOr<std::unique_ptr<Reservation>> Admit(const rpc::CallContext& call, size_t bytes);
  void ForwardUnary(rpc::UnaryCall& call, rpc::RawResponder responder);
  void SendUnary(std::string request, std::unique_ptr<Reservation> reservation,
                 rpc::RawResponder responder);
  std::unique_ptr<rpc::StreamHandler> ForwardStream(const rpc::ServerStream& client,
                                                    const rpc::CallContext& call);

  rpc::ChannelPool* const channels_;
  const std::shared_ptr<Budget> budget_;  // Calls may outlive this object.
  ForwardTargets stores_;
};

}  // namespace tikv::server
