#include "backup/repository/deletion.h"

#include <set>

#include "lib/base/status.h"

namespace tikv::client {
namespace {

// Without a timestamp if it is damaged or missing.
Manifest Named(const Catalog& catalog, const std::string& name) {
  for (const auto* kind : {&catalog.complete, &catalog.abandoned, &catalog.unfinished}) {
    if (kind->contains(name)) return kind->at(name);
  }
  return {.cluster_id = catalog.cluster_id, .name = name};
}

absl::Status MadeMeanwhile(const std::string& name) {
  return Aborted("nothing is deleted, because another run has made backup {} meanwhile", name);
}

// An increment commits first, and then looks for its parent's notice.  So either it gives way, or
// a listing after the notices has it.
absl::Status CheckNothingNew(Repository* repository, const std::vector<Manifest>& doomed) {
  ASSIGN_OR_RETURN(const Catalog now, repository->catalog().Load(doomed.back().cluster_id));
  std::set<std::string> names;
  for (const Manifest& backup : doomed) {
    const uint64_t ts = Named(now, backup.name).ts;
    if (ts != 0 && ts != backup.ts) return MadeMeanwhile(backup.name);
    names.insert(backup.name);
  }
  for (const Manifest* increment : now.Descendants(doomed.back().name)) {
    if (!names.contains(increment->name)) return MadeMeanwhile(increment->name);
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<std::vector<std::string>> DeleteBackup(Repository* repository,
                                                      const Catalog& catalog,
                                                      const Deletion& deletion,
                                                      Progress* progress) {
  std::vector<Manifest> doomed;
  for (const Manifest* increment : catalog.Descendants(deletion.name)) doomed.push_back(*increment);
  if (!doomed.empty() && !deletion.with_increments)
    return FailedPrecondition("{} increments need backup {}; --with-increments deletes them too",
                              doomed.size(), deletion.name);
  doomed.push_back(Named(catalog, deletion.name));
  std::vector<std::string> names;
  for (const Manifest& backup : doomed) names.push_back(backup.name);
  if (deletion.dry_run) return names;

  RETURN_IF_ERROR(
      repository->RemoveAll(doomed, [&] { return CheckNothingNew(repository, doomed); }));
  RemovalNotices notices = repository->catalog().Removals(catalog.cluster_id);
  for (const std::string& name : names) {
    if (!catalog.being_removed.contains(name)) continue;
    if (deletion.forget_removal) {
      RETURN_IF_ERROR(notices.WithdrawAllOf(name));
    } else if (const absl::Status s = notices.CheckNone(name); absl::IsAlreadyExists(s)) {
      progress->Warn(fmt::format("the name is not free yet: {}", Message(s)));
    }
  }
  return names;
}

}  // namespace tikv::client
