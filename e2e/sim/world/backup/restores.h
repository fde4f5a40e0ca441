// The end of a drill: what the bucket offers is restored into new clusters.
#pragma once

#include "e2e/sim/world/backup/applications.h"

namespace tikv::sim {

// For the world's threads, once nothing changes any more.
class Restores {
 public:
  // `folder` is the id of the first primary.
  Restores(DrillWorld* world, Applications* applications, uint64_t folder)
      : world_(*world), applications_(*applications), folder_(folder) {}

  // To a random time of those that are offered, under kills, pauses and second copies.
  void RestoreAnyTime();
  void RestoreLatest(const std::optional<Pairs>& expected);
  // Damages the newest chain, and prunes all but one.
  void PruneAfterDamage();

 private:
  Pairs RestoreTo(const client::Catalog& catalog, std::optional<uint64_t> ts);
  absl::Status RunRestore(Program& program, const client::RestoreSource& source);

  DrillWorld& world_;
  Applications& applications_;
  const uint64_t folder_;
  const std::unique_ptr<client::Repository> bucket_ = world_.OpenRepository(nullptr);
  std::list<Site> sites_;
};

}  // namespace tikv::sim
