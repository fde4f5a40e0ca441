#include "server/storage/locks/wait_for_graph.h"

namespace tikv::server {
namespace {

size_t BytesOf(const deadlock::WaitForEntry& entry) {
  constexpr size_t kOverhead = 256;
  return entry.ByteSizeLong() + kOverhead;
}

}  // namespace

std::optional<deadlock::DeadlockResponse> WaitForGraph::Apply(
    const deadlock::DeadlockRequest& request, MonotonicTime now) {
  while (!edges_.empty() && (now - edges_.front().since > life_ || bytes_ > kMaxBytes)) {
    const Id oldest = IdOf(edges_.front().entry);
    Forget(oldest, oldest);
  }
  const deadlock::WaitForEntry& entry = request.entry();
  Forget(IdOf(entry), IdOf(entry));
  if (request.tp() == deadlock::CleanUp) {
    Forget({entry.txn(), 0, 0}, {entry.txn(), UINT64_MAX, UINT64_MAX});
  }
  if (request.tp() != deadlock::Detect || BytesOf(entry) > kMaxBytes) return std::nullopt;

  std::vector<const Edge*> path = FindPath(entry.wait_for_txn(), entry.txn());
  if (path.empty()) {
    by_id_[IdOf(entry)] = edges_.insert(edges_.end(), {entry, now});
    bytes_ += BytesOf(entry);
    return std::nullopt;
  }
  deadlock::DeadlockResponse found;
  *found.mutable_entry() = entry;
  found.set_deadlock_key_hash(path.front()->entry.key_hash());
  found.set_deadlock_key(path.front()->entry.key());
  path.resize(std::min(path.size(), kMaxChain - 1));
  for (auto it = path.rbegin(); it != path.rend(); ++it) *found.add_wait_chain() = (*it)->entry;
  *found.add_wait_chain() = entry;
  return found;
}

WaitForGraph::Id WaitForGraph::IdOf(const deadlock::WaitForEntry& entry) {
  return {entry.txn(), entry.wait_for_txn(), entry.key_hash()};
}

std::vector<const WaitForGraph::Edge*> WaitForGraph::FindPath(uint64_t from, uint64_t to) const {
  std::map<uint64_t, const Edge*> reached_by = {{from, nullptr}};
  std::vector<uint64_t> open = {from};
  for (size_t steps = 0; !open.empty() && !reached_by.contains(to);) {
    const uint64_t txn = open.back();
    open.pop_back();
    for (auto it = by_id_.lower_bound({txn, 0, 0});
         it != by_id_.end() && it->second->entry.txn() == txn && ++steps <= kMaxSteps; ++it) {
      const uint64_t next = it->second->entry.wait_for_txn();
      if (reached_by.emplace(next, &*it->second).second) open.push_back(next);
    }
  }
  std::vector<const Edge*> path;
  for (const Edge* edge = reached_by[to]; edge != nullptr; edge = reached_by[edge->entry.txn()]) {
    path.push_back(edge);
  }
  return path;
}

void WaitForGraph::Forget(const Id& first, const Id& last) {
  for (auto it = by_id_.lower_bound(first); it != by_id_.end() && it->first <= last;
       it = by_id_.erase(it)) {
    bytes_ -= BytesOf(it->second->entry);
    edges_.erase(it->second);
  }
}

}  // namespace tikv::server
