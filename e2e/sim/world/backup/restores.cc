#include "e2e/sim/world/backup/restores.h"

#include "backup/repository/prune.h"
#include "backup/restore/restore.h"
#include "lib/base/check.h"

namespace tikv::sim {

void Restores::RestoreAnyTime() {
  const client::Catalog catalog = bucket_->catalog().Load(folder_).value();
  const std::vector<client::Window> windows = catalog.Windows();
  if (windows.empty()) return world_.Violate("I60", "nothing can be restored");
  const client::Window window = windows[world_.random.Uniform(windows.size())];
  RestoreTo(catalog, world_.random.Between(window.from_ts, window.to_ts));
}

void Restores::RestoreLatest(const std::optional<Pairs>& expected) {
  const Pairs restored = RestoreTo(bucket_->catalog().Load(folder_).value(), std::nullopt);
  if (expected && restored != *expected)
    world_.Violate("I60", "the latest restore differs from the primary");
}

absl::Status Restores::RunRestore(Program& program, const client::RestoreSource& source) {
  ASSIGN_OR_RETURN(auto claim, client::RestoreClaim::Read(program.cluster(),
                                                          client::RestoreClaim::Scope::kWhole));
  if (claim.state().finished()) return absl::OkStatus();
  return client::Restore(program.cluster(), program.repository(), &claim, {.source = source},
                         program.progress())
      .status();
}

Pairs Restores::RestoreTo(const client::Catalog& catalog, std::optional<uint64_t> ts) {
  using std::chrono::milliseconds, std::chrono::seconds;
  const absl::StatusOr<client::RestoreSource> source = catalog.ChooseSource("", ts, "");
  if (!source.ok()) {
    world_.Violate("I60", fmt::format("a time that is offered cannot be chosen: {}",
                                      Message(source.status())));
    return {};
  }
  const uint64_t time = source->TxnTime(), generation = catalog.succession.generation();
  world_.Note(
      fmt::format("restoring to {} with backup {}", time, source->point.chain.back()->name));
  Site& site = sites_.emplace_back(&world_, 7 + static_cast<int>(sites_.size()), 1);
  world_.fibers.Sleep(seconds(5));
  const auto launch = [&]() -> Program& {
    return Program::Launch(&world_, &site, "restore",
                           [&](Program& p) { return RunRestore(p, *source); });
  };
  const auto read = [&](Pairs* pairs) {
    return Program::Launch(&world_, &site, "read",
                           [&](Program& p) -> absl::Status {
                             ASSIGN_OR_RETURN(const uint64_t now, p.cluster()->Timestamp());
                             ASSIGN_OR_RETURN(*pairs, Applications::Scan(p, now));
                             return absl::OkStatus();
                           })
        .Wait();
  };

  std::vector<Program*> stalled;
  Pairs early, restored, late;
  while (!world_.random.OneIn(2)) {
    Program& program = *stalled.emplace_back(&launch());
    if (world_.random.OneIn(2)) {
      program.StallAt({world_.random.Between(1, 12)});
    } else {
      world_.fibers.Sleep(world_.UpTo(milliseconds(1500)));
    }
    world_.random.OneIn(2) ? program.Kill() : program.machine().Pause();
    if (early.empty()) read(&early).IgnoreError();
  }
  absl::Status status = launch().Wait();
  status.Update(read(&restored));
  if (!early.empty() && early != restored)
    world_.Violate("I60", "a client has seen an unfinished restore");
  Program::Launch(&world_, &site, "audit",
                  [&](Program& p) {
                    applications_
                        .Read(p, protocol::EarlierBy(time, world_.random.Uniform(60'000)),
                              generation, generation)
                        .IgnoreError();
                    return absl::OkStatus();
                  })
      .Wait()
      .IgnoreError();
  applications_.Expect(site.name(), restored, time, generation, generation);

  for (Program* program : stalled) {
    // One that dies after its request cannot undo it.
    world_.random.OneIn(3) && program->StallAt({1}) ? program->Kill() : program->Resume();
    program->Wait().IgnoreError();
  }
  status.Update(read(&late));
  if (!status.ok())
    world_.Violate("I60", fmt::format("the restore to {} has failed: {}", time, Message(status)));
  if (late != restored) world_.Violate("I60", "a stalled restore has changed the data");
  site.CutPower();
  applications_.Judge();
  ++world_.report.counts["restores"];
  return restored;
}

void Restores::PruneAfterDamage() {
  client::Catalog catalog = bucket_->catalog().Load(folder_).value();
  const absl::StatusOr<client::Chain> chain = catalog.ChainOf(*catalog.ByTime().back());
  if (!chain.ok()) return world_.Violate("I60", std::string(Message(chain.status())));
  const client::Manifest base = *chain->front();
  const auto is_usable = [&](const auto& named) {
    return !named.second.incremental() && bucket_->CheckPresent(named.second).ok();
  };
  CHECK_OK(bucket_->objects().RemoveFolder(base.Folder() + "/txn"));
  if (std::ranges::none_of(catalog.complete, is_usable)) return;
  client::Progress progress(&world_.fibers.clock(), [](std::string_view) {});
  CHECK_OK(
      client::Prune(bucket_.get(), &catalog, {}, world_.fibers.clock().Wall(), false, &progress)
          .status());
  if (std::ranges::none_of(catalog.complete, is_usable))
    world_.Violate("I60", "pruning has removed the last intact backup");
}

}  // namespace tikv::sim
