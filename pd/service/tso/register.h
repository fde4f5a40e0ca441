// pdpb.PD/Tso: timestamps by stream.
#pragma once

namespace tikv::metrics {
class Registry;
}
namespace tikv::rpc {
class ChannelPool;
class Server;
}  // namespace tikv::rpc

namespace tikv::pd {

struct Host;

// Before Server::Listen; everything passed in must outlive the server.
void RegisterTsoService(const Host* host, rpc::ChannelPool* channels, metrics::Registry* registry,
                        rpc::Server* server);

}  // namespace tikv::pd
