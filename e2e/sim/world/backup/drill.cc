#include "e2e/sim/world/backup/drill.h"

#include "e2e/sim/world/backup/on_call.h"
#include "e2e/sim/world/backup/restores.h"
#include "e2e/sim/world/backup/storm.h"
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
      deployment_.SetUp();
      Storm();
      if (deployment_.forced() != nullptr) {
        RecoverByAdvice();
      } else {
        Recover();
        SwitchOver();
      }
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
  void Storm() {
    RunStorm(&world_, &deployment_);
    deployment_.RestartPromptly();
    probes_.Calm();
    applications_.StopRangeDeletions();
    world_.Note("the storm is over");
  }

  // The engineer on call repeats the promotions that were interrupted.  All else must heal by
  // itself.
  void Recover() {
    Sleep(Seconds(10));  // For the bucket's late writes.
    for (bool again = true; again;) again = RepeatPromotions();
    AwaitBackups();
  }

  // False if none was unfinished.
  bool RepeatPromotions() {
    bool found = false;
    for (Site& site : sites_) {
      client::RestorePhase phase{};
      deployment_.Demand(site, "answer", [&](Program& p) -> absl::Status {
        ASSIGN_OR_RETURN(const client::RestoreState state, StateOf(p));
        phase = state.phase;
        return absl::OkStatus();
      });
      if (phase != client::RestorePhase::kPromoting && phase != client::RestorePhase::kOpening)
        continue;
      found = true;
      if (!deployment_.Promote(site, Mode::kSwitchover).Wait().ok()) Sleep(Seconds(5));
    }
    return found;
  }

  // The messages must lead to one primary that takes writes.  If the forced cluster is not that, it
  // may be of no more use.
  void RecoverByAdvice() {
    Sleep(Seconds(10));
    for (int round = 0; round < 4; ++round, Sleep(Seconds(5))) {
      RepeatPromotions();
      FollowAdvice(&world_, &deployment_, *deployment_.forced());
    }
    AwaitBackups();
    for (Site& site : sites_) {
      if (applications_.IsPrimary(site)) continue;
      const auto write = [this](Program& p) { return applications_.Commit(p, 0); };
      if (deployment_.Launch(site, "write", write).Wait().ok())
        world_.Violate("I61", site.name() + " takes writes beside the primary");
    }
  }

  bool IsGivenUp(const Site& site) {
    return &site == deployment_.forced() && !applications_.IsPrimary(site);
  }

  void AwaitBackups() {
    // A failover may have ended the chain.  The log's writer must begin a new one by itself.
    deployment_.Demand(deployment_.Primary(), "back itself up", [this](Program& p) -> absl::Status {
      ASSIGN_OR_RETURN(auto latest, p.repository()->catalog().Latest(sites_.front().id));
      return latest[client::kTxnPart].generation == applications_.succession().generation()
                 ? absl::OkStatus()
                 : Unavailable("the latest backup is its predecessor's");
    });
    CatchUp();
  }

  void CatchUp() {
    uint64_t ts = 0;
    deployment_.Demand(deployment_.Primary(), "commit", [&](Program& p) -> absl::Status {
      RETURN_IF_ERROR(applications_.Commit(p, 0));
      ASSIGN_OR_RETURN(ts, p.cluster()->Timestamp());
      return absl::OkStatus();
    });
    for (Site& site : sites_) {
      if (applications_.IsPrimary(site) || IsGivenUp(site)) continue;
      deployment_.Demand(site, "catch up", [&](Program& p) -> absl::Status {
        ASSIGN_OR_RETURN(const client::RestoreState state, StateOf(p));
        ASSIGN_OR_RETURN(const uint64_t now, p.cluster()->Timestamp());
        return state.follows() && now > ts &&
                       protocol::EarlierBy(state.standby.value().position, 1'000) > ts
                   ? absl::OkStatus()
                   : Unavailable("it is behind");
      });
    }
    if (world_.forces_pd()) {  // No standby may be left to show it.
      deployment_.Demand(deployment_.Primary(), "write its log", [&](Program& p) -> absl::Status {
        ASSIGN_OR_RETURN(const auto log, p.repository()->catalog().LoadLog(sites_.front().id, ts));
        return log.End() > ts ? absl::OkStatus() : Unavailable("it is behind");
      });
    }
    applications_.Judge();
  }

  // With a healthy primary, plain `promote` is a switchover.
  void SwitchOver() {
    // The pause must not include the time until a supervisor starts the application.
    for (const Site& site : sites_) {
      while (std::ranges::none_of(deployment_.Named(site, "application"), &Program::running))
        Sleep(Seconds(1));
    }
    // The notice of a removal that the storm has killed ends a chain at its next increment.
    const bool has_notice = !world_.OpenRepository(nullptr)
                                 ->catalog()
                                 .Removals(deployment_.sites().front().id)
                                 .List()
                                 .value()
                                 .empty();
    const auto broken_chains = [&counts = world_.report.counts, has_notice] {
      return counts["broken chains"] - (has_notice ? counts["chains that a removal has ended"] : 0);
    };
    const uint64_t broken_before = broken_chains();
    applications_.TakeLongestPause();
    applications_.settings().ExpectToBeKept(deployment_.Primary());
    if (const absl::Status s = deployment_.Promote(deployment_.AnyStandby(), Mode::kAuto).Wait();
        !s.ok())
      return world_.Violate("I57", fmt::format("a switchover has failed: {}", Message(s)));
    if (!applications_.succession().promotions.back().clean())
      world_.Violate("I57", "a healthy primary was replaced without a handshake");
    CatchUp();
    if (applications_.TakeLongestPause() > Seconds(10))
      world_.Violate("I57", "writes have paused for over 10 s");
    deployment_.Demand(deployment_.Primary(), "read raw keys",
                       std::bind_front(&Applications::CheckRawKeys, &applications_));
    deployment_.BackUp(deployment_.Primary(), client::BackupOptions::Kind::kNewChain)
        .Wait()
        .IgnoreError();
    if (broken_chains() != broken_before)
      world_.Violate("I57", "a switchover has ended the chain of backups");
    world_.report.counts["promotions"] = applications_.succession().promotions.size();
  }

  void Compare() {
    deployment_.StopRestartingApplications();
    for (Site& site : sites_) {
      for (Program* program : deployment_.Named(site, "application")) program->Kill();
    }
    const auto read = [this](Site& site) {
      Pairs pairs;
      deployment_.Demand(site, "read", [&](Program& p) -> absl::Status {
        ASSIGN_OR_RETURN(const uint64_t now, p.cluster()->Timestamp());
        ASSIGN_OR_RETURN(
            pairs, applications_.Read(p, now, applications_.succession().generation(), UINT64_MAX));
        return absl::OkStatus();
      });
      return pairs;
    };
    read(deployment_.Primary());  // Ends the transactions that were left.
    CatchUp();
    const Pairs expected = read(deployment_.Primary());
    for (Site& site : sites_) {
      if (IsGivenUp(site)) continue;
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

    deployment_.StopRestarting();
    deployment_.CheckRetention();
    applications_.settings().ExpectNothingKept();
    const bool fails_over = random_.OneIn(4) && !world_.forces_pd();
    if (fails_over) FailOverUnderLoad();
    for (Program* program : deployment_.running()) program->Kill();
    for (Site& site : sites_) site.CutPower();
    Restores& restores = restores_.emplace(&world_, &applications_, sites_.front().id);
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
    Site& standby = deployment_.AnyStandby();
    for (Program* writer : deployment_.Named(standby, "backup follow")) writer->Kill();
    deployment_.Launch(deployment_.Primary(), "application",
                       std::bind_front(&Applications::Run, &applications_));
    world_.bucket.set_quality({std::chrono::milliseconds(500), 0});
    Sleep(Seconds(3));
    deployment_.Promote(standby, Mode::kAcceptLoss).Wait().IgnoreError();
    world_.bucket.set_quality({});
  }

  void Sleep(Duration time) { world_.fibers.Sleep(time); }

  DrillWorld world_;
  Random& random_ = world_.random;
  Probes probes_{{.seed = world_.plan.seed,
                  .buggify = world_.plan.options.buggify,
                  .mutant = world_.plan.mutant}};
  Deployment deployment_{&world_};
  std::list<Site>& sites_ = deployment_.sites();
  Applications& applications_ = deployment_.applications();
  std::optional<Restores> restores_;
  bool ended_ = false;
};

}  // namespace

RunReport RunDrill(const Plan& plan, const RunListener& listener) {
  SeedEntropy(plan.seed);
  return (new Drill(plan, listener))->Go();
}

}  // namespace tikv::sim
