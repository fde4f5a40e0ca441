#include "server/storage/locks/wait_for_graph.h"

#include <algorithm>
#include <set>

#include "proto/extension_fields.h"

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

  Edge added{entry, now, ExtensionOf<replicapb::WaitFields>(entry).tenant()};
  std::vector<const Edge*> path = FindCycle(added);
  if (path.empty()) {
    by_id_[IdOf(entry)] = edges_.insert(edges_.end(), std::move(added));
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

bool WaitForGraph::LeadsTo(const Edge& first, const Edge& next) const {
  return first.entry.wait_for_txn() == next.entry.txn() &&
         (next.tenant.empty() || next.tenant == first.tenant || may_lock_ == nullptr ||
          may_lock_(next.tenant, first.entry.key()));
}

std::vector<const WaitForGraph::Edge*> WaitForGraph::FindCycle(const Edge& added) const {
  if (added.entry.txn() == added.entry.wait_for_txn()) return {};
  std::map<const Edge*, const Edge*> reached_from;
  std::set<std::pair<uint64_t, std::string_view>> expanded;  // Transactions, by who waits for them.
  std::vector<const Edge*> open = {&added};
  for (size_t steps = 0; !open.empty();) {
    const Edge* from = open.back();
    open.pop_back();
    const uint64_t txn = from->entry.wait_for_txn();
    if (!expanded.emplace(txn, from->tenant).second) continue;
    for (auto it = by_id_.lower_bound({txn, 0, 0});
         it != by_id_.end() && it->second->entry.txn() == txn && ++steps <= kMaxSteps; ++it) {
      const Edge* next = &*it->second;
      if (!LeadsTo(*from, *next) || !reached_from.emplace(next, from).second) continue;
      open.push_back(next);
      if (!LeadsTo(*next, added)) continue;
      std::vector<const Edge*> path;
      for (; next != &added; next = reached_from[next]) path.push_back(next);
      return path;
    }
  }
  return {};
}

void WaitForGraph::Forget(const Id& first, const Id& last) {
  for (auto it = by_id_.lower_bound(first); it != by_id_.end() && it->first <= last;
       it = by_id_.erase(it)) {
    bytes_ -= BytesOf(it->second->entry);
    edges_.erase(it->second);
  }
}

}  // namespace tikv::server
