// The machines of a drill: clusters, and the programs that work on them.
#pragma once

#include <list>

#include "backup/cluster/cluster_link.h"
#include "backup/repository/repository.h"
#include "e2e/sim/world/backup/bucket.h"
#include "e2e/sim/world/backup/trap.h"
#include "e2e/sim/world/run.h"
#include "lib/sim/fibers.h"

namespace tikv::sim {

// What all machines share.
struct DrillWorld {
  void Note(std::string_view what);
  // Ends the run.
  void Violate(const char* invariant, const std::string& what);
  // As in Bucket::Open.
  std::unique_ptr<client::Repository> OpenRepository(Threads* waits, Trap* trap = nullptr);
  bool forces_pd() const { return plan.options.disaster == Disaster::kForcedPd; }
  Duration UpTo(Duration most) {
    return std::chrono::duration_cast<Duration>(most * random.Fraction());
  }

  const Plan& plan;
  const RunListener& listener;
  Random random{plan.seed, "drill"};
  Scheduler scheduler{{.seed = plan.seed, .max_wake_delay = std::chrono::microseconds(100)}};
  Network network{&scheduler, Random(plan.seed, "network")};
  Machine machine{&scheduler, "world"};
  Fibers fibers{&machine};
  std::unique_ptr<Executor> strand = machine.NewStrand("bucket");
  Bucket bucket{strand.get(), Random(plan.seed, "bucket")};
  RunReport report = {};
};

// One cluster, with one PD member.
class Site {
 public:
  // Starts its servers.
  Site(DrillWorld* world, int number, uint32_t stores);

  std::string name() const { return fmt::format("site-{}", number_); }
  std::string pd_address() const { return fmt::format("pd-{}:2379", number_); }
  // Server 0 is PD.
  size_t servers() const { return stores_.size() + 1; }
  void CutPower(size_t server);
  void CutPower();
  void StartStopped();
  // As if another member of PD saw nothing from now on.
  void LagPd();
  bool pd_lags() const { return lagging_disk_ != nullptr; }
  // Loses PD, and forces that member.  REQUIRES: pd_lags().
  void ForcePd();

  uint64_t id = 0;  // Of the cluster, once a program has connected.

 private:
  DrillWorld& world_;
  const int number_;
  std::list<Machine> machines_;
  std::list<SimFileSystem> disks_;
  std::unique_ptr<SimFileSystem> lagging_disk_, forced_disk_;
  std::unique_ptr<PdNode> pd_;
  std::vector<std::unique_ptr<StoreNode>> stores_;
};

// One run of tikv-ctl or of an application, on a machine of its own.  It is never destroyed, since
// it may be killed with work on its stacks.
class Program {
 public:
  using Main = std::function<absl::Status(Program&)>;

  // Connects, and then runs `main`.
  static Program& Launch(DrillWorld* world, Site* site, const std::string& name, Main main);

  // ---- for `main` ----
  client::ClusterLink* cluster() { return cluster_.get(); }
  client::Repository* repository() { return repository_.get(); }
  client::Progress* progress() { return &progress_; }
  Threads& threads() { return fibers_; }
  // Whether its backup is one that an earlier run has begun.
  bool has_resumed() const { return has_resumed_; }
  // Runs start(context, done) on the driver's strand, and waits.
  template <class Result>
  Result OnDriver(auto start) {
    client::TxnContext* const context = cluster_->port().Driver("")->get();
    return fibers_.Await<Result>(
        [&](auto done) { context->driver->timers->Post([&, done] { start(context, done); }); });
  }

  // ---- for the world ----
  Site& site() { return site_; }
  Machine& machine() { return machine_; }
  bool running() const { return !result_; }
  void Kill();
  // Lets it run until it pauses at that place.  False if it has ended, or has not got there in
  // time.
  bool StallAt(Trap::Place place);
  void Resume();
  // Waits for its end.
  absl::Status Wait();

 private:
  Program(DrillWorld* world, Site* site, const std::string& name);
  absl::Status Run(const Main& main);
  void End(absl::Status result);

  DrillWorld& world_;
  Site& site_;
  Machine machine_;
  Fibers fibers_{&machine_};
  Trap trap_{&machine_};
  client::Progress progress_;
  std::unique_ptr<client::Repository> repository_ = world_.OpenRepository(&fibers_, &trap_);
  std::shared_ptr<client::ClusterPort> port_;
  std::unique_ptr<client::ClusterLink> cluster_;
  std::optional<absl::Status> result_;
  bool has_resumed_ = false;
  const std::unique_ptr<Signal> ended_ = world_.fibers.NewSignal();
};

}  // namespace tikv::sim
