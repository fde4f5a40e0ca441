#include "lib/rpc/divert.h"

#include "lib/rpc/server_state.h"

namespace tikv::rpc {

void WrapHandlers(Server* server, const HandlerVisitor& visit) {
  for (auto& [path, method] : server->state()->methods) {
    method.unary ? visit(path, &method.unary, nullptr) : visit(path, nullptr, &method.stream);
  }
}

void DivertCalls(Server* server, std::string_view prefix, const std::string& key,
                 const UnaryHandler& unary, const StreamFactory& stream) {
  const auto diverted = [key](const CallContext& call) {
    return !call.Find(key).value_or("").empty();
  };
  WrapHandlers(server, [&](const std::string& path, UnaryHandler* handler, StreamFactory* factory) {
    if (!path.starts_with(prefix)) return;
    if (handler != nullptr) {
      *handler = [diverted, unary, own = std::move(*handler)](UnaryCall& call,
                                                              RawResponder responder) {
        (diverted(call.context()) ? unary : own)(call, std::move(responder));
      };
    } else {
      *factory = [diverted, stream, own = std::move(*factory)](ServerStream out,
                                                               const CallContext& call) {
        return (diverted(call) ? stream : own)(std::move(out), call);
      };
    }
  });
}

}  // namespace tikv::rpc
