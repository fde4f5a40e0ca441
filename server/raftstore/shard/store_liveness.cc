#include "server/raftstore/shard/store_liveness.h"

#include <algorithm>
#include <utility>

namespace tikv::server {

void StoreLiveness::OnPing(StoreId store, uint64_t incarnation, MonotonicTime now) {
  Session& session = sessions_[store];
  if (!session.live || session.incarnation != incarnation) {
    session = {.incarnation = incarnation, .begin = now, .live = true, .changed = true};
  }
  session.last_ping = now;
  session.silent_ticks = 0;
}

std::vector<StoreId> StoreLiveness::Tick(int timeout_ticks) {
  std::vector<StoreId> changed;
  for (auto& [store, session] : sessions_) {
    if (session.live && ++session.silent_ticks >= timeout_ticks) {
      session.live = false;
      session.changed = true;
    }
    if (std::exchange(session.changed, false)) changed.push_back(store);
  }
  return changed;
}

bool StoreLiveness::IsLive(StoreId store) const {
  const auto it = sessions_.find(store);
  return it != sessions_.end() && it->second.live;
}

MonotonicTime StoreLiveness::AliveUntil(StoreId store, MonotonicTime since) const {
  const auto it = sessions_.find(store);
  if (it == sessions_.end() || it->second.begin > since) return since;
  return std::max(since, it->second.last_ping);
}

}  // namespace tikv::server
