#include "backup/repository/catalog_store.h"

#include <absl/strings/numbers.h>

#include "backup/repository/write_once.h"
#include "lib/base/bytes.h"
#include "lib/base/mutex.h"
#include "lib/base/status.h"

namespace tikv::client {

NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(CatalogSummary, retention, valid_until_ms, oldest_ts,
                                   window_start_ts, base_ts)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(StandbyPin, ts, loading, written_ms)

namespace {

constexpr size_t kReaders = 16;

// No backup's name begins with a dot.
std::string LatestPath(uint64_t cluster_id, const std::string& kind) {
  return fmt::format("{}/.latest-{}.json", cluster_id, kind);
}
std::string SummaryPath(uint64_t cluster_id) { return fmt::format("{}/.summary.json", cluster_id); }
std::string PromotionPath(uint64_t cluster_id, uint64_t generation) {
  return fmt::format("{}/.promoted{}.json", cluster_id,
                     generation == 0 ? "" : fmt::format("-{}", generation));
}
std::string PinsPath(uint64_t cluster_id) { return fmt::format("{}/.standbys", cluster_id); }
std::string MarksPath(uint64_t cluster_id) { return fmt::format("{}/.damaged", cluster_id); }
std::string MarkPath(const Manifest& backup) {
  return fmt::format("{}/{}-{}", MarksPath(backup.cluster_id), backup.ts, backup.name);
}
// The name may be used again.
std::string ClosedPath(const Manifest& backup) {
  return fmt::format("{}/closed-{}", backup.Folder(), backup.ts);
}

LogIndex IndexOf(const std::vector<PieceId>& pieces, const Succession& succession) {
  std::vector<PieceId> valid;
  for (const PieceId& piece : pieces) {
    if (const std::optional<PieceId> part = succession.Cut(piece)) valid.push_back(*part);
  }
  return LogIndex(std::move(valid));
}

}  // namespace

absl::StatusOr<std::vector<uint64_t>> CatalogStore::Clusters() {
  ASSIGN_OR_RETURN(const auto entries, store_.List(""));
  std::vector<uint64_t> ids;
  for (const objstore::Entry& entry : entries) {
    if (uint64_t id = 0; entry.is_folder && absl::SimpleAtoi(entry.name, &id)) ids.push_back(id);
  }
  std::ranges::sort(ids);
  return ids;
}

absl::StatusOr<Catalog> CatalogStore::Load(uint64_t cluster_id) {
  Catalog catalog{.cluster_id = cluster_id};
  // First, so that the backup at which the log begins is there too.
  ASSIGN_OR_RETURN(const std::vector<PieceId> pieces, ListLog(cluster_id, 0));
  ASSIGN_OR_RETURN(const auto entries, store_.List(std::to_string(cluster_id)));
  std::set<std::string> names;
  for (const objstore::Entry& entry : entries) {
    if (entry.is_folder && !entry.name.starts_with('.')) names.insert(entry.name);
  }
  for (const char* kind : {kTxnPart, kRawPart}) {
    ASSIGN_OR_RETURN(const std::vector<BackupId> ids, Announced(cluster_id, kind));
    catalog.announced.insert(catalog.announced.end(), ids.begin(), ids.end());
  }
  for (const BackupId& id : catalog.announced) names.insert(id.name);  // The listing may be stale.
  ASSIGN_OR_RETURN(catalog.marked, Marked(cluster_id));
  const std::vector<std::string> list(names.begin(), names.end());
  Mutex mutex;
  RETURN_IF_ERROR(threads_.ParallelFor(list.size(), kReaders, [&](size_t i) -> absl::Status {
    ASSIGN_OR_RETURN(Catalog one, Load(cluster_id, list[i]));
    const MutexLock lock(&mutex);
    catalog.complete.merge(one.complete);
    catalog.unfinished.merge(one.unfinished);
    catalog.damaged.merge(one.damaged);
    return absl::OkStatus();
  }));
  RETURN_IF_ERROR(MarkLateManifests(&catalog));
  // After the manifests: a removal that begins later sees them too.
  ASSIGN_OR_RETURN(catalog.being_removed, Removals(cluster_id).List());
  ASSIGN_OR_RETURN(catalog.pins, Pins(cluster_id));
  // Last, so that it knows the generations of all files.
  ASSIGN_OR_RETURN(catalog.succession, ReadSuccession(cluster_id));
  catalog.log = IndexOf(pieces, catalog.succession);
  for (const Manifest* backup : catalog.ByTime()) {
    if (!catalog.succession.Includes(*backup))
      catalog.abandoned.insert(catalog.complete.extract(backup->name));
  }
  return catalog;
}

// An increment has checked its parent's files, so this looks only at the ends of chains.
absl::Status CatalogStore::MarkLateManifests(Catalog* catalog) {
  std::set<std::pair<std::string, uint64_t>> parents;
  std::vector<const Manifest*> ends = catalog->ByTime();
  for (const Manifest* backup : ends) parents.emplace(backup->parent, backup->parent_ts);
  std::erase_if(ends, [&](const Manifest* b) { return parents.contains({b->name, b->ts}); });
  Mutex mutex;
  return threads_.ParallelFor(ends.size(), kReaders, [&](size_t i) -> absl::Status {
    for (const Manifest* link = ends[i]; link != nullptr; link = catalog->ParentOf(*link)) {
      ASSIGN_OR_RETURN(const bool was_removed, LacksDetails(*link));
      if (!was_removed) break;
      const MutexLock lock(&mutex);
      catalog->marked.push_back(link->Id());
    }
    return absl::OkStatus();
  });
}

absl::StatusOr<bool> CatalogStore::LacksDetails(const Manifest& backup) {
  if (backup.details_sha256.empty()) return false;  // Format 1 has none.
  const std::string file = kDetailsPrefix + backup.details_sha256;
  const auto entries = store_.List(backup.Folder());
  if (entries.ok() && std::ranges::count(*entries, file, &objstore::Entry::name) > 0) return false;
  // The listing may be stale.
  absl::Status read = store_.Get(backup.Folder() + "/" + file, kMaxManifestBytes).status();
  if (absl::IsUnavailable(read)) return read;
  return absl::IsNotFound(read);
}

// The backup may begin and be committed meanwhile, so the manifest is looked for before and after
// the other file.
absl::StatusOr<Catalog> CatalogStore::Load(uint64_t cluster_id, const std::string& name) {
  Catalog catalog{.cluster_id = cluster_id};
  const std::string folder = fmt::format("{}/{}", cluster_id, name);
  for (const bool complete : {true, false, true}) {
    const auto text =
        store_.Get(folder + (complete ? kManifestFile : kUnfinishedFile), kMaxManifestBytes);
    if (absl::IsNotFound(text.status())) continue;
    // One that is archived, say, must not keep the others from being used.
    if (!absl::IsFailedPrecondition(text.status()) && !absl::IsPermissionDenied(text.status()))
      RETURN_IF_ERROR(text.status());
    absl::StatusOr<Manifest> backup = text.ok() ? Manifest::Decode(*text) : text.status();
    if (backup.ok() && backup->Folder() != folder)
      backup = DataLoss("it was moved here from {}", backup->Folder());
    if (backup.ok()) {
      (complete ? catalog.complete : catalog.unfinished)[name] = *std::move(backup);
    } else {
      catalog.damaged[name] = backup.status();
    }
    return catalog;
  }
  // Without a backupmeta, it is only what a store wrote after the backup was removed.
  for (const char* part : {kTxnPart, kRawPart}) {
    ASSIGN_OR_RETURN(const auto entries, store_.List(folder + "/" + part));
    if (std::ranges::count(entries, kMetaFile, &objstore::Entry::name) > 0)
      catalog.damaged[name] = DataLoss("its manifest is missing");
  }
  return catalog;
}

absl::StatusOr<Manifest> CatalogStore::Read(uint64_t cluster_id, const BackupId& id) {
  ASSIGN_OR_RETURN(const Catalog one, Load(cluster_id, id.name));
  if (const Manifest* found = one.Find(id.name); found != nullptr && found->ts == id.ts)
    return *found;
  return DataLoss("backup {} is missing or damaged", id.name);
}

absl::StatusOr<Manifest> CatalogStore::ReadLink(uint64_t cluster_id, const BackupId& id) {
  ASSIGN_OR_RETURN(Manifest link, Read(cluster_id, id));
  // Any other is abandoned only together with its increments.
  if (link.last_deletion_ts <= link.ts) return link;
  ASSIGN_OR_RETURN(const Succession succession, ReadSuccession(cluster_id));
  if (succession.Includes(link)) return link;
  return DataLoss("backup {} ran during a range deletion, and a failover has abandoned it",
                  id.name);
}

absl::StatusOr<std::vector<BackupId>> CatalogStore::Announced(uint64_t cluster_id,
                                                              const std::string& kind) {
  const auto text = store_.Get(LatestPath(cluster_id, kind), kMaxManifestBytes);
  if (!absl::IsNotFound(text.status()) && !absl::IsFailedPrecondition(text.status()))
    RETURN_IF_ERROR(text.status());
  std::vector<BackupId> ids;
  if (text.ok()) DecodeJson(*text, &ids);
  std::erase_if(ids, [](const BackupId& id) { return !CheckBackupName(id.name).ok(); });
  return ids;
}

absl::StatusOr<std::map<std::string, Manifest>> CatalogStore::Latest(uint64_t cluster_id) {
  std::map<std::string, Manifest> latest;
  ASSIGN_OR_RETURN(const Succession succession, ReadSuccession(cluster_id));
  bool has_announced_txn = false;
  for (const std::string kind : {kTxnPart, kRawPart}) {
    ASSIGN_OR_RETURN(const std::vector<BackupId> ids, Announced(cluster_id, kind));
    has_announced_txn |= kind == kTxnPart && !ids.empty();
    for (const BackupId& id : ids) {
      absl::StatusOr<Manifest> backup = Read(cluster_id, id);
      if (backup.ok() ? !succession.Includes(*backup) : absl::IsDataLoss(backup.status())) continue;
      ASSIGN_OR_RETURN(latest[kind], std::move(backup));
      break;
    }
  }
  if (has_announced_txn ? latest.contains(kTxnPart) : !latest.empty()) return latest;
  ASSIGN_OR_RETURN(const Catalog catalog, Load(cluster_id));
  for (const Manifest* backup : catalog.ByTime()) latest[backup->Kind()] = *backup;
  return latest;
}

absl::Status CatalogStore::Announce(const Manifest& backup, const BackupId& previous) {
  return store_.Put(LatestPath(backup.cluster_id, backup.Kind()),
                    JsonText(std::vector{backup.Id(), previous}));
}

absl::StatusOr<std::vector<BackupId>> CatalogStore::Marked(uint64_t cluster_id) {
  ASSIGN_OR_RETURN(const auto entries, store_.List(MarksPath(cluster_id)));
  std::vector<BackupId> ids;
  for (const objstore::Entry& entry : entries) {
    const size_t dash = entry.name.find('-');
    if (uint64_t ts = 0; absl::SimpleAtoi(entry.name.substr(0, dash), &ts))
      ids.push_back({entry.name.substr(dash + 1), ts});
  }
  return ids;
}

absl::Status CatalogStore::Mark(const Manifest& backup, const absl::Status& why) {
  DropSummary(backup.cluster_id);
  return store_.Put(MarkPath(backup), fmt::format("{}\n", Message(why)));
}

absl::Status CatalogStore::Unmark(const Manifest& backup) {
  DropSummary(backup.cluster_id);
  return store_.Remove(MarkPath(backup));
}

absl::Status CatalogStore::CheckChainStands(const Manifest& last) {
  if (last.ts == 0) return DataLoss("there is no backup");
  const BackupId base = last.BaseId();
  const auto may_be_link = [&](const BackupId& id) {
    return id == base || (id.ts > base.ts && id.ts <= last.ts);
  };
  // Notices come first, since a deletion marks the increments that it orphans while they are up.
  ASSIGN_OR_RETURN(const auto notices, Removals(last.cluster_id).List());
  for (const auto& [name, removal] : notices) {
    ASSIGN_OR_RETURN(const Catalog one, Load(last.cluster_id, name));
    const Manifest* backup = one.Find(name);
    if (backup != nullptr && may_be_link(backup->Id()) && backup->BaseId() == base)
      return DataLoss("another run is removing backup {}", name);
  }
  ASSIGN_OR_RETURN(const std::vector<BackupId> marked, Marked(last.cluster_id));
  for (const BackupId& id : marked) {
    if (!may_be_link(id)) continue;
    const absl::StatusOr<Manifest> backup = Read(last.cluster_id, id);
    if (!backup.ok() && !absl::IsDataLoss(backup.status())) return backup.status();
    if (!backup.ok() || backup->BaseId() == base) return DataLoss("backup {} is damaged", id.name);
  }
  // Release 0.1.0 has not named the full backup.
  return last.incremental() && !base.name.empty() ? ReadLink(last.cluster_id, base).status()
                                                  : absl::OkStatus();
}

absl::Status CatalogStore::Close(const Manifest& backup) {
  return store_.Put(ClosedPath(backup), "");
}

absl::StatusOr<bool> CatalogStore::IsClosed(const Manifest& backup) {
  const absl::Status found = store_.Get(ClosedPath(backup), kMaxManifestBytes).status();
  if (absl::IsNotFound(found)) return false;
  RETURN_IF_ERROR(found);
  return true;
}

absl::StatusOr<std::vector<PieceId>> CatalogStore::ListPieces(uint64_t cluster_id, uint64_t ts) {
  const std::string folder = fmt::format("{}/{}", cluster_id, kLogFolder);
  ASSIGN_OR_RETURN(const auto hours, store_.List(folder));
  std::vector<PieceId> pieces;
  for (const objstore::Entry& entry : hours) {
    uint64_t hour = 0;
    if (!absl::SimpleAtoi(entry.name, &hour) || hour < PieceId::HourOf(ts)) continue;
    ASSIGN_OR_RETURN(const auto files, store_.List(folder + "/" + entry.name));
    for (const objstore::Entry& file : files) {
      const std::optional<PieceId> id = PieceId::Parse(file.name);
      if (id && PieceId::HourOf(id->to_ts) == hour) pieces.push_back(*id);
    }
  }
  return pieces;
}

absl::StatusOr<std::vector<PieceId>> CatalogStore::ListLog(uint64_t cluster_id, uint64_t ts) {
  ASSIGN_OR_RETURN(std::vector<PieceId> pieces, ListPieces(cluster_id, ts));
  // A listing can miss both the inputs and the result of a merge.  The next one has the result.
  if (LogIndex(pieces).Windows().size() > 1) {
    ASSIGN_OR_RETURN(const std::vector<PieceId> more, ListPieces(cluster_id, ts));
    pieces.insert(pieces.end(), more.begin(), more.end());
  }
  return pieces;
}

absl::StatusOr<LogIndex> CatalogStore::LoadLog(uint64_t cluster_id, uint64_t ts,
                                               uint64_t generation) {
  ASSIGN_OR_RETURN(const std::vector<PieceId> pieces, ListLog(cluster_id, ts));
  if (pieces.empty()) return LogIndex();
  ASSIGN_OR_RETURN(Succession succession, ReadSuccession(cluster_id));
  succession.promotions.resize(std::min<uint64_t>(succession.promotions.size(), generation));
  return IndexOf(pieces, succession);
}

absl::StatusOr<Succession> CatalogStore::ReadSuccession(uint64_t cluster_id) {
  Succession succession;
  {
    const MutexLock lock(&mutex_);
    succession = known_[cluster_id];
  }
  for (;;) {
    ASSIGN_OR_RETURN(
        const auto next,
        ReadRecord<Promotion>(&store_, PromotionPath(cluster_id, succession.promotions.size())));
    if (!next) return succession;
    succession.promotions.push_back(*next);
    if (!next->continues()) return succession;  // Release 0.2.0 may yet rewrite it.
    const MutexLock lock(&mutex_);
    known_[cluster_id] = succession;
  }
}

absl::StatusOr<Promotion> CatalogStore::Promote(uint64_t cluster_id, uint64_t generation,
                                                const Promotion& promotion) {
  const std::string path = PromotionPath(cluster_id, generation);
  return DecodeRecord<Promotion>(path, PutOnce(&store_, &threads_, path, JsonText(promotion)));
}

absl::Status CatalogStore::CheckNotPromoted(uint64_t cluster_id, uint64_t generation) {
  ASSIGN_OR_RETURN(const auto promotion,
                   ReadRecord<Promotion>(&store_, PromotionPath(cluster_id, generation)));
  if (!promotion) return absl::OkStatus();
  return Aborted(
      "this cluster's backups here end at {}, when its standby, cluster {}, was promoted: {}",
      TimeText(promotion->ts), promotion->successor,
      promotion->clean() ? "make backups on the primary"
                         : "keep clients away, and use another URL to save its later commits");
}

absl::StatusOr<std::vector<StandbyPin>> CatalogStore::Pins(uint64_t cluster_id) {
  ASSIGN_OR_RETURN(const auto entries, store_.List(PinsPath(cluster_id)));
  std::vector<StandbyPin> pins;
  for (const objstore::Entry& entry : entries) {
    const auto pin = ReadRecord<StandbyPin>(&store_, PinsPath(cluster_id) + "/" + entry.name);
    if (absl::IsUnavailable(pin.status())) return pin.status();
    if (const auto found = pin.value_or(std::nullopt))
      pins.emplace_back(*found).standby_id = LeadingNumber(entry.name);
  }
  return pins;
}

absl::Status CatalogStore::Pin(uint64_t cluster_id, uint64_t standby_id, uint64_t ts,
                               bool loading) {
  return store_.Put(fmt::format("{}/{}", PinsPath(cluster_id), standby_id),
                    JsonText(StandbyPin{ts, loading, threads_.clock().Wall().millis()}));
}

absl::Status CatalogStore::Unpin(uint64_t cluster_id, uint64_t standby_id) {
  return store_.Remove(fmt::format("{}/{}", PinsPath(cluster_id), standby_id));
}

CatalogSummary CatalogStore::ReadSummary(uint64_t cluster_id) {
  CatalogSummary summary;
  DecodeJson(store_.Get(SummaryPath(cluster_id), kMaxManifestBytes).value_or(""), &summary);
  return summary;
}

void CatalogStore::WriteSummary(uint64_t cluster_id, const CatalogSummary& summary) {
  store_.Put(SummaryPath(cluster_id), JsonText(summary)).IgnoreError();
}

void CatalogStore::DropSummary(uint64_t cluster_id) {
  store_.Remove(SummaryPath(cluster_id)).IgnoreError();
}

}  // namespace tikv::client
