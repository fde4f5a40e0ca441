// The graph has two nodes for each transaction, its snapshot and its commit.  An anti-dependency
// leads from a snapshot to a commit and the other dependencies from a commit to a snapshot, so two
// anti-dependencies cannot follow each other, and the graph's cycles are exactly those that
// snapshot isolation forbids.  What a transaction does under a lock is attached to its commit.
#include <absl/strings/str_cat.h>

#include <algorithm>
#include <utility>

#include "e2e/sim/checkers/dependency_graph.h"
#include "e2e/sim/checkers/list_append_facts.h"

namespace tikv::sim {
namespace {

constexpr size_t kMaxExplainedSteps = 12;

uint32_t SnapshotNode(uint32_t txn) { return 2 * txn; }
uint32_t CommitNode(uint32_t txn) { return 2 * txn + 1; }
uint32_t TxnOfNode(uint32_t node) { return node / 2; }

// Nodes after those of the transactions are junctions, which keep the number of edges linear.
class DependencyCollector {
 public:
  explicit DependencyCollector(const ListAppendFacts& facts)
      : facts_(facts), nodes_(SnapshotNode(facts.txns.size())) {
    for (uint32_t txn = 0; txn < facts.txns.size(); ++txn) {
      edges_.push_back({SnapshotNode(txn), CommitNode(txn)});
    }
    for (uint32_t key = 0; key < facts.keys.size(); ++key) {
      if (facts.keys[key].broken) continue;
      const uint32_t unplaced = nodes_++;
      AddWrites(key, unplaced);
      AddReads(key, unplaced);
    }
    AddRealTime();
  }

  uint64_t dependencies() const { return dependencies_; }

  uint64_t CountWriteSkews() {
    std::sort(missed_.begin(), missed_.end());
    missed_.erase(std::unique(missed_.begin(), missed_.end()), missed_.end());
    return std::count_if(missed_.begin(), missed_.end(), [&](const auto& pair) {
      return pair.first < pair.second &&
             std::binary_search(missed_.begin(), missed_.end(), std::pair(pair.second, pair.first));
    });
  }

  DependencyGraph TakeGraph() { return {nodes_, std::move(edges_)}; }

 private:
  uint32_t Writer(uint32_t key, uint32_t position) const {
    return facts_.keys[key].appends[facts_.keys[key].writers[position]].txn;
  }

  void AddDependency(const Dependency& edge) {
    edges_.push_back(edge);
    ++dependencies_;
  }

  // `txn` overwrote the version that ends at `position`.
  void AddOverwrite(uint32_t key, uint32_t position, uint32_t txn) {
    if (Writer(key, position) == txn) return;
    const uint32_t to = facts_.txns[txn].pessimistic ? CommitNode(txn) : SnapshotNode(txn);
    AddDependency({CommitNode(Writer(key, position)), to, Dependency::kWriteWrite, key, position});
  }

  // Committed appends that nobody read come after all others; `unplaced` precedes their commits.
  void AddWrites(uint32_t key, uint32_t unplaced) {
    const auto length = static_cast<uint32_t>(facts_.keys[key].order.size());
    for (uint32_t i = 1; i < length; ++i) AddOverwrite(key, i - 1, Writer(key, i));
    for (const ListAppendFacts::Append& append : facts_.keys[key].appends) {
      if (append.placed || !facts_.txns[append.txn].committed) continue;
      edges_.push_back({unplaced, CommitNode(append.txn)});
      if (length > 0) AddOverwrite(key, length - 1, append.txn);
    }
  }

  void AddReads(uint32_t key, uint32_t unplaced) {
    for (const ListAppendFacts::Read& read : facts_.keys[key].reads) {
      const bool committed = facts_.txns[read.txn].committed;
      if (read.version > 0) {
        AddDependency({CommitNode(Writer(key, read.version - 1)),
                       read.latest ? CommitNode(read.txn) : SnapshotNode(read.txn),
                       Dependency::kWriteRead, key, read.version - 1});
      }
      const uint32_t from = read.held && committed ? CommitNode(read.txn) : SnapshotNode(read.txn);
      if (read.version == facts_.keys[key].order.size()) {
        edges_.push_back({from, unplaced, Dependency::kReadWrite, key, read.version});
      } else if (const uint32_t next = Writer(key, read.version); next != read.txn) {
        AddDependency({from, CommitNode(next), Dependency::kReadWrite, key, read.version});
        if (committed) missed_.emplace_back(read.txn, next);
      }
    }
  }

  // A chain of junctions, one for each completion, stands for the passing of time.
  void AddRealTime() {
    std::vector<std::pair<Stamp, uint32_t>> completions;
    for (uint32_t txn = 0; txn < facts_.txns.size(); ++txn) {
      const ListAppendFacts::Txn& t = facts_.txns[txn];
      if (t.real_time && t.done != kNever) completions.emplace_back(t.done, txn);
    }
    std::sort(completions.begin(), completions.end());
    const uint32_t first = nodes_;
    for (const auto& [done, txn] : completions) {
      if (nodes_ > first) edges_.push_back({nodes_ - 1, nodes_});
      edges_.push_back({CommitNode(txn), nodes_++, Dependency::kRealTime});
    }
    for (uint32_t txn = 0; txn < facts_.txns.size(); ++txn) {
      if (!facts_.txns[txn].real_time) continue;
      const auto earlier =
          static_cast<uint32_t>(std::lower_bound(completions.begin(), completions.end(),
                                                 std::pair(facts_.txns[txn].call, uint32_t{0})) -
                                completions.begin());
      if (earlier > 0) edges_.push_back({first + earlier - 1, SnapshotNode(txn)});
    }
  }

  const ListAppendFacts& facts_;
  uint32_t nodes_;
  std::vector<Dependency> edges_;
  uint64_t dependencies_ = 0;
  std::vector<std::pair<uint32_t, uint32_t>> missed_;  // A reader, and the next version's writer.
};

// REQUIRES: no links in `cycle`.
Anomaly ClassifyCycle(const std::vector<Dependency>& cycle) {
  int anti_dependencies = 0;
  bool reads = false;
  for (size_t i = 0; i < cycle.size(); ++i) {
    reads |= cycle[i].kind == Dependency::kWriteRead;
    if (cycle[i].kind != Dependency::kReadWrite) continue;
    ++anti_dependencies;
    if (cycle[(i + 1) % cycle.size()].kind == Dependency::kReadWrite) return Anomaly::kG2Item;
  }
  if (anti_dependencies == 0) return reads ? Anomaly::kG1c : Anomaly::kG0;
  return anti_dependencies == 1 ? Anomaly::kGSingle : Anomaly::kGNonadjacent;
}

std::string ExplainStep(const ListAppendFacts& facts, const Dependency& edge, uint32_t to_txn) {
  const std::string from = facts.TxnName(TxnOfNode(edge.from));
  const std::string to = facts.TxnName(to_txn);
  if (edge.kind == Dependency::kRealTime) return from + " finished before " + to + " began";
  const ListAppendFacts::Key& key = facts.keys[edge.key];
  if (edge.kind == Dependency::kReadWrite) {
    const bool locked = edge.from == CommitNode(TxnOfNode(edge.from));
    const std::string missed = edge.position < key.order.size()
                                   ? absl::StrCat(key.order[edge.position])
                                   : std::string("the append");
    return absl::StrCat(from, locked ? " locked and read key " : " read key ", key.name,
                        " without ", missed, " of ", to);
  }
  return absl::StrCat(from, " appended ", key.order[edge.position], " to key ", key.name, " and ",
                      to, edge.kind == Dependency::kWriteRead ? " read it" : " appended after it");
}

ListAppendReport::Finding DescribeCycle(const ListAppendFacts& facts,
                                        std::vector<Dependency> cycle) {
  std::erase_if(cycle, [](const Dependency& edge) { return edge.kind == Dependency::kLink; });
  std::string text;
  for (size_t i = 0; i < std::min(cycle.size(), kMaxExplainedSteps); ++i) {
    // An edge may end at a junction, but the next one starts at a transaction.
    const uint32_t to_txn = TxnOfNode(cycle[(i + 1) % cycle.size()].from);
    absl::StrAppend(&text, i > 0 ? "; " : "", ExplainStep(facts, cycle[i], to_txn));
  }
  if (cycle.size() > kMaxExplainedSteps) {
    absl::StrAppend(&text, "; and ", cycle.size() - kMaxExplainedSteps, " more steps");
  }
  return {ClassifyCycle(cycle), text};
}

}  // namespace

void CheckDependencies(const ListAppendFacts& facts, ListAppendReport* report) {
  DependencyCollector collector(facts);
  report->dependencies = collector.dependencies();
  report->write_skews = collector.CountWriteSkews();
  const DependencyGraph graph = collector.TakeGraph();

  constexpr unsigned kWrites = Dependency::kWriteWrite;
  constexpr unsigned kFlow = kWrites | Dependency::kWriteRead;
  constexpr unsigned kData = kFlow | Dependency::kReadWrite;
  std::vector<Dependency> cycle = graph.FindCycle(kData | Dependency::kRealTime);
  if (cycle.empty()) return;
  // The fewer kinds of dependency a cycle needs, the more it says about the bug.
  for (const unsigned kinds : {kWrites, kFlow, kData}) {
    std::vector<Dependency> simpler = graph.FindCycle(kinds);
    if (simpler.empty()) continue;
    cycle = std::move(simpler);
    break;
  }
  report->findings.push_back(DescribeCycle(facts, std::move(cycle)));
}

}  // namespace tikv::sim
