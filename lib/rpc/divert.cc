#include "lib/rpc/divert.h"

#include "lib/rpc/server_state.h"

namespace tikv::rpc {

void DivertCalls(Server* server, std::string_view prefix, const std::string& key,
                 const UnaryHandler& unary, const StreamFactory& stream) {
  const auto diverted = [key](const CallContext& call) {
    return !call.Find(key).value_or("").empty();
  };
  for (auto& [path, method] : server->state()->methods) {
    if (!path.starts_with(prefix)) continue;
    if (method.unary) {
      method.unary = [diverted, unary, own = std::move(method.unary)](UnaryCall& call,
                                                                      RawResponder responder) {
        (diverted(call.context()) ? unary : own)(call, std::move(responder));
      };
    } else {
      method.stream = [diverted, stream, own = std::move(method.stream)](ServerStream out,
                                                                         const CallContext& call) {
        return (diverted(call) ? stream : own)(std::move(out), call);
      };
    }
  }
}

}  // namespace tikv::rpc
