#include "e2e/sim/world/backup/drill.h"

#include "backup/repository/prune.h"
#include "backup/standby/standby.h"
#include "e2e/sim/world/backup/restores.h"
#include "lib/sim/probes.h"

namespace tikv::sim {
namespace {

class Drill {
  using Mode = client::PromotionMode;
  using Seconds = std::chrono::seconds;

 public:
  Drill(const Plan& plan, const RunListener& listener) : world_{plan, listener} {}

  RunReport Go() {
    world_.fibers.Post([this] {
      SetUp();
      Storm();
      Recover();
      SwitchOver();
      Compare();
      ended_ = true;
    });
    Scheduler& scheduler = world_.scheduler;
    if (!scheduler.RunUntil([this] { return ended_ || !world_.report.ok(); },
                            std::chrono::hours(1)))
      world_.Violate("I58", "the drill does not end");
    world_.report.counts.merge(probes_.Reached());
    world_.report.digest = scheduler.digest();
    world_.report.steps = scheduler.steps();
    world_.report.simulated = scheduler.Now() - MonotonicTime{0};
    return world_.report;
  }

 private:
  // ---- programs ----

  Program& Launch(Site& site, const std::string& name, Program::Main main) {
    std::erase_if(running_, [](const Program* program) { return !program->running(); });
    return *running_.emplace_back(&Program::Launch(&world_, &site, name, std::move(main)));
  }

  // Runs `round` again and again, as a supervisor would.
  void Supervise(std::function<void()> round) {
    world_.fibers.Post([this, round = std::move(round)] {
      for (; !stopped_;
           Sleep(Seconds(1) + world_.UpTo(Seconds(storming_ && random_.OneIn(4) ? 20 : 2))))
        round();
    });
  }

  Program& Replicate(Site& site) {
    return Launch(site, "backup follow", [this](Program& p) {
      return client::Replicate(p.cluster(), p.repository(), follow_, p.progress());
    });
  }

  Program& Follow(Site& site) {
    return Launch(site, "standby follow", [this](Program& p) {
      const absl::Status status =
          client::FollowLog(p.cluster(), p.repository(), {.reload = HasExcuse()}, p.progress());
      if (Message(status).starts_with("the standby cannot go on") && !HasExcuse())
        world_.Violate("I58", std::string(Message(status)));
      return status;
    });
  }

  // For loading a standby anew.
  bool HasExcuse() {
    return world_.report.counts["broken chains"] > 0 ||
           !std::ranges::all_of(applications_.succession().promotions, &client::Promotion::clean);
  }

  Program& Promote(Site& site, Mode mode) {
    return Launch(
        site, fmt::format("promote in mode {}", static_cast<int>(mode)),
        [this, mode](Program& p) -> absl::Status {
          const uint64_t generation = applications_.succession().generation();
          ASSIGN_OR_RETURN(
              const client::RestoreState state,
              client::PromoteStandby(p.cluster(), p.repository(), {.mode = mode}, p.progress()));
          if (state.generation + 1 < generation)
            world_.Violate("I56", "a cluster that was replaced says that it is promoted");
          if (successors_.try_emplace(state.generation, &p.site()).first->second != &p.site())
            world_.Violate("I56",
                           fmt::format("generation {} has two successors", state.generation));
          return absl::OkStatus();
        });
  }

  Program& BackUp(Site& site, client::BackupOptions::Kind kind) {
    return Launch(
        site, "backup create", [kind, prunes = random_.OneIn(2)](Program& p) -> absl::Status {
          ASSIGN_OR_RETURN(
              const client::Manifest backup,
              client::CreateBackup(p.cluster(), p.repository(), {.kind = kind}, p.progress()));
          return prunes ? client::PruneAfter(backup, p.repository(), client::Retention(),
                                             p.threads().clock().Wall(), p.progress())
                              .status()
                        : absl::OkStatus();
        });
  }

  static absl::StatusOr<client::RestoreState> StateOf(Program& p) {
    ASSIGN_OR_RETURN(auto claim,
                     client::RestoreClaim::Read(p.cluster(), client::RestoreClaim::Scope::kWhole));
    return claim.state();
  }

  // Repeats `check` until it holds.
  void Demand(Site& site, const std::string& what, const Program::Main& check) {
    constexpr Duration kPatience =
        std::chrono::minutes(8);  // A range deletion that is cut off stops the log for five.
    const MonotonicTime deadline = world_.scheduler.Now() + kPatience;
    for (Duration pause = Seconds(1);; Sleep(pause += pause / 4)) {
      const absl::Status status = Program::Launch(&world_, &site, what, check).Wait();
      if (status.ok()) return;
      if (world_.scheduler.Now() > deadline)
        world_.Violate("I58", fmt::format("{} cannot {}: {}", site.name(), what, Message(status)));
    }
  }

  // ---- phases ----

  void SetUp() {
    for (int number = 2; number <= (random_.OneIn(3) ? 3 : 2); ++number)
      sites_.emplace_back(&world_, number, random_.OneIn(2) ? 1 : world_.plan.options.stores);
    Sleep(Seconds(5));
    Demand(first_, "commit", [this](Program& p) { return applications_.Commit(p, 0); });
    Serve(first_);
    Supervise([this] {
      Launch(Primary(), "watch", std::bind_front(&Applications::Watch, &applications_))
          .Wait()
          .IgnoreError();
    });
    for (Site& site : sites_) {
      if (&site == &first_) continue;
      world_.fibers.Post([this, &site] {
        Sleep(Seconds(2) + world_.UpTo(Seconds(10)));
        Supervise([this, &site] {
          if (!HasBeenPrimary(site)) Follow(site).Wait().IgnoreError();
        });
        // Until it is fenced, it is an empty cluster like any other.
        Demand(site, "load", [](Program& p) {
          return StateOf(p).value_or(client::RestoreState()).part.empty() ? Unavailable("not yet")
                                                                          : absl::OkStatus();
        });
        Serve(site);
      });
    }
  }

  void Serve(Site& site) {
    Supervise([this, &site] {
      if (writing_)
        Launch(site, "application", std::bind_front(&Applications::Run, &applications_))
            .Wait()
            .IgnoreError();
    });
    Supervise([this, &site] {
      if (&site == log_stopped_at_) return;
      const absl::Status status = Replicate(site).Wait();
      const bool deposed = Message(status).starts_with("this cluster is read-only");
      if (deposed && !reloading_.contains(site.id)) {
        Launch(site, "write",
               [this](Program& p) {
                 if (applications_.Commit(p, 0).ok() && !applications_.IsPrimary(p.site()))
                   world_.Violate("I56", "a primary takes writes after it has seen its successor");
                 return absl::OkStatus();
               })
            .Wait()
            .IgnoreError();
      }
      if (deposed || Message(status).starts_with("the standby cannot go on")) Reload(site);
    });
  }

  // From now on, the site has a `standby follow` of its own whenever it is not the primary.
  void Reload(Site& site) {
    if (!reloading_.insert(site.id).second) return;
    Supervise([this, &site] {
      if (!applications_.IsPrimary(site)) Follow(site).Wait().IgnoreError();
    });
  }

  void Storm() {
    const MonotonicTime end = world_.scheduler.Now() + world_.plan.options.storm;
    const Duration pace = Seconds(random_.Between(2, 12));
    std::vector<uint64_t> kinds(random_.Between(3, 12));
    for (uint64_t& kind : kinds) kind = random_.Uniform(kMishaps);
    std::vector<std::unique_ptr<Thread>> mishaps;
    for (; world_.scheduler.Now() < end; Sleep(world_.UpTo(pace))) {
      // Some come close together, so that they meet in the middle of a step.
      do {
        mishaps.push_back(world_.fibers.Start(
            "mishap", [this, kind = kinds[random_.Uniform(kinds.size())]] { Mishap(kind); }));
        Sleep(world_.UpTo(Seconds(2)));
      } while (random_.OneIn(2));
    }
    mishaps.clear();
    storming_ = false;
    probes_.Calm();
    applications_.StopRangeDeletions();
    world_.Note("the storm is over");
  }

  static constexpr uint64_t kMishaps = 14;

  void Mishap(uint64_t kind) {
    Site& site = *std::next(sites_.begin(), static_cast<ptrdiff_t>(random_.Uniform(sites_.size())));
    switch (kind) {
      case 0:
      case 1:
        return Disturb(*running_[random_.Uniform(running_.size())]);
      case 2:
        return CutPower(site, random_.Uniform(site.servers()));
      case 3:
        return SpoilBucket();
      case 4:
        return Attend(BackUp(Primary(), client::BackupOptions::Kind::kIncremental));
      case 5:
        return Attend(BackUp(Primary(), client::BackupOptions::Kind::kNewChain));
      case 6:
        return StopLog();
      case 7:
        return RunSecondCopy(site);
      case 8:
        return Attend(Promote(AnyStandby(), Mode::kSwitchover));
      case 9:
        return Attend(Promote(AnyStandby(), random_.OneIn(3) ? Mode::kAcceptLoss : Mode::kAuto));
      case 10:
        return LosePrimary();
      case 11:
        return InterruptSwitchover();
      case 12:
        return PromoteAll();
      default:
        return Split(site);
    }
  }

  void Disturb(Program& program) {
    if (random_.OneIn(2) || !program.running()) return program.Kill();
    world_.Note(program.machine().name() + " pauses");
    program.machine().Pause();
    Sleep(world_.UpTo(Seconds(random_.OneIn(2) ? 5 : 40)));
    world_.Note(program.machine().name() + " goes on");
    program.machine().Resume();
  }

  // Waits for a command, which may be disturbed.
  void Attend(Program& program) {
    Sleep(world_.UpTo(Seconds(random_.Between(1, 4))));
    if (random_.OneIn(4)) Disturb(program);
    program.Wait().IgnoreError();
  }

  void CutPower(Site& site, size_t server) {
    world_.Note(fmt::format("server {} of {} loses power", server, site.name()));
    site.CutPower(server);
    Sleep(world_.UpTo(Seconds(10)));
    site.StartStopped();
  }

  void SpoilBucket() {
    const Bucket::Quality quality{
        world_.UpTo(std::chrono::milliseconds(random_.OneIn(2) ? 20 : 1'000)),
        random_.OneIn(5) ? 1 : random_.Fraction() / 8};
    world_.Note(fmt::format("the bucket fails {:.2} of all requests", quality.failures));
    world_.bucket.set_quality(quality);
    Sleep(world_.UpTo(Seconds(15)));
    world_.bucket.set_quality({});
  }

  void StopLog() {
    log_stopped_at_ = &Primary();
    Launch(Primary(), "backup follow --stop",
           [](Program& p) {
             return p.cluster()->rest().Call("DELETE", "/pd/api/v1/backup/log", nullptr).status();
           })
        .Wait()
        .IgnoreError();
    Sleep(world_.UpTo(Seconds(20)));
    log_stopped_at_ = nullptr;
  }

  void RunSecondCopy(Site& site) {
    for (Program* first : Named(site, "follow"))
      world_.fibers.Post([this, first] { Disturb(*first); });
    Program& copy = HasBeenPrimary(site) ? Replicate(site) : Follow(site);
    Sleep(Seconds(40));
    copy.Kill();
  }

  void LosePrimary() {
    Site& site = Primary();
    world_.Note(site.name() + " loses power");
    site.CutPower();
    Sleep(world_.UpTo(Seconds(5)));
    Attend(Promote(AnyStandby(), Mode::kAuto));
    Sleep(world_.UpTo(Seconds(10)));
    site.StartStopped();
  }

  void InterruptSwitchover() {
    Site& site = Primary();
    Program& promotion = Promote(AnyStandby(), Mode::kSwitchover);
    Sleep(world_.UpTo(Seconds(3)));
    for (Program* writer : Named(site, "backup follow")) Disturb(*writer);
    promotion.Wait().IgnoreError();
  }

  void PromoteAll() {
    const Mode mode = random_.OneIn(2) ? Mode::kAcceptLoss : Mode::kAuto;
    std::vector<Program*> all;
    for (Site& site : sites_)
      all.push_back(&Promote(applications_.IsPrimary(site) ? AnyStandby() : site, mode));
    for (Program* program : all) program->Wait().IgnoreError();
  }

  void Split(Site& site) {
    Launch(
        site, "split",
        [this](Program& p) {
          pdpb::SplitRegionsRequest request;
          request.add_split_keys(
              p.cluster()
                  ->StoredRange(client::kTxnPart, {Lanes::Prefix(random_.Uniform(Lanes::kCount)) +
                                                       std::to_string(random_.Uniform(10)),
                                                   ""})
                  .start);
          return p.cluster()->CallPd<pdpb::SplitRegionsResponse>("SplitRegions", request).status();
        })
        .Wait()
        .IgnoreError();
  }

  // The engineer on call repeats the promotions that were interrupted.  All else must heal by
  // itself.
  void Recover() {
    Sleep(Seconds(10));  // For the bucket's late writes.
    for (bool again = true; std::exchange(again, false);) {
      for (Site& site : sites_) {
        client::RestorePhase phase{};
        Demand(site, "answer", [&](Program& p) -> absl::Status {
          ASSIGN_OR_RETURN(const client::RestoreState state, StateOf(p));
          phase = state.phase;
          return absl::OkStatus();
        });
        if (phase != client::RestorePhase::kPromoting && phase != client::RestorePhase::kOpening)
          continue;
        again = true;
        if (!Promote(site, Mode::kSwitchover).Wait().ok()) Sleep(Seconds(5));
      }
    }
    // A failover may have ended the chain.  The log's writer must begin a new one by itself.
    Demand(Primary(), "back itself up", [this](Program& p) -> absl::Status {
      ASSIGN_OR_RETURN(auto latest, p.repository()->catalog().Latest(first_.id));
      return latest[client::kTxnPart].generation == applications_.succession().generation()
                 ? absl::OkStatus()
                 : Unavailable("the latest backup is its predecessor's");
    });
    CatchUp();
  }

  void CatchUp() {
    uint64_t ts = 0;
    Demand(Primary(), "commit", [&](Program& p) -> absl::Status {
      RETURN_IF_ERROR(applications_.Commit(p, 0));
      ASSIGN_OR_RETURN(ts, p.cluster()->Timestamp());
      return absl::OkStatus();
    });
    for (Site& site : sites_) {
      if (applications_.IsPrimary(site)) continue;
      Demand(site, "catch up", [&](Program& p) -> absl::Status {
        ASSIGN_OR_RETURN(const client::RestoreState state, StateOf(p));
        ASSIGN_OR_RETURN(const uint64_t now, p.cluster()->Timestamp());
        return state.follows() && now > ts &&
                       protocol::EarlierBy(state.standby.value().position, 1'000) > ts
                   ? absl::OkStatus()
                   : Unavailable("it is behind");
      });
    }
    applications_.Judge();
  }

  // With a healthy primary, plain `promote` is a switchover.
  void SwitchOver() {
    // The pause must not include the time until a supervisor starts the application.
    for (const Site& site : sites_) {
      while (std::ranges::none_of(Named(site, "application"), &Program::running)) Sleep(Seconds(1));
    }
    const uint64_t broken_chains = world_.report.counts["broken chains"];
    applications_.TakeLongestPause();
    if (const absl::Status s = Promote(AnyStandby(), Mode::kAuto).Wait(); !s.ok())
      return world_.Violate("I57", fmt::format("a switchover has failed: {}", Message(s)));
    if (!applications_.succession().promotions.back().clean())
      world_.Violate("I57", "a healthy primary was replaced without a handshake");
    CatchUp();
    if (applications_.TakeLongestPause() > Seconds(10))
      world_.Violate("I57", "writes have paused for over 10 s");
    Demand(Primary(), "read raw keys",
           std::bind_front(&Applications::CheckRawKeys, &applications_));
    BackUp(Primary(), client::BackupOptions::Kind::kNewChain).Wait().IgnoreError();
    if (world_.report.counts["broken chains"] != broken_chains)
      world_.Violate("I57", "a switchover has ended the chain of backups");
    world_.report.counts["promotions"] = applications_.succession().promotions.size();
  }

  void Compare() {
    writing_ = false;
    for (Site& site : sites_) {
      for (Program* program : Named(site, "application")) program->Kill();
    }
    const auto read = [this](Site& site) {
      Pairs pairs;
      Demand(site, "read", [&](Program& p) -> absl::Status {
        ASSIGN_OR_RETURN(const uint64_t now, p.cluster()->Timestamp());
        ASSIGN_OR_RETURN(
            pairs, applications_.Read(p, now, applications_.succession().generation(), UINT64_MAX));
        return absl::OkStatus();
      });
      return pairs;
    };
    read(Primary());  // Ends the transactions that were left.
    CatchUp();
    const Pairs expected = read(Primary());
    for (Site& site : sites_) {
      const Pairs found = read(site);
      const auto [ours, theirs] =
          std::mismatch(found.begin(), found.end(), expected.begin(), expected.end());
      if (found != expected)
        world_.Violate(
            "I55", fmt::format("{} has {} where the primary has {}", site.name(),
                               ours == found.end() ? "nothing" : ours->first + "=" + ours->second,
                               theirs == expected.end() ? "nothing"
                                                        : theirs->first + "=" + theirs->second));
    }

    stopped_ = true;
    const bool fails_over = random_.OneIn(4);
    if (fails_over) FailOverUnderLoad();
    for (Program* program : running_) program->Kill();
    for (Site& site : sites_) site.CutPower();
    Restores& restores = restores_.emplace(&world_, &applications_, first_.id);
    restores.RestoreAnyTime();
    if (fails_over) {
      restores.RestoreLatest(std::nullopt);
    } else {
      random_.OneIn(2) ? restores.RestoreAnyTime() : restores.RestoreLatest(expected);
    }
    restores.PruneAfterDamage();
  }

  // Leaves the log ending in pieces that the old primary has written after it was replaced.
  void FailOverUnderLoad() {
    Site& standby = AnyStandby();
    for (Program* writer : Named(standby, "backup follow")) writer->Kill();
    Launch(Primary(), "application", std::bind_front(&Applications::Run, &applications_));
    world_.bucket.set_quality({std::chrono::milliseconds(500), 0});
    Sleep(Seconds(3));
    Promote(standby, Mode::kAcceptLoss).Wait().IgnoreError();
    world_.bucket.set_quality({});
  }

  // ---- looking things up ----

  Site& Primary() {
    return *std::ranges::find_if(
        sites_, [this](const Site& site) { return applications_.IsPrimary(site); });
  }

  Site& AnyStandby() {
    std::vector<Site*> all;
    for (Site& site : sites_) {
      if (!applications_.IsPrimary(site)) all.push_back(&site);
    }
    return *all[random_.Uniform(all.size())];
  }

  bool HasBeenPrimary(const Site& site) {
    return applications_.succession().LastTenureOf(site.id, first_.id).has_value();
  }

  std::vector<Program*> Named(const Site& site, const char* part) const {
    std::vector<Program*> found = running_;
    std::erase_if(found, [&](Program* p) {
      return &p->site() != &site || p->machine().name().find(part) == std::string::npos;
    });
    return found;
  }

  void Sleep(Duration time) { world_.fibers.Sleep(time); }

  DrillWorld world_;
  Random& random_ = world_.random;
  Probes probes_{{.seed = world_.plan.seed,
                  .buggify = world_.plan.options.buggify,
                  .mutant = world_.plan.mutant}};
  std::list<Site> sites_;
  Site& first_ = sites_.emplace_back(&world_, 1, world_.plan.options.stores);
  Applications applications_{&world_, &first_};
  std::optional<Restores> restores_;
  const client::FollowOptions follow_{
      .backup = {.kind = client::BackupOptions::Kind::kIncremental},
      .spill_dir = "/",
      .interval = std::chrono::milliseconds(500 << 2 * random_.Uniform(3)),
      .keep_log = Seconds(random_.OneIn(2) ? 5 : 3'600)};

  std::vector<Program*> running_;
  std::map<uint64_t, const Site*> successors_;  // By the generation that they have ended.
  std::set<uint64_t> reloading_;
  const Site* log_stopped_at_ = nullptr;
  bool storming_ = true, writing_ = true, stopped_ = false, ended_ = false;
};

}  // namespace

RunReport RunDrill(const Plan& plan, const RunListener& listener) {
  SeedEntropy(plan.seed);
  return (new Drill(plan, listener))->Go();
}

}  // namespace tikv::sim
