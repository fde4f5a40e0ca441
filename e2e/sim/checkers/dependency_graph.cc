#include "e2e/sim/checkers/dependency_graph.h"

#include <algorithm>
#include <deque>
#include <numeric>

namespace tikv::sim {
namespace {

constexpr size_t kMaxCycleSearches = 16;

bool HasKindIn(const Dependency& edge, unsigned kinds) { return (edge.kind & ~kinds) == 0; }

auto CycleLength(const std::vector<Dependency>& cycle) {
  return std::count_if(cycle.begin(), cycle.end(),
                       [](const Dependency& edge) { return edge.kind != Dependency::kLink; });
}

}  // namespace

DependencyGraph::DependencyGraph(uint32_t nodes, std::vector<Dependency> edges)
    : edges_(edges.size()), first_(size_t{nodes} + 1) {
  for (const Dependency& edge : edges) ++first_[edge.from + 1];
  std::partial_sum(first_.begin(), first_.end(), first_.begin());
  std::vector<uint32_t> next = first_;
  for (const Dependency& edge : edges) edges_[next[edge.from]++] = edge;
}

std::vector<Dependency> DependencyGraph::FindCycle(unsigned kinds) const {
  std::vector<Dependency> best = AnyCycle(kinds);
  std::vector<uint32_t> tried;
  while (tried.size() < kMaxCycleSearches) {
    const auto untried = std::find_if(best.begin(), best.end(), [&](const Dependency& edge) {
      return edge.kind != Dependency::kLink &&
             std::find(tried.begin(), tried.end(), edge.from) == tried.end();
    });
    if (untried == best.end()) break;
    tried.push_back(untried->from);
    std::vector<Dependency> cycle = ShortestCycleThrough(untried->from, kinds);
    if (CycleLength(cycle) < CycleLength(best)) best = std::move(cycle);
  }
  return best;
}

// Depth-first search.  The edge that a node on the path is following is the one before `next`.
std::vector<Dependency> DependencyGraph::AnyCycle(unsigned kinds) const {
  enum Visit : uint8_t { kNew, kOnPath, kFinished };
  std::vector<Visit> visit(first_.size() - 1, kNew);
  std::vector<uint32_t> next = first_;
  std::vector<uint32_t> path;
  for (uint32_t root = 0; root < visit.size(); ++root) {
    if (visit[root] == kNew) path.push_back(root);
    while (!path.empty()) {
      const uint32_t node = path.back();
      visit[node] = kOnPath;
      if (next[node] == first_[node + 1]) {
        visit[node] = kFinished;
        path.pop_back();
        continue;
      }
      const Dependency& edge = edges_[next[node]++];
      if (!HasKindIn(edge, kinds)) continue;
      if (visit[edge.to] == kNew) path.push_back(edge.to);
      if (visit[edge.to] != kOnPath) continue;
      std::vector<Dependency> cycle;
      for (auto at = std::find(path.begin(), path.end(), edge.to); at != path.end(); ++at) {
        cycle.push_back(edges_[next[*at] - 1]);
      }
      return cycle;
    }
  }
  return {};
}

// Breadth-first search over a queue of edges, in which links jump to the front.
std::vector<Dependency> DependencyGraph::ShortestCycleThrough(uint32_t start,
                                                              unsigned kinds) const {
  std::vector<const Dependency*> reached_by(first_.size() - 1);
  std::deque<const Dependency*> queue;
  const auto expand = [&](uint32_t node) {
    for (uint32_t i = first_[node]; i < first_[node + 1]; ++i) {
      if (edges_[i].kind == Dependency::kLink) {
        queue.push_front(&edges_[i]);
      } else if (HasKindIn(edges_[i], kinds)) {
        queue.push_back(&edges_[i]);
      }
    }
  };
  expand(start);
  while (reached_by[start] == nullptr) {
    const Dependency* edge = queue.front();
    queue.pop_front();
    if (reached_by[edge->to] != nullptr) continue;
    reached_by[edge->to] = edge;
    expand(edge->to);
  }
  std::vector<Dependency> cycle = {*reached_by[start]};
  while (cycle.back().from != start) cycle.push_back(*reached_by[cycle.back().from]);
  std::reverse(cycle.begin(), cycle.end());
  return cycle;
}

}  // namespace tikv::sim
