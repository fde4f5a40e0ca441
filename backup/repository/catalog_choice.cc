#include "backup/repository/catalog_choice.h"

#include <algorithm>
#include <set>

#include "lib/base/bytes.h"
#include "lib/base/status.h"

namespace tikv::client {

absl::StatusOr<std::vector<Catalog>> LoadCatalogs(Repository* repository,
                                                  const std::string& cluster_id) {
  ASSIGN_OR_RETURN(const std::vector<uint64_t> ids, repository->catalog().Clusters());
  std::vector<Catalog> catalogs;
  for (const uint64_t id : ids) {
    if (!cluster_id.empty() && cluster_id != std::to_string(id)) {
      const auto succession = repository->catalog().ReadSuccession(id);
      if (absl::IsUnavailable(succession.status())) return succession.status();
      if (!succession.ok() || !succession->LastTenureOf(LeadingNumber(cluster_id), id)) continue;
    }
    ASSIGN_OR_RETURN(Catalog catalog, repository->catalog().Load(id));
    if (!catalog.complete.empty() || !catalog.unfinished.empty() || !catalog.damaged.empty() ||
        !catalog.abandoned.empty() || !catalog.being_removed.empty())
      catalogs.push_back(std::move(catalog));
  }
  return catalogs;
}

absl::StatusOr<Catalog> ChooseCatalog(Repository* repository, const CatalogChoice& choice) {
  ASSIGN_OR_RETURN(std::vector<Catalog> catalogs, LoadCatalogs(repository, choice.cluster_id));
  for (Catalog& catalog : catalogs) {
    if (catalog.abandoned.contains(choice.name)) catalog.complete.merge(catalog.abandoned);
  }
  std::erase_if(catalogs, [&name = choice.name](const Catalog& c) {
    return name.empty() ? c.complete.empty() && c.damaged.empty()
                        : !c.complete.contains(name) && !c.damaged.contains(name) &&
                              !c.unfinished.contains(name) && !c.being_removed.contains(name);
  });
  if (catalogs.empty())
    return NotFound("there is no {}complete backup at {}",
                    choice.name.empty() && choice.cluster_id.empty() ? "" : "such ",
                    repository->Url());
  // A successor has a folder of its own if 0.2.0 has promoted it, or if it has lost its PD since.
  std::set<uint64_t> ids;
  for (const Catalog& c : catalogs) ids.insert(c.cluster_id);
  const auto is_current = [&](const Catalog& c) {
    const uint64_t primary = c.succession.Primary(c.cluster_id);
    return primary == c.cluster_id || !ids.contains(primary);
  };
  if (choice.name.empty() && !choice.by_time && std::ranges::count_if(catalogs, is_current) == 1)
    return std::move(*std::ranges::find_if(catalogs, is_current));
  if (catalogs.size() == 1) return std::move(catalogs.front());
  std::string choices;
  for (const Catalog& c : catalogs)
    choices += fmt::format("\n  {}, last backed up {}", c.cluster_id,
                           c.complete.empty() ? "never" : TimeText(c.ByTime().back()->ts));
  return FailedPrecondition("{} has backups of several clusters; choose one by its cluster id:{}",
                            repository->Url(), choices);
}

}  // namespace tikv::client
