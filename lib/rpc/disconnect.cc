#include "lib/rpc/disconnect.h"

#include <memory>
#include <mutex>

#include "lib/rpc/connection.h"
#include "lib/rpc/server_state.h"

namespace tikv::rpc {
namespace {

void DismissMatching(const Loop& loop, const NameFilter& matches) {
  for (Connection* connection : loop.connections()) {
    const Transport& transport = connection->transport();
    if (transport.tls() && matches(transport.peer().name)) connection->Dismiss();
  }
}

}  // namespace

Disconnector DisconnectorOf(const Server& server) {
  return [weak = std::weak_ptr(server.state())](const NameFilter& matches) {
    const std::shared_ptr<ServerState> state = weak.lock();
    if (state == nullptr) return;
    std::lock_guard lock(state->mutex);
    for (const auto& [mailbox, loop] : state->loops) {
      mailbox->Post(Task([loop = loop, matches] { DismissMatching(*loop, matches); }));
    }
  };
}

}  // namespace tikv::rpc
