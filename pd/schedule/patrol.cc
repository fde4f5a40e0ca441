#include "pd/schedule/patrol.h"

#include <algorithm>

#include "lib/base/check.h"
#include "lib/env/random.h"
#include "pd/schedule/filter.h"
#include "pd/schedule/fit.h"

namespace tikv::pd {
namespace {

constexpr int64_t kSweepBatch = 128;
constexpr size_t kChecksPerTick = 256;  // Of requests, and again of suspects.

// A check that searches for a target looks at every store, so its cost is counted in stores.
constexpr uint64_t kRepairStores = 32'768, kSweepStores = 16'384, kCrawlStores = 2'048;

}  // namespace

// How many more stores the checker may look at.
class Patrol::Budget {
 public:
  Budget(const RegionChecker* checker, uint64_t stores)
      : checker_(checker), end_(checker->stores_searched() + stores) {}
  bool spent() const { return checker_->stores_searched() >= end_; }

 private:
  const RegionChecker* checker_;
  uint64_t end_;
};

void Patrol::Notice(const ClusterView& view, const RegionInfo& region) {
  if (!NeedsRepair(view, region)) return Forget(region.id());
  const uint64_t id = region.meta.id();
  const auto mark = [id](RegionIdSet* set, bool in) { in ? set->Insert(id) : set->Erase(id); };
  const RegionFit fit(view, region);
  suspects_.Insert(id);
  mark(&violating_, fit.Violation().has_value());
  mark(&missing_peers_, !fit.Filled(true) || !fit.Filled(false));
  mark(&extra_peers_, fit.HasOrphans());
  const size_t voters = std::ranges::count_if(fit.replicas(), &RegionFit::Replica::votes);
  mark(&missing_voters_, voters < fit.range().Voters());
}

void Patrol::Forget(RegionId region) {
  if (!suspects_.Contains(region.value)) return;
  for (RegionIdSet* set :
       {&suspects_, &violating_, &missing_peers_, &extra_peers_, &missing_voters_}) {
    set->Erase(region.value);
  }
}

void Patrol::NoticeStores(const ClusterView& view) {
  std::set<StoreId> failed;
  for (const auto& [id, store] : view.stores.all()) {
    for (const uint64_t damaged : store.stats.damaged_regions_id()) {
      if (const RegionPtr region = view.regions.ById(RegionId(damaged))) Notice(view, *region);
    }
    if (store.up() && !IsLost(view, store)) continue;
    failed.insert(store.id());
    if (failed_stores_.contains(store.id())) continue;
    const StoreRegions& held = view.regions.OfStore(store.id());
    for (const RegionIdSet* set : {&held.leaders, &held.followers, &held.learners}) {
      for (const uint64_t region : set->ids()) suspects_.Insert(region);
    }
  }
  failed_stores_ = std::move(failed);
}

void Patrol::Request(const RegionTable& regions, std::string_view start, std::string_view end) {
  CHECK_LE(requests_.size(), kMaxRequests);
  const auto room = static_cast<int64_t>(kMaxRequests - requests_.size());
  if (room == 0) return;
  for (const RegionPtr& region : regions.Scan(start, end, room)) requests_.push_back(region->id());
}

void Patrol::RequestSplitAt(const RegionTable& regions, std::string_view key) {
  const RegionPtr region = regions.ByKey(key);
  if (region == nullptr || region->start() == key || requests_.size() == kMaxRequests) return;
  if (requests_.empty() || requests_.back() != region->id()) requests_.push_back(region->id());
}

std::optional<int64_t> Patrol::Run(const ClusterView& view, const RegionChecker& checker,
                                   int64_t tick_ms, const Check& check) {
  CHECK_GT(tick_ms, 0);
  const Budget repairs(&checker, kRepairStores);
  CheckRequests(view, repairs, check);
  CheckSuspects(view, repairs, check);

  const bool hurried = hurried_sweeps_ > 0;
  const Budget sweep(&checker, hurried ? kSweepStores : kCrawlStores);
  const int64_t interval_ms =
      std::max(hurried ? int64_t{1} : tick_ms, view.config.schedule().patrol_interval_ms);
  // The batches that have become due since the last tick, but no region twice.
  next_batch_ms_ = std::clamp(next_batch_ms_, view.now_ms - tick_ms + 1, view.now_ms + interval_ms);
  while (next_batch_ms_ <= view.now_ms && !sweep.spent()) {
    next_batch_ms_ += interval_ms;
    if (SweepBatch(view, sweep, check)) return view.now_ms - sweep_began_ms_;
  }
  return std::nullopt;
}

void Patrol::CheckRequests(const ClusterView& view, const Budget& budget, const Check& check) {
  for (size_t i = 0; i < kChecksPerTick && !requests_.empty() && !budget.spent(); ++i) {
    const RegionPtr region = view.regions.ById(requests_.front());
    requests_.pop_front();
    if (region == nullptr || !region->reported) continue;
    Notice(view, *region);
    check(region);
  }
}

void Patrol::CheckSuspects(const ClusterView& view, const Budget& budget, const Check& check) {
  // Drawn at random, so that the regions of a store that has used up its limit hold up no others.
  std::vector<uint64_t> drawn;
  if (suspects_.size() <= kChecksPerTick) {
    drawn = suspects_.ids();
    if (drawn.size() > 1) {
      const auto first = static_cast<ptrdiff_t>(view.random->Uniform(drawn.size()));
      std::rotate(drawn.begin(), drawn.begin() + first, drawn.end());
    }
  } else {
    drawn.resize(kChecksPerTick);
    for (uint64_t& id : drawn) id = suspects_.ids()[view.random->Uniform(suspects_.size())];
  }
  for (const uint64_t id : drawn) {
    if (budget.spent()) return;
    const RegionPtr region = view.regions.ById(RegionId(id));
    // A region that has not reported is noticed again when it does.
    region != nullptr && region->reported ? Notice(view, *region) : Forget(RegionId(id));
    if (suspects_.Contains(id)) check(region);
  }
}

bool Patrol::SweepBatch(const ClusterView& view, const Budget& budget, const Check& check) {
  if (sweep_key_.empty()) sweep_began_ms_ = view.now_ms;
  const std::vector<RegionPtr> batch = view.regions.Scan(sweep_key_, "", kSweepBatch);
  if (batch.empty()) sweep_key_.clear();
  for (const RegionPtr& region : batch) {
    sweep_key_ = region->end();
    const bool suspect = suspects_.Contains(region->meta.id());
    if (!region->reported || (suspect && checked_all())) continue;
    Notice(view, *region);
    if (!suspect && check(region)) hurried_sweeps_ = 2;
    if (budget.spent()) break;
  }
  if (!sweep_key_.empty()) return false;
  hurried_sweeps_ = std::max(0, hurried_sweeps_ - 1);
  unchecked_sweeps_ = std::max(0, unchecked_sweeps_ - 1);
  return true;
}

}  // namespace tikv::pd
