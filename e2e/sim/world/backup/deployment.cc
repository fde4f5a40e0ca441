#include "e2e/sim/world/backup/deployment.h"

#include "backup/repository/prune.h"

namespace tikv::sim {

void Deployment::SetUp() {
  for (int number = 2; number <= (random_.OneIn(3) ? 3 : 2); ++number)
    sites_.emplace_back(&world_, number, random_.OneIn(2) ? 1 : world_.plan.options.stores);
  world_.fibers.Sleep(std::chrono::seconds(5));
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
      world_.fibers.Sleep(std::chrono::seconds(2) + world_.UpTo(std::chrono::seconds(10)));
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

Program& Deployment::Launch(Site& site, const std::string& name, Program::Main main) {
  std::erase_if(running_, [](const Program* program) { return !program->running(); });
  return *running_.emplace_back(&Program::Launch(&world_, &site, name, std::move(main)));
}

void Deployment::Supervise(std::function<void()> round) {
  world_.fibers.Post([this, round = std::move(round)] {
    for (; !stopped_; world_.fibers.Sleep(
             std::chrono::seconds(1) +
             world_.UpTo(std::chrono::seconds(storming_ && random_.OneIn(4) ? 20 : 2))))
      round();
  });
}

Program& Deployment::Replicate(Site& site) {
  return Launch(site, "backup follow", [this](Program& p) {
    return client::Replicate(p.cluster(), p.repository(), follow_, p.progress());
  });
}

Program& Deployment::Follow(Site& site) {
  return Launch(site, "standby follow", [this](Program& p) {
    const absl::Status status =
        client::FollowLog(p.cluster(), p.repository(), {.reload = HasExcuse()}, p.progress());
    if (Message(status).starts_with("the standby cannot go on") && !HasExcuse())
      world_.Violate("I58", std::string(Message(status)));
    return status;
  });
}

bool Deployment::HasExcuse() {
  return world_.report.counts["broken chains"] > 0 || forced_ != nullptr ||
         !std::ranges::all_of(applications_.succession().promotions, &client::Promotion::clean);
}

Program& Deployment::Promote(Site& site, client::PromotionMode mode) {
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
          world_.Violate("I56", fmt::format("generation {} has two successors", state.generation));
        return absl::OkStatus();
      });
}

Program& Deployment::CancelPromotion(Site& site, uint64_t* primary) {
  return Launch(site, "promote --cancel", [primary](Program& p) {
    const auto named = client::CancelPromotion(p.cluster(), p.repository(), {}, p.progress());
    if (primary != nullptr) *primary = named.value_or(0);
    return named.status();
  });
}

Program& Deployment::BackUp(Site& site, client::BackupOptions::Kind kind, const std::string& name) {
  return Launch(
      site, "backup create",
      [this, kind, name, prunes = !random_.OneIn(3)](Program& p) -> absl::Status {
        const std::vector<std::string> raw_keys = applications_.RawKeys();
        raw_keys_by_name_.try_emplace(name, raw_keys);
        ASSIGN_OR_RETURN(const client::Manifest backup,
                         client::CreateBackup(p.cluster(), p.repository(),
                                              {.kind = kind, .name = name}, p.progress()));
        backups_.push_back(backup);
        applications_.OnBackup(backup, p.has_resumed() ? raw_keys_by_name_.at(name) : raw_keys);
        return prunes ? client::PruneAfter(backup, p.repository(), client::Retention(),
                                           p.threads().clock().Wall(), p.progress())
                            .status()
                      : absl::OkStatus();
      });
}

void Deployment::CheckRetention() {
  const auto repository = world_.OpenRepository(nullptr);
  const client::Catalog catalog = repository->catalog().Load(first_.id).value();
  uint64_t last_full_ts = 0;
  for (const auto& [name, backup] : catalog.complete) {
    if (catalog.IsMarked(backup)) continue;
    // Other fibers run during a listing, so it is repeated before a backup is called incomplete.
    if (const absl::Status present = repository->CheckPresent(backup); !present.ok()) {
      const client::Catalog again = repository->catalog().Load(first_.id).value();
      if (again.Find(name) != nullptr && !again.IsMarked(backup))
        world_.Violate("I60", fmt::format("a backup on offer lacks files: {}", Message(present)));
    }
    if (!backup.incremental()) last_full_ts = std::max(last_full_ts, backup.ts);
  }
  for (const client::Manifest& backup : backups_) {
    if (backup.ts <= last_full_ts || backup.ts > catalog.succession.EndOf(backup.generation))
      continue;
    // It lacks a range that was deleted after the promotion's time, so no restore would choose it.
    if (!catalog.succession.Includes(backup)) continue;
    if (const absl::Status whole = catalog.Choose(backup.name, std::nullopt).status(); !whole.ok())
      world_.Violate("I60", fmt::format("pruning has taken a recent backup: {}", Message(whole)));
    else if (catalog.Find(backup.name)->ts != backup.ts)
      world_.Violate("I60", fmt::format("another run has overwritten backup {}", backup.name));
  }
}

absl::StatusOr<client::RestoreState> StateOf(Program& p) {
  ASSIGN_OR_RETURN(auto claim,
                   client::RestoreClaim::Read(p.cluster(), client::RestoreClaim::Scope::kWhole));
  return claim.state();
}

void Deployment::Demand(Site& site, const std::string& what, const Program::Main& check) {
  constexpr Duration kPatience =
      std::chrono::minutes(8);  // A range deletion that is cut off stops the log for five.
  const MonotonicTime deadline = world_.scheduler.Now() + kPatience;
  for (Duration pause = std::chrono::seconds(1);; world_.fibers.Sleep(pause += pause / 4)) {
    const absl::Status status = Program::Launch(&world_, &site, what, check).Wait();
    if (status.ok()) return;
    if (world_.scheduler.Now() > deadline)
      world_.Violate("I58", fmt::format("{} cannot {}: {}", site.name(), what, Message(status)));
  }
}

void Deployment::Serve(Site& site) {
  ++served_;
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

void Deployment::Reload(Site& site) {
  if (!reloading_.insert(site.id).second) return;
  Supervise([this, &site] {
    if (!applications_.IsPrimary(site)) Follow(site).Wait().IgnoreError();
  });
}

Site& Deployment::Primary() {
  return *std::ranges::find_if(sites_,
                               [this](const Site& site) { return applications_.IsPrimary(site); });
}

Site& Deployment::AnyStandby() {
  std::vector<Site*> all;
  for (Site& site : sites_) {
    if (!applications_.IsPrimary(site)) all.push_back(&site);
  }
  return *all[random_.Uniform(all.size())];
}

bool Deployment::HasBeenPrimary(const Site& site) {
  return applications_.succession().LastTenureOf(site.id, first_.id).has_value();
}

std::vector<Program*> Deployment::Named(const Site& site, const char* part) const {
  std::vector<Program*> found = running_;
  std::erase_if(found, [&](Program* p) {
    return &p->site() != &site || p->machine().name().find(part) == std::string::npos;
  });
  return found;
}

}  // namespace tikv::sim
