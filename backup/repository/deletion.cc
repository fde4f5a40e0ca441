#include "backup/repository/deletion.h"

#include <algorithm>
#include <set>

#include "backup/repository/handshake.h"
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

// From the primary's offer until the successor drops its pin, which it does when it has loaded the
// raw keys and etcd keys of the offer's backup.
absl::Status CheckNoSwitchoverNeeds(Repository* repository, const Catalog& catalog,
                                    const std::vector<Manifest>& doomed) {
  const std::vector<Promotion>& promotions = catalog.succession.promotions;
  const auto offer = Handshake(repository, catalog.cluster_id, promotions.size()).StandingOffer();
  if (!absl::IsDataLoss(offer.status())) RETURN_IF_ERROR(offer.status());
  std::optional<Promotion> last = offer.value_or(std::nullopt);
  if (!last && !promotions.empty() && !catalog.log.HasGeneration(promotions.size()))
    last = promotions.back();
  if (!last || std::ranges::count(doomed, last->backup, &Manifest::Id) == 0 ||
      std::ranges::count(catalog.pins, last->successor, &StandbyPin::standby_id) == 0)
    return absl::OkStatus();
  return FailedPrecondition(
      "an unfinished switchover needs backup {0}: run `standby switchover` again on cluster {1}. "
      "If that cluster is gone, add `--forget-standby {1}` to your `backup prune` first",
      last->backup.name, last->successor);
}

// An increment shows itself first, and then looks for notices.  So either it gives way, or a
// listing after the notices has it.
absl::Status PrepareRemoval(CatalogStore* store, const std::vector<Manifest>& doomed) {
  ASSIGN_OR_RETURN(const Catalog now, store->Load(doomed.back().cluster_id));
  std::set<std::string> names;
  for (const Manifest& backup : doomed) {
    const uint64_t ts = Named(now, backup.name).ts;
    if (ts != 0 && ts != backup.ts) return MadeMeanwhile(backup.name);
    names.insert(backup.name);
  }
  for (const Manifest* increment : now.Descendants(doomed.back().name)) {
    if (!names.contains(increment->name)) return MadeMeanwhile(increment->name);
  }
  // One that is under way may commit, and die before it can take that back.
  for (const auto& [name, backup] : now.unfinished) {
    if (!names.contains(backup.parent)) continue;
    const absl::Status marked = store->Mark(backup, DataLoss("its parent was deleted"));
    if (!absl::IsResourceExhausted(marked)) RETURN_IF_ERROR(marked);
  }
  return absl::OkStatus();
}

// Only those in `catalog`: the user knows nothing of later ones.
absl::Status ForgetRemovals(RemovalNotices* notices, const Catalog& catalog,
                            const std::vector<std::string>& names) {
  std::set<std::string> removals;
  for (const auto& [name, removal] : catalog.being_removed) {
    if (std::ranges::count(names, name) > 0) removals.insert(removal);
  }
  for (const auto& [name, removal] : catalog.being_removed) {
    if (removals.contains(removal)) RETURN_IF_ERROR(notices->Withdraw(name, removal));
  }
  return absl::OkStatus();
}

struct Tree {
  std::vector<std::string> files;    // A folder's own come before those further down.
  std::vector<std::string> folders;  // Each before its parent.
};

absl::Status ListTree(objstore::ObjectStore* store, const std::string& folder, Tree* tree) {
  ASSIGN_OR_RETURN(const auto entries, store->List(folder));
  for (const objstore::Entry& entry : entries) {
    if (!entry.is_folder) tree->files.push_back(folder + "/" + entry.name);
  }
  for (const objstore::Entry& entry : entries) {
    if (entry.is_folder) RETURN_IF_ERROR(ListTree(store, folder + "/" + entry.name, tree));
  }
  tree->folders.push_back(folder);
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
  RETURN_IF_ERROR(CheckNoSwitchoverNeeds(repository, catalog, doomed));
  if (deletion.dry_run) return names;

  CatalogStore& store = repository->catalog();
  RETURN_IF_ERROR(repository->RemoveAll(doomed, [&] { return PrepareRemoval(&store, doomed); }));
  RemovalNotices notices = store.Removals(catalog.cluster_id);
  if (deletion.forget_removal) RETURN_IF_ERROR(ForgetRemovals(&notices, catalog, names));
  for (const std::string& name : names) {
    if (!catalog.being_removed.contains(name)) continue;
    if (const absl::Status s = notices.CheckNone(name); absl::IsAlreadyExists(s))
      progress->Warn(fmt::format("the name is not free yet: {}", Message(s)));
  }
  return names;
}

// The files are listed before the backups, so none that a later backup needs is among them.
absl::StatusOr<bool> DeleteUnusedLog(Repository* repository, uint64_t cluster_id) {
  objstore::ObjectStore& objects = repository->objects();
  Tree log;
  RETURN_IF_ERROR(ListTree(&objects, fmt::format("{}/{}", cluster_id, kLogFolder), &log));
  ASSIGN_OR_RETURN(const Catalog left, repository->catalog().Load(cluster_id));
  if (!left.complete.empty() || !left.damaged.empty() || !left.unfinished.empty()) return false;
  for (const std::string& file : log.files) RETURN_IF_ERROR(objects.Remove(file));
  for (const std::string& folder : log.folders) objects.Remove(folder).IgnoreError();  // If empty.
  return !log.files.empty();
}

}  // namespace tikv::client
