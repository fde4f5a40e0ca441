// Deployment: the clusters of a drill, and the programs that are kept running beside them.
#pragma once

#include <list>
#include <map>
#include <set>

#include "backup/standby/standby.h"
#include "e2e/sim/world/backup/applications.h"

namespace tikv::sim {

absl::StatusOr<client::RestoreState> StateOf(Program& p);

// Calls block the fiber.  The world must outlive it.
class Deployment {
 public:
  explicit Deployment(DrillWorld* world) : world_(*world) {}

  // Starts a primary and one or two standbys, with their applications, writers and followers.
  void SetUp();

  Program& Launch(Site& site, const std::string& name, Program::Main main);
  Program& Replicate(Site& site);
  Program& Follow(Site& site);
  Program& Promote(Site& site, client::PromotionMode mode);
  // `primary`, unless null, gets the cluster that the command names.
  Program& CancelPromotion(Site& site, uint64_t* primary = nullptr);
  Program& BackUp(Site& site, client::BackupOptions::Kind kind, const std::string& name = "");
  // A backup that was reported complete must be whole until a full backup is at least as recent.
  // The same goes for every backup that is listed as complete.
  void CheckRetention();
  // Repeats `check` until it holds.
  void Demand(Site& site, const std::string& what, const Program::Main& check);

  // These change which programs are started again, and how soon.
  void set_log_stopped_at(const Site* site) { log_stopped_at_ = site; }
  void RestartPromptly() { storming_ = false; }
  void StopRestartingApplications() { writing_ = false; }
  void StopRestarting() { stopped_ = true; }

  // The one site whose PD is forced, or null.
  Site* forced() const { return forced_; }
  void set_forced(Site* site) { forced_ = site; }

  Site& Primary();
  Site& AnyStandby();
  bool AllHaveLoaded() const { return served_ == sites_.size(); }
  bool HasBeenPrimary(const Site& site);
  // The site's programs that have `part` in their names.
  std::vector<Program*> Named(const Site& site, const char* part) const;
  const std::vector<Program*>& running() const { return running_; }
  std::list<Site>& sites() { return sites_; }
  Applications& applications() { return applications_; }

 private:
  // Runs `round` again and again, as a supervisor would.
  void Supervise(std::function<void()> round);
  void Serve(Site& site);
  // From now on, the site has a `standby follow` of its own whenever it is not the primary.
  void Reload(Site& site);
  // Whether something has happened after which a standby may have to load anew.
  bool HasExcuse();

  DrillWorld& world_;
  Random& random_ = world_.random;
  std::list<Site> sites_;
  Site& first_ = sites_.emplace_back(&world_, 1, world_.plan.options.stores);
  Applications applications_{&world_, &first_};
  const client::FollowOptions follow_{
      .backup = {.kind = client::BackupOptions::Kind::kIncremental},
      .spill_dir = "/",
      .interval = std::chrono::milliseconds(500 << 2 * random_.Uniform(3)),
      .keep_log = std::chrono::seconds(random_.OneIn(2) ? 5 : 3'600)};

  std::vector<Program*> running_;
  std::map<uint64_t, const Site*> successors_;  // By the generation that they have ended.
  std::set<uint64_t> reloading_;
  std::vector<client::Manifest> backups_;  // That BackUp has reported complete.
  // Those that were written before the first run of a backup began.  A resumed one may lack others.
  std::map<std::string, std::vector<std::string>> raw_keys_by_name_;
  size_t served_ = 0;
  Site* forced_ = nullptr;
  const Site* log_stopped_at_ = nullptr;
  bool storming_ = true, writing_ = true, stopped_ = false;
};

}  // namespace tikv::sim
