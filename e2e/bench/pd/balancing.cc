// PD's Cluster, with its real checkers and schedulers, in simulated time.
#include <fmt/core.h>

#include <cmath>
#include <ctime>
#include <deque>
#include <nlohmann/json.hpp>

#include "e2e/bench/pd/fleet.h"
#include "e2e/bench/pd/measure.h"
#include "lib/base/check.h"
#include "lib/sim/scheduler.h"
#include "pd/cluster/cluster.h"
#include "pd/cluster/testing/fake_meta_store.h"

namespace tikv::bench {
namespace {

constexpr int64_t kStepsPerSecond = 10;
constexpr int64_t kCopySteps = 3 * kStepsPerSecond;

class Inbox : public pd::CommandStream {
 public:
  void Send(const pdpb::RegionHeartbeatResponse& order) override { orders.push_back(order); }
  std::vector<pdpb::RegionHeartbeatResponse> orders;
};

// Regions report once at the start, and after that only when they change.  None ever reports a
// down peer.  An order takes one step, and copying a replica three seconds.
class Simulation {
 public:
  explicit Simulation(const Options& options) : fleet_(options.stores, options.regions) {
    host_.clock = machine_.clock();
    host_.meta = &meta_;
    host_.executor = strand_.get();
    host_.metrics = &metrics_;
    host_.config_text = fmt::format(
        "{}[schedule]\nreplica-schedule-limit = 2048\nleader-schedule-limit = 64\n"
        "store-balance-rate = {}\n",
        kLocationLabels, options.store_limit);
    cluster_ = std::make_unique<pd::Cluster>(host_, nullptr);
    meta_.AddLeaderListener(cluster_.get());
    scheduler_.RunReady();
    cluster_->bootstrapper().Run(Fleet::StoreMeta(1), Fleet::FirstRegion(), MustSucceed);
    cluster_->schedulers().Configure("balance-leader-scheduler", {{"batch", 64}},
                                     [](const auto& notes) { CHECK_OK(notes.status()); });
    for (uint64_t store = 1; store <= fleet_.stores(); ++store) Register(store);
    for (size_t region = 0; region < fleet_.regions(); ++region) Report(region);
    Settle();
  }

  void AddStores(size_t count) {
    for (size_t i = 0; i < count; ++i) Register(fleet_.AddStore());
    Converge(fmt::format("{} stores added", count));
  }

  void LoseRack() {
    size_t lost = 0;
    for (uint64_t store = 1; store <= fleet_.stores(); ++store) {
      if (Fleet::RackOf(store) != Fleet::RackOf(1)) continue;
      for (const size_t region : fleet_.Kill(store)) Report(region);
      ++lost;
    }
    Converge(fmt::format("a rack of {} stores lost", lost));
  }

 private:
  static void MustSucceed(absl::Status status) { CHECK_OK(status); }
  int64_t now_s() const { return cluster_->NowMs() / 1'000; }

  void Register(uint64_t store) {
    cluster_->stores().Put(Fleet::StoreMeta(store), MustSucceed);
    scheduler_.RunReady();
    Beat(store);
  }

  void Beat(uint64_t store) {
    pdpb::StoreHeartbeatResponse reply;
    CHECK_OK(cluster_->heartbeats().FromStore(fleet_.StoreHeartbeat(store, now_s()), &reply));
  }

  void Report(size_t region) {
    fleet_.FillHeartbeat(region, now_s(), &heartbeat_);
    const auto outcome = cluster_->heartbeats().FromRegion(&heartbeat_, inbox_);
    CHECK(outcome.end.ok() && outcome.rejection.empty()) << outcome.end << outcome.rejection;
    if (outcome.command) inbox_->Send(*outcome.command);
  }

  // Returns whether PD had any order.
  bool Step() {
    constexpr uint64_t kBeatSteps = 10 * kStepsPerSecond;
    scheduler_.RunFor(std::chrono::milliseconds(1'000 / kStepsPerSecond));
    ++steps_;
    for (uint64_t store = 1 + steps_ % kBeatSteps; store <= fleet_.stores(); store += kBeatSteps) {
      if (fleet_.alive(store)) Beat(store);
    }
    for (; !copies_.empty() && copies_.front().first <= steps_; copies_.pop_front()) {
      fleet_.FinishCopy(copies_.front().second);
      Report(copies_.front().second);
    }
    const std::vector<pdpb::RegionHeartbeatResponse> orders = std::exchange(inbox_->orders, {});
    for (const pdpb::RegionHeartbeatResponse& order : orders) {
      const Fleet::Outcome outcome = fleet_.Obey(order);
      if (outcome == Fleet::Outcome::kIgnored) continue;
      const size_t region = Fleet::RegionOf(order);
      if (outcome == Fleet::Outcome::kCopying) copies_.emplace_back(steps_ + kCopySteps, region);
      Report(region);
    }
    return !orders.empty();
  }

  uint64_t PeersOnDeadStores() const {
    uint64_t peers = 0;
    for (uint64_t store = 1; store <= fleet_.stores(); ++store) {
      if (!fleet_.alive(store)) peers += fleet_.peers_on(store);
    }
    return peers;
  }

  // Runs until dead stores are empty and PD has given no order for a minute.  Returns the minutes
  // until the last order.
  double Settle() {
    constexpr int64_t kMinute = 60 * kStepsPerSecond;
    const int64_t begin = steps_;
    int64_t last_order = steps_;
    while (steps_ - last_order < kMinute || PeersOnDeadStores() > 0) {
      if (Step()) last_order = steps_;
      CHECK_LT(steps_ - begin, 24 * 60 * kMinute) << "no balance after a day";
    }
    return static_cast<double>(last_order - begin) / kMinute;
  }

  // Of the live stores.
  std::vector<double> Counts(uint64_t (Fleet::*count)(uint64_t) const) const {
    std::vector<double> counts;
    for (uint64_t store = 1; store <= fleet_.stores(); ++store) {
      if (fleet_.alive(store)) counts.push_back(static_cast<double>((fleet_.*count)(store)));
    }
    return counts;
  }

  // The largest distance from the mean, in percent.
  static double Spread(const std::vector<double>& counts, double total) {
    const double mean = total / static_cast<double>(counts.size());
    double most = 0;
    for (const double count : counts) most = std::max(most, std::abs(count - mean));
    return 100 * most / mean;
  }

  void Converge(const std::string& event) {
    const auto regions = static_cast<double>(fleet_.regions());
    const std::vector<double> before = Counts(&Fleet::peers_on);
    // An even spread needs at least the copies that fill every store up to the mean.
    const double mean = 3 * regions / static_cast<double>(before.size());
    double minimum = 0;
    for (const double peers : before) minimum += std::max(0.0, mean - peers);
    const uint64_t copied_before = fleet_.replicas_copied();
    const std::clock_t cpu_before = std::clock();
    const double minutes = Settle();
    const auto copied = static_cast<double>(fleet_.replicas_copied() - copied_before);
    fmt::print("  {}: settled after {:.0f} simulated minutes ({:.0f} s of CPU)\n", event, minutes,
               static_cast<double>(std::clock() - cpu_before) / CLOCKS_PER_SEC);
    fmt::print("    {:.0f} replicas copied, {:.2f} times the minimum\n", copied, copied / minimum);
    fmt::print("    replicas within {:.1f} % of the mean, leaders within {:.1f} %\n",
               Spread(Counts(&Fleet::peers_on), 3 * regions),
               Spread(Counts(&Fleet::leaders_on), regions));
  }

  Fleet fleet_;
  sim::Scheduler scheduler_;
  sim::Machine machine_{&scheduler_, "pd"};
  pd::FakeMetaStore meta_{1};
  std::unique_ptr<Executor> strand_ = machine_.NewStrand("pd");
  metrics::Registry metrics_;
  pd::Host host_;
  std::unique_ptr<pd::Cluster> cluster_;
  const std::shared_ptr<Inbox> inbox_ = std::make_shared<Inbox>();
  pdpb::RegionHeartbeatRequest heartbeat_;
  std::deque<std::pair<int64_t, size_t>> copies_;  // The step at which each ends, and its region.
  int64_t steps_ = 0;
};

}  // namespace

void MeasureBalancing(const Options& options) {
  fmt::print("balancing: {} stores, {} regions, {} peers a minute per store\n", options.stores,
             options.regions, options.store_limit);
  Simulation simulation(options);
  simulation.AddStores(options.stores / 10);
  simulation.LoseRack();
}

}  // namespace tikv::bench
