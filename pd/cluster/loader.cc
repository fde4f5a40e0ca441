#include "pd/cluster/loader.h"

#include "lib/env/executor.h"

namespace tikv::pd {
namespace {

constexpr std::chrono::seconds kReadAgainAfter{1};
constexpr size_t kRegionsPerRead = 16'384;
constexpr size_t kRegionsPerAdd = 1'024;  // Under the cluster's lock.
constexpr int kDecodingThreads = 3;       // Leaves one of the pool's four to other work.

}  // namespace

// The saved regions behind the first page.
struct Loader::RegionLoad {
  uint64_t term = 0;
  std::string first_region;
  RegionRecords records;
  std::atomic<size_t> claimed{0};  // Batches of kRegionsPerAdd records.
  size_t added = 0;                // Likewise; under the cluster's lock.
};

void Loader::Load(uint64_t term) {
  Leadership& leader = parts_.leader;
  if (leader.host().meta->leader_term() != term) return;
  leader.InitKeys();
  absl::StatusOr<StoredState> stored = Read();
  if (!stored.ok()) {
    leader.host().executor->PostAfter(kReadAgainAfter, [this, term] { Load(term); });
    return;
  }
  RegionRecords page;
  const std::optional<std::string> next = ReadRegions("", &page);
  std::vector<std::shared_ptr<RegionInfo>> saved = page.Decode(0, page.size());
  parts_.dispatcher.EndStreams();  // A heartbeat may have overtaken Unload.
  const LockedState state = leader.Lock();
  if (leader.host().meta->leader_term() != term) return;
  leader.RestartClock(state);
  parts_.ids.Reset(state, stored->id_bound);
  parts_.dispatcher.Reset(state);
  parts_.checkers.Reset(state);
  parts_.safe_points.Reset(state);
  parts_.stores.Reset(state);
  parts_.schedulers.Reset(state);
  parts_.recovery.Reset(state);
  parts_.enforcement.Reset(state);
  parts_.traffic.Reset(state);
  Adopt(state, &*stored);
  parts_.regions.BeginLoad(state, std::move(stored->merges));
  parts_.regions.AddSaved(state, std::move(saved), page.size());
  if (!next) parts_.regions.FinishLoad(state, stored->first_region);
  leader.Serve(state, term);
  if (next) {
    const auto load = std::make_shared<RegionLoad>();
    load->term = term;
    load->first_region = std::move(stored->first_region);
    pool()->Post([this, load, from = *next] { ReadMoreRegions(load, from); });
  }
  Resume(state);
  parts_.labels.Expire(state);
  parts_.format.RaiseAfterLoad(state);
  on_serving_(term);
}

TaskRunner* Loader::pool() const {
  const Host& host = parts_.leader.host();
  return host.pool != nullptr ? host.pool : host.executor;
}

std::optional<std::string> Loader::ReadRegions(const std::string& from, RegionRecords* out) {
  if (parts_.cache == nullptr) return std::nullopt;
  const auto next = parts_.cache->Read(from, kRegionsPerRead, out);
  // Heartbeats bring what the cache cannot.
  if (!next.ok()) parts_.leader.Report("the region cache cannot be read", Message(next.status()));
  return next.value_or(std::nullopt);
}

void Loader::ReadMoreRegions(const std::shared_ptr<RegionLoad>& load, const std::string& from) {
  if (parts_.leader.term() != load->term) return;
  if (const std::optional<std::string> next = ReadRegions(from, &load->records)) {
    return pool()->Post([this, load, from = *next] { ReadMoreRegions(load, from); });
  }
  load->records.SortByKey();
  for (int i = 0; i < kDecodingThreads; ++i) pool()->Post([this, load] { AddMoreRegions(load); });
}

void Loader::AddMoreRegions(const std::shared_ptr<RegionLoad>& load) {
  // The last batch may be empty, so there always is one to finish the load.
  const size_t total = load->records.size(), batches = total / kRegionsPerAdd + 1;
  const size_t batch = load->claimed++;
  if (batch >= batches) return;
  auto regions = load->records.Decode(batch * kRegionsPerAdd, kRegionsPerAdd);
  const LockedState state = parts_.leader.Lock();
  if (parts_.leader.term() != load->term || !state->loading) return;
  parts_.regions.AddSaved(state, std::move(regions), kRegionsPerRead + total);
  if (++load->added == batches) return parts_.regions.FinishLoad(state, load->first_region);
  pool()->Post([this, load] { AddMoreRegions(load); });
}

void Loader::Unload(uint64_t term) {
  RegionTable regions;  // Freed outside the lock.
  {
    const LockedState state = parts_.leader.Lock();
    if (parts_.leader.term() != 0 && parts_.leader.term() != term) return;  // Leads again already.
    parts_.leader.StopServing();  // A Load may have run while leadership ended.
    parts_.ids.FailWaiters(state);
    parts_.dispatcher.DropAll(state);
    regions = parts_.regions.TakeAll(state);
  }
  parts_.dispatcher.EndStreams();
  if (parts_.cache != nullptr) parts_.cache->Flush().IgnoreError();
}

void Loader::Restore() {
  const Host& host = parts_.leader.host();
  const uint64_t term = parts_.leader.term();
  if (term == 0) return;  // Load begins anew.
  // Behind what failed in the log of this term: once it is through, the failed change has taken
  // effect after all or never will.
  meta::Txn barrier;
  barrier.leader_term = term;
  host.meta->Commit(std::move(barrier),
                    [this, &host, term](absl::StatusOr<meta::TxnResult> result) {
                      host.executor->Post([this, &host, term, ok = result.ok()] {
                        if (ok) return FinishRestore(term);
                        host.executor->PostAfter(std::chrono::milliseconds(200), [this, term] {
                          if (parts_.leader.term() == term) Restore();
                        });
                      });
                    });
}

void Loader::FinishRestore(uint64_t term) {
  Leadership& leader = parts_.leader;
  if (leader.term() != term) return;
  absl::StatusOr<StoredState> stored = Read();
  if (!stored.ok()) {
    leader.host().executor->PostAfter(kReadAgainAfter, [this, term] { FinishRestore(term); });
    return;
  }
  const LockedState state = leader.Lock();
  if (leader.term() != term) return;
  Adopt(state, &*stored);
  parts_.checkers.RecheckAll(state);
  Resume(state);
}

std::string Loader::error() const {
  const MutexLock lock(&mu_);
  return error_;
}

absl::StatusOr<StoredState> Loader::Read() {
  const Leadership& leader = parts_.leader;
  const auto records =
      leader.host().meta->RangeLocal(meta::KeySelector::Prefix(leader.keys().root()));
  absl::StatusOr<StoredState> stored =
      records.ok() ? StoredState::Decode(records->kvs, leader.keys(), leader.host().config_text,
                                         leader.NowMs())
                   : records.status();
  const std::string text(Message(stored.status()));
  if (stored.ok()) {
    leader.Warn(stored->warnings);
    for (const auto& [what, why] : stored->reports) leader.Report(what, why);
  } else if (text != error()) {
    leader.Report("elected leader, but cannot serve", text);
  }
  const MutexLock lock(&mu_);
  error_ = text;
  return stored;
}

void Loader::Adopt(const LockedState& state, StoredState* stored) {
  parts_.settings.Load(state, stored->config);
  parts_.settings.SetCluster(state, stored->cluster, stored->bootstrap_time_s);
  parts_.markers.Load(state, std::move(stored->markers), stored->external_ts);
  parts_.format.Load(state, stored->format);
  parts_.mode.Load(state, std::move(stored->dr));
  parts_.safe_points.Load(state, std::move(stored->gc));
  parts_.rules.Load(state, std::move(stored->rules));
  parts_.labels.Load(state, std::move(stored->labels));
  parts_.access.Load(state, std::move(stored->access));
  parts_.storage.Load(state, stored->over_quota);
  parts_.keyspaces.Load(state, std::move(stored->keyspaces));
  parts_.stores.Load(state, std::move(stored->stores));
  parts_.schedulers.Load(state, std::move(stored->schedulers));
  parts_.leader.ResumeWrites(state);
}

void Loader::Resume(const LockedState& state) {
  parts_.ids.Extend(state);
  if (state->bootstrapped) parts_.keyspaces.CreatePreallocated(state);
}

}  // namespace tikv::pd
