// What the streams of a Http2StreamClient share.
#pragma once

#include <memory>
#include <string>
#include <unordered_map>
#include <unordered_set>

#include "lib/rpc/loop.h"
#include "lib/rpc/resolver.h"
#include "lib/rpc/stream_client.h"
#include "lib/tls/source.h"

namespace tikv::rpc {

class StreamConnection;

// Touched by the loop's thread only, but for `options` and starting and stopping the loop.
struct StreamClientState {
  explicit StreamClientState(StreamClientOptions o);

  // A peer that thinks our pings too many (gRPC's own servers do) is pinged half as often.
  std::chrono::milliseconds KeepaliveInterval(const std::string& address) const;
  void OnTooManyPings(const std::string& address);

  const StreamClientOptions options;
  const std::unique_ptr<tls::Source> tls;  // Null: plain text.
  Loop loop;
  Resolver resolver;
  bool closing = false;
  std::unordered_set<std::shared_ptr<StreamConnection>> streams;  // Until they are closed.

 private:
  std::unordered_map<std::string, std::chrono::milliseconds> slower_;
};

}  // namespace tikv::rpc
