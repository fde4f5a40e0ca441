#include "pd/gc/range_changes.h"

#include <fmt/format.h>

#include <algorithm>
#include <span>
#include <tuple>

#include "lib/env/executor.h"
#include "pd/cluster/cluster.h"
#include "protocol/backup.h"
#include "protocol/range_change.h"

namespace tikv::pd {
namespace {

constexpr size_t kMaxRecordsPerTxn = 100;
// Merging leaves the newest records as they are, and makes about kHulls of the others.
constexpr size_t kKeptExact = kMaxRangeChanges / 2, kHulls = kMaxRangeChanges / 4;

struct StoredChange : protocol::RangeChange {
  const meta::KeyValue* record;
};

meta::Txn DeleteIfUnchanged(std::span<const StoredChange> changes) {
  meta::Txn txn;
  for (const StoredChange& change : changes) {
    txn.when.push_back(
        meta::Compare::ModRevisionIs(change.record->key, change.record->mod_revision));
    txn.then.push_back(meta::Op::Delete(change.record->key));
  }
  return txn;
}

// The hull gets a new name, because a store may still rewrite or delete a record of its own.
meta::Txn ReplaceByHull(std::span<const StoredChange> changes, const std::string& name) {
  protocol::RangeChange hull{changes[0].start, changes[0].end, changes[0].deletion, UINT64_MAX, 0};
  for (const StoredChange& change : changes) {
    hull.end = hull.end.empty() || change.end.empty() ? "" : std::max(hull.end, change.end);
    hull.begin_ts = std::min(hull.begin_ts, change.begin_ts);
    hull.end_ts = std::max(hull.end_ts, change.end_ts);
  }
  meta::Txn txn = DeleteIfUnchanged(changes);
  txn.when.push_back(meta::Compare::Missing(name));
  txn.then.push_back(meta::Op::Put(name, hull.Encode()));
  return txn;
}

// Grows with the prefix that the two sides of the gap share.
size_t Closeness(const StoredChange& left, const StoredChange& right) {
  if (left.end.empty() || left.end >= right.start) return SIZE_MAX;
  return static_cast<size_t>(std::ranges::mismatch(left.end, right.start).in1 - left.end.begin());
}

// Marks the changes that follow the widest gaps.  REQUIRES: sorted, and more than kHulls.
std::vector<bool> AfterWidestGaps(const std::vector<StoredChange>& changes) {
  std::vector<std::pair<size_t, size_t>> gaps;
  for (size_t i = 1; i < changes.size(); ++i)
    gaps.emplace_back(Closeness(changes[i - 1], changes[i]), i);
  std::ranges::sort(gaps);
  std::vector<bool> marked(changes.size());
  for (size_t i = 0; i < kHulls; ++i) marked[gaps[i].second] = true;
  return marked;
}

std::vector<meta::Txn> MergeOldChanges(std::vector<StoredChange> changes, int64_t revision) {
  std::ranges::sort(changes, {}, &StoredChange::end_ts);
  changes.resize(changes.size() - kKeptExact);
  std::ranges::sort(changes, {},
                    [](const StoredChange& c) { return std::tie(c.deletion, c.start); });
  const std::vector<bool> starts_hull = AfterWidestGaps(changes);
  std::vector<meta::Txn> txns;
  for (size_t first = 0, end = 1; end <= changes.size(); ++end) {
    if (end < changes.size() && !starts_hull[end] && end - first < kMaxRecordsPerTxn &&
        changes[end].deletion == changes[first].deletion)
      continue;
    const std::string name =
        fmt::format("{}merged-{}-{}", protocol::kRangeChangesPath, revision, first);
    if (end - first > 1)
      txns.push_back(ReplaceByHull(std::span(changes).subspan(first, end - first), name));
    first = end;
  }
  return txns;
}

}  // namespace

std::vector<meta::Txn> TrimRangeChanges(const meta::RangeResult& records, uint64_t safe_point) {
  std::vector<StoredChange> expired, needed;
  for (const meta::KeyValue& record : records.kvs) {
    const auto change = protocol::RangeChange::Decode(record.value);
    if (change.ok()) (change->end_ts < safe_point ? expired : needed).push_back({*change, &record});
  }
  std::vector<meta::Txn> txns;
  if (needed.size() > kMaxRangeChanges) txns = MergeOldChanges(std::move(needed), records.revision);
  for (size_t i = 0; i < expired.size(); i += kMaxRecordsPerTxn) {
    txns.push_back(DeleteIfUnchanged(
        std::span(expired).subspan(i, std::min(kMaxRecordsPerTxn, expired.size() - i))));
  }
  return txns;
}

void RangeChangeTrimmer::Schedule(uint64_t term) {
  cluster_->host().executor->PostAfter(std::chrono::seconds(5), [this, term] {
    if (cluster_->host().meta->leader_term() != term) return;
    if (cluster_->bootstrapped()) Trim(term);
    Schedule(term);
  });
}

// What fails is left to the next pass.
void RangeChangeTrimmer::Trim(uint64_t term) {
  meta::MetaStore* store = cluster_->host().meta;
  const auto records =
      store->RangeLocal(meta::KeySelector::Prefix(std::string(protocol::kRangeChangesPath)),
                        {.limit = 20 * kMaxRangeChanges});
  if (!records.ok()) return;
  const uint64_t safe_point =
      cluster_->Read([](const ClusterState& s) { return s.gc.LowestGcSafePoint(); });
  for (meta::Txn& txn : TrimRangeChanges(*records, safe_point)) {
    txn.leader_term = term;
    store->Commit(std::move(txn), [](const absl::StatusOr<meta::TxnResult>&) {});
  }
}

}  // namespace tikv::pd
