#include "e2e/sim/world/backup/storm.h"

#include "e2e/sim/world/backup/on_call.h"

namespace tikv::sim {
namespace {

class DrillStorm {
  using Mode = client::PromotionMode;
  using Seconds = std::chrono::seconds;

 public:
  DrillStorm(DrillWorld* world, Deployment* deployment)
      : world_(*world), deployment_(*deployment) {}

  void Run() {
    const MonotonicTime end = world_.scheduler.Now() + world_.plan.options.storm;
    const Duration pace = Seconds(random_.Between(2, 12));
    std::vector<uint64_t> kinds(random_.Between(3, 12));
    for (uint64_t& kind : kinds) kind = random_.Uniform(kMishaps);
    std::vector<std::unique_ptr<Thread>> mishaps;
    if (world_.forces_pd()) {
      mishaps.push_back(world_.fibers.Start("forced PD", [this, end] {
        // Until then, a standby is an empty cluster like any other.
        while (!deployment_.AllHaveLoaded()) {
          if (world_.scheduler.Now() > end) return;
          Sleep(Seconds(1));
        }
        do {
          Sleep(world_.UpTo(Seconds(30)));
          ForcePd();
        } while (world_.scheduler.Now() < end && random_.OneIn(2));
      }));
    }
    for (; world_.scheduler.Now() < end; Sleep(world_.UpTo(pace))) {
      // Some come close together, so that they meet in the middle of a step.
      do {
        mishaps.push_back(world_.fibers.Start(
            "mishap", [this, kind = kinds[random_.Uniform(kinds.size())]] { Mishap(kind); }));
        Sleep(world_.UpTo(Seconds(2)));
      } while (random_.OneIn(2));
    }
    mishaps.clear();
  }

 private:
  static constexpr uint64_t kMishaps = 19;

  void Mishap(uint64_t kind) {
    Site& site = *std::next(sites_.begin(), static_cast<ptrdiff_t>(random_.Uniform(sites_.size())));
    switch (kind) {
      case 0:
      case 1:
        return Disturb(*deployment_.running()[random_.Uniform(deployment_.running().size())]);
      case 2:
        return CutPower(site, random_.Uniform(site.servers()));
      case 3:
        return SpoilBucket();
      case 4:
        return Attend(
            deployment_.BackUp(deployment_.Primary(), client::BackupOptions::Kind::kIncremental));
      case 5:
        return Attend(
            deployment_.BackUp(deployment_.Primary(), client::BackupOptions::Kind::kNewChain));
      case 6:
        return StopLog();
      case 7:
        return RunSecondCopy(site);
      case 8:
        return Attend(deployment_.Promote(deployment_.AnyStandby(), Mode::kSwitchover));
      case 9:
        return Attend(deployment_.Promote(deployment_.AnyStandby(),
                                          random_.OneIn(3) ? Mode::kAcceptLoss : Mode::kAuto));
      case 10:
        return LosePrimary();
      case 11:
        return InterruptSwitchover();
      case 12:
        return PromoteAll();
      case 13:
      case 14:
        return WakeStalledRuns();
      case 15:
      case 16:
        if (random_.OneIn(5)) return RemoveLate();
        return random_.OneIn(2) ? RaceBackups() : CommitLate();
      case 17:
        return CancelPromotion();
      default:
        return Split(site);
    }
  }

  void Disturb(Program& program) {
    if (random_.OneIn(2) || !program.running()) return program.Kill();
    if (random_.OneIn(2) || !program.StallAt({random_.Between(1, 4)})) {
      world_.Note(program.machine().name() + " pauses");
      program.machine().Pause();
    }
    Sleep(world_.UpTo(Seconds(random_.OneIn(2) ? 5 : 40)));
    program.Resume();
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
    deployment_.set_log_stopped_at(&deployment_.Primary());
    deployment_
        .Launch(
            deployment_.Primary(), "backup follow --stop",
            [](Program& p) {
              return p.cluster()->rest().Call("DELETE", "/pd/api/v1/backup/log", nullptr).status();
            })
        .Wait()
        .IgnoreError();
    Sleep(world_.UpTo(Seconds(20)));
    if (world_.plan.options.gc_lifetime > Duration::zero() && random_.OneIn(2)) OutlastGc();
    deployment_.set_log_stopped_at(nullptr);
  }

  // Without the log, only the chain's own hold keeps the versions that its next increment needs.
  void OutlastGc() {
    Sleep(world_.plan.options.gc_lifetime + Seconds(20));
    deployment_.BackUp(deployment_.Primary(), client::BackupOptions::Kind::kIncremental)
        .Wait()
        .IgnoreError();
    auto& counts = world_.report.counts;
    if (deployment_.applications().succession().promotions.empty() && counts["failed holds"] == 0 &&
        counts["chains that GC has ended"] > 0)
      world_.Violate("I60", "GC has ended the chain of backups");
  }

  void RunSecondCopy(Site& site) {
    for (Program* first : deployment_.Named(site, "follow"))
      world_.fibers.Post([storm = *this, first]() mutable { storm.Disturb(*first); });
    Program& copy =
        deployment_.HasBeenPrimary(site) ? deployment_.Replicate(site) : deployment_.Follow(site);
    Sleep(Seconds(40));
    copy.Kill();
  }

  void LosePrimary() {
    Site& site = deployment_.Primary();
    world_.Note(site.name() + " loses power");
    site.CutPower();
    Sleep(world_.UpTo(Seconds(5)));
    Attend(deployment_.Promote(deployment_.AnyStandby(), Mode::kAuto));
    Sleep(world_.UpTo(Seconds(10)));
    site.StartStopped();
  }

  void InterruptSwitchover() {
    Site& site = deployment_.Primary();
    Program& promotion = deployment_.Promote(deployment_.AnyStandby(), Mode::kSwitchover);
    Sleep(world_.UpTo(Seconds(3)));
    for (Program* writer : deployment_.Named(site, "backup follow")) Disturb(*writer);
    promotion.Wait().IgnoreError();
  }

  void PromoteAll() {
    const Mode mode = random_.OneIn(2) ? Mode::kAcceptLoss : Mode::kAuto;
    std::vector<Program*> all;
    for (Site& site : sites_)
      all.push_back(&deployment_.Promote(
          deployment_.applications().IsPrimary(site) ? deployment_.AnyStandby() : site, mode));
    for (Program* program : all) program->Wait().IgnoreError();
  }

  // Anywhere, or before one of the requests on which other runs depend.
  bool Stall(Program& program, const std::vector<std::string_view>& words) {
    const size_t i = random_.Uniform(words.size() + 1);
    return program.StallAt(i < words.size() ? Trap::Place{1, words[i]}
                                            : Trap::Place{random_.Between(1, 12)});
  }

  // A standby's follower and its promotion stall.  They go on once another run has promoted it,
  // perhaps while it hands over in its turn.
  void WakeStalledRuns() {
    Site& site = deployment_.AnyStandby();
    std::vector<Program*> stalled = deployment_.Named(site, "standby follow");
    for (Program* follower : stalled) Stall(*follower, {"PATCH", "ResourceGroup"});
    stalled.push_back(&deployment_.Promote(site, Mode::kSwitchover));
    Stall(*stalled.back(), {"/KvPrepareFlashback", "/KvFlashback", "barriers"});
    deployment_.Promote(site, Mode::kSwitchover).Wait().IgnoreError();
    Sleep(world_.UpTo(Seconds(10)));
    Program* next = nullptr;
    if (random_.OneIn(2)) {
      next = &deployment_.Promote(deployment_.AnyStandby(), Mode::kSwitchover);
      for (Program* writer : deployment_.Named(site, "backup follow"))
        Stall(*writer, {".offer put"});
    }
    for (Program* program : stalled) {
      // One that dies after its request cannot undo it.
      random_.OneIn(3) && program->StallAt({1}) ? program->Kill() : program->Resume();
    }
    Sleep(world_.UpTo(Seconds(3)));
    for (Program* writer : deployment_.Named(site, "backup follow")) writer->Resume();
    if (next != nullptr) next->Wait().IgnoreError();
  }

  // A new chain, which prunes the old one, and an increment take turns.
  void RaceBackups() {
    using Kind = client::BackupOptions::Kind;
    Site& site = deployment_.Primary();
    Program& full = deployment_.BackUp(site, Kind::kNewChain);
    Stall(full, {".latest"});
    Program& increment = deployment_.BackUp(site, Kind::kIncremental);
    Stall(increment, {"unfinished.json put", ".latest", "manifest.json put"});
    Stall(full, {"closed", "probe remove"});
    if (random_.OneIn(3)) full.StallAt({});  // To its end.
    for (Program* program : {&increment, &full}) {
      program->Resume();
      program->Wait().IgnoreError();
    }
    deployment_.CheckRetention();
  }

  // A backup stalls before its commit.  Another run takes its name over, or prunes it.
  void CommitLate() {
    using Kind = client::BackupOptions::Kind;
    Site& site = deployment_.Primary();
    const bool same_name = random_.OneIn(2);
    const std::string name = same_name ? fmt::format("job-{}", random_.Next()) : "";
    Program& late =
        deployment_.BackUp(site, random_.OneIn(2) ? Kind::kIncremental : Kind::kFull, name);
    Stall(late, {"manifest.json put", "manifest.json put", "details"});
    Program& other = deployment_.BackUp(site, Kind::kNewChain, name);
    random_.OneIn(2) ? other.StallAt({}) : other.StallAt({random_.Between(1, 12), " remove"});
    random_.OneIn(2) && late.StallAt({1}) ? late.Kill() : late.Resume();
    late.Wait().IgnoreError();
    deployment_.CheckRetention();
    other.Resume();
    other.Wait().IgnoreError();
    deployment_.CheckRetention();
  }

  // A run stalls while it removes a backup, and another one uses that backup's name again.
  void RemoveLate() {
    using Kind = client::BackupOptions::Kind;
    Site& site = deployment_.Primary();
    const std::string name = fmt::format("job-{}", random_.Next());
    Program& first = deployment_.BackUp(site, Kind::kFull, name);
    if (random_.OneIn(2) && first.StallAt({1, "details"})) first.Kill();
    first.Wait().IgnoreError();
    Program& late = deployment_.BackUp(site, Kind::kNewChain);
    // The file of a removal's notice has the backup's name.
    if (late.StallAt({1, name}) && !random_.OneIn(3))
      Stall(late, {"writer remove", "manifest.json remove"});
    if (random_.OneIn(2)) deployment_.BackUp(site, Kind::kNewChain).StallAt({});
    deployment_.BackUp(site, Kind::kFull, name).StallAt({});
    late.Resume();
    late.Wait().IgnoreError();
    deployment_.CheckRetention();
  }

  void CancelPromotion() {
    Site& site = deployment_.AnyStandby();
    Program& promotion = deployment_.Promote(site, Mode::kAuto);
    const bool has_begun =
        random_.OneIn(2) &&
        promotion.StallAt({1, random_.OneIn(2) ? "/Txn" : "/KvPrepareFlashback"});
    if (!has_begun) Stall(promotion, {".outcome put"});
    if (random_.OneIn(3)) promotion.Kill();
    Program& cancel = deployment_.CancelPromotion(site);
    Attend(cancel);
    const bool cancelled = has_begun && cancel.Wait().ok() && promotion.running();
    promotion.Resume();
    if (promotion.Wait().ok() && cancelled)
      world_.Violate("I56", "a promotion has succeeded after it was cancelled");
  }

  // PD forgets any part of one or two switchovers, whose runs may be stalled meanwhile.
  void ForcePd() {
    if (deployment_.forced() == nullptr)
      deployment_.set_forced(random_.OneIn(2) ? &deployment_.Primary() : &deployment_.AnyStandby());
    Site& site = *deployment_.forced();
    if (random_.OneIn(3)) site.LagPd();
    std::vector<Program*> runs;
    for (bool again = true; again;) {
      again = random_.OneIn(3);
      runs = deployment_.Named(deployment_.Primary(), "backup follow");
      runs.push_back(&deployment_.Promote(deployment_.AnyStandby(), Mode::kSwitchover));
      for (int stalls = 0; stalls < 2; ++stalls) {
        Stall(*runs[random_.Uniform(runs.size())], {"/KvPrepareFlashback", "/KvFlashback", "/Txn",
                                                    ".offer", ".outcome put", ".promoted"});
        if (!site.pd_lags() && (stalls > 0 || random_.OneIn(2))) site.LagPd();
      }
      if (!again && !random_.OneIn(3)) break;
      for (Program* run : runs) run->Resume();
      runs.back()->Wait().IgnoreError();
      Sleep(world_.UpTo(Seconds(6)));
    }
    for (Program* run : runs) {
      if (random_.OneIn(3)) run->Kill();
    }
    site.ForcePd();
    Sleep(world_.UpTo(Seconds(10)));
    if (!random_.OneIn(3)) FollowAdvice(&world_, &deployment_, site);
    Sleep(world_.UpTo(Seconds(5)));
    for (Program* run : runs) run->Resume();
    runs.back()->Wait().IgnoreError();
  }

  void Split(Site& site) {
    deployment_
        .Launch(site, "split",
                [this](Program& p) {
                  pdpb::SplitRegionsRequest request;
                  request.add_split_keys(
                      p.cluster()
                          ->StoredRange(client::kTxnPart,
                                        {Lanes::Prefix(random_.Uniform(Lanes::kCount)) +
                                             std::to_string(random_.Uniform(10)),
                                         ""})
                          .start);
                  return p.cluster()
                      ->CallPd<pdpb::SplitRegionsResponse>("SplitRegions", request)
                      .status();
                })
        .Wait()
        .IgnoreError();
  }

  void Sleep(Duration time) { world_.fibers.Sleep(time); }

  DrillWorld& world_;
  Deployment& deployment_;
  Random& random_ = world_.random;
  std::list<Site>& sites_ = deployment_.sites();
};

}  // namespace

void RunStorm(DrillWorld* world, Deployment* deployment) { DrillStorm(world, deployment).Run(); }

}  // namespace tikv::sim
