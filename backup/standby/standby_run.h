// StandbyRun: what following and promoting share.
#pragma once

#include "backup/standby/standby.h"
#include "backup/standby/standby_applier.h"

namespace tikv::client {

// For a standby that cannot apply the rest of the log.  The bucket may have commits that it lacks,
// but a reload finds a damaged backup only after it has deleted the data.
inline constexpr std::string_view kAdviceAtDeadEnd =
    "If the primary is alive, `standby follow --reload` deletes this cluster's data and loads it "
    "anew. If it is lost, keep this cluster and make a new standby from an empty one, which needs "
    "only the bucket; only if that fails, open this one as it is with `standby promote --detach`";

// OutOfRange means that the standby cannot follow any further.  Calls block.  Not thread-safe.
class StandbyRun {
 public:
  // All must outlive it.
  StandbyRun(ClusterLink* cluster, Repository* repository, RestoreClaim claim,
             const StandbyOptions* options, Progress* progress)
      : cluster_(*cluster),
        repository_(*repository),
        options_(*options),
        progress_(*progress),
        claim_(std::move(claim)) {}

  // FailedPrecondition if the cluster is too old to be a standby.
  static absl::StatusOr<RestoreClaim> ReadClaim(ClusterLink* cluster);
  // Whether to try again after this error.
  static bool MayPass(const absl::Status& status);

  RestoreClaim& claim() { return claim_; }
  RestoreState& state() { return claim_.state(); }
  StandbyState& standby() { return claim_.standby(); }
  StandbyApplier& applier() { return applier_; }
  // After a failure, only PD knows what was saved.
  absl::Status Refresh();

  // ---- these REQUIRE that the state follows() ----

  // Changes nothing, so that a wrong URL or key does not end the run that is following.
  absl::Status CheckReadable();
  // Acquires the claim.  `prepare` sees the latest state, and may change it.
  absl::Status TakeOver(absl::FunctionRef<absl::Status()> prepare);
  // Applies what one listing of the log has, and the increments that its gaps need.  Stays in its
  // generation if that is `last_generation`.
  absl::Status Advance(uint64_t last_generation = UINT64_MAX);
  // Applies the increments that go on from the position, until it has reached `ts`.  False if there
  // is none.
  absl::StatusOr<bool> ApplyIncrements(uint64_t ts);

 private:
  absl::Status AdoptSettings();
  absl::Status Rewind(uint64_t ts);
  absl::Status CrossGap();

  ClusterLink& cluster_;
  Repository& repository_;
  const StandbyOptions& options_;
  Progress& progress_;
  CatalogStore& catalog_ = repository_.catalog();
  RestoreClaim claim_;
  StandbyApplier applier_{&cluster_, &repository_, &claim_, options_.rate_limit, &progress_};
};

}  // namespace tikv::client
