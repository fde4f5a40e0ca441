#include "backup/repository/catalog.h"

#include <algorithm>
#include <set>

#include "client/txn/context.h"
#include "lib/base/status.h"

namespace tikv::client {
namespace {

uint64_t FirstRestorable(const Manifest& backup) {
  return backup.incremental() && backup.exact ? backup.parent_ts : backup.ts;
}

// The time that is shown for the end of a window must be accepted.
uint64_t EndOfMillisecond(uint64_t ts) { return ts | ((uint64_t{1} << kLogicalBits) - 1); }

}  // namespace

const Manifest* Catalog::Find(const std::string& name) const {
  const auto found = complete.find(name);
  return found == complete.end() ? nullptr : &found->second;
}

std::vector<const Manifest*> Catalog::ByTime() const {
  std::vector<const Manifest*> all;
  all.reserve(complete.size());
  for (const auto& [name, backup] : complete) all.push_back(&backup);
  std::ranges::sort(all, {}, [](const Manifest* backup) {
    return std::pair(backup->ts, !backup->incremental());
  });
  return all;
}

// A name may have been used again after its backup was removed.
const Manifest* Catalog::ParentOf(const Manifest& backup) const {
  const Manifest* parent = Find(backup.parent);
  return parent != nullptr && parent->ts == backup.parent_ts && parent->ts < backup.ts ? parent
                                                                                       : nullptr;
}

absl::StatusOr<Chain> Catalog::ChainOf(const Manifest& last) const {
  Chain chain = {&last};
  while (chain.back()->incremental()) {
    const Manifest* parent = ParentOf(*chain.back());
    if (parent == nullptr) {
      const auto why = damaged.find(chain.back()->parent);
      return DataLoss("backup {} needs backup {}: {}", last.name, chain.back()->parent,
                      why == damaged.end() ? "it is missing" : Message(why->second));
    }
    chain.push_back(parent);
  }
  std::ranges::reverse(chain);
  return chain;
}

std::map<std::string, const Manifest*> Catalog::Bases(bool with_marked) const {
  std::map<std::string, const Manifest*> bases;
  for (const Manifest* backup : ByTime()) {
    if (!with_marked && IsMarked(*backup)) continue;
    if (!backup->incremental()) {
      bases[backup->name] = backup;
    } else if (ParentOf(*backup) != nullptr && bases.contains(backup->parent)) {
      bases[backup->name] = bases.at(backup->parent);
    }
  }
  return bases;
}

bool Catalog::IsMarked(const Manifest& backup) const {
  return std::ranges::count(marked, backup.Id()) > 0;
}

std::vector<const Manifest*> Catalog::Descendants(const std::string& name) const {
  std::set<std::string> names = {name};
  std::vector<const Manifest*> found;
  for (const Manifest* backup : ByTime()) {
    const bool linked = ParentOf(*backup) != nullptr || damaged.contains(backup->parent);
    if (!linked || !names.contains(backup->parent)) continue;
    names.insert(backup->name);
    found.push_back(backup);
  }
  std::ranges::reverse(found);
  return found;
}

// The time of a damaged backup is unknown, so it may be the latest unless another is announced.
absl::Status Catalog::CheckNotDamaged(const std::string& name) const {
  const BackupId latest = complete.empty() ? BackupId() : ByTime().back()->Id();
  const bool knows_latest = std::ranges::count(announced, latest) > 0;
  for (const auto& bad : damaged) {
    const bool later = std::ranges::any_of(
        announced, [&](const BackupId& id) { return id.name == bad.first && id.ts > latest.ts; });
    if (name.empty() ? knows_latest && !later : name != bad.first) continue;
    return DataLoss(
        "backup {} cannot be used: {}; choose another one by its name or time, or delete it",
        bad.first, Message(bad.second));
  }
  return absl::OkStatus();
}

const Manifest* Catalog::LatestWith(const std::string& part, uint64_t ts) const {
  const Manifest* latest = nullptr;
  for (const Manifest* backup : ByTime()) {
    if (backup->ts <= ts && backup->parts.contains(part)) latest = backup;
  }
  return latest;
}

absl::StatusOr<RestoreSource> Catalog::ChooseSource(const std::string& name,
                                                    std::optional<uint64_t> ts,
                                                    const std::string& only) const {
  absl::StatusOr<RestoreSource> source = ChooseBackups(name, ts, only);
  if (!name.empty() || only == kRawPart) return source;
  if (!ts) {
    const Manifest* latest = LatestWith(kTxnPart, UINT64_MAX);
    if (latest == nullptr || log.End() <= latest->ts) return source;
    ASSIGN_OR_RETURN(RestoreSource logged, ChooseWithLog(log.End(), only));
    if (source.ok() && source->raw != nullptr) logged.raw = source->raw;
    return logged;
  }
  // The log has the last writes before a range deletion, which an increment lacks.
  if (source.ok() && source->has_txn && source->point.chain.back()->last_deletion_ts <= *ts)
    return source;
  for (const Window& window : log.Windows()) {
    if (*ts == EndOfMillisecond(window.to_ts)) ts = window.to_ts;
  }
  absl::StatusOr<RestoreSource> logged = ChooseWithLog(*ts, only);
  return logged.ok() ? logged : source;
}

absl::StatusOr<RestoreSource> Catalog::ChooseIntact(
    uint64_t ts, const std::string& only, absl::FunctionRef<absl::Status(const Manifest&)> check) {
  ASSIGN_OR_RETURN(const RestoreSource source, ChooseSource("", ts, only));
  for (const Manifest* backup : source.point.chain) {
    const absl::Status checked = check(*backup);
    if (!absl::IsDataLoss(checked) || IsMarked(*backup)) continue;
    marked.push_back(backup->Id());
    absl::StatusOr<RestoreSource> other = ChooseIntact(ts, only, check);
    const bool equivalent =
        other.ok() && other->has_txn == source.has_txn && other->raw == source.raw;
    return equivalent ? other : checked;
  }
  return source;
}

absl::StatusOr<RestoreSource> Catalog::ChooseWithLog(uint64_t ts, const std::string& only) const {
  const auto bases = Bases(/*with_marked=*/false);
  const Manifest* last = nullptr;
  for (const Manifest* backup : ByTime()) {
    if (backup->ts < ts && backup->Kind() == kTxnPart && bases.contains(backup->name))
      last = backup;
  }
  if (last == nullptr) return DataLoss("no intact backup comes before the log");
  if (const uint64_t reach = log.Reach(last->ts); reach < ts) {
    return DataLoss(
        "the log goes on until {}, but lacks the commits after {}; choose that time or an earlier "
        "one with --time",
        TimeText(log.End()), TimeText(std::max(reach, last->ts)));
  }
  ASSIGN_OR_RETURN(RestoreSource source, ChooseBackups(last->name, std::nullopt, only));
  if (only.empty() && !last->only.empty()) source.raw = LatestWith(kRawPart, ts);
  source.log_ts = ts;
  source.generation = succession.GenerationAt(ts);
  source.primary = succession.PrimaryOf(source.generation, cluster_id);
  return source;
}

const Manifest* Catalog::IncrementFrom(uint64_t ts, uint64_t generation) const {
  for (const Manifest* backup : ByTime()) {
    if (FirstRestorable(*backup) <= ts && ts < backup->ts && backup->generation == generation &&
        !IsMarked(*backup))
      return backup;
  }
  return nullptr;
}

// A standby may need the increments after its position.  If it is promoted there, it abandons all
// later backups, so none of them replaces an earlier one.
bool Catalog::IsAheadOfStandby(uint64_t ts, WallTime now) const {
  return std::ranges::any_of(pins, [&](const StandbyPin& pin) {
    return pin.IsLive(now) && (pin.ts < ts || (pin.loading && pin.ts == ts));
  });
}

void Catalog::DropAfter(uint64_t txn_ts, uint64_t raw_ts) {
  std::erase_if(complete, [=](const auto& backup) {
    return backup.second.ts > (backup.second.Kind() == kTxnPart ? txn_ts : raw_ts);
  });
  damaged.clear();
}

absl::StatusOr<RestoreSource> Catalog::ChooseBackups(const std::string& name,
                                                     std::optional<uint64_t> ts,
                                                     const std::string& only) const {
  RestoreSource source;
  ASSIGN_OR_RETURN(source.point, Choose(name, ts));
  const Manifest& last = *source.point.chain.back();
  const Manifest& then = last.ts == source.point.ts ? last : complete.at(last.parent);
  const bool combines = name.empty() && (!last.only.empty() || !then.only.empty() || !only.empty());
  const Manifest* raw = LatestWith(kRawPart, source.point.ts);
  // An increment that closes a chain leaves the raw data to the full backup of its timestamp.
  if (raw != nullptr && (combines || (raw->ts == source.point.ts &&
                                      raw->key_check == last.key_check && !IsMarked(*raw)))) {
    source.raw = raw;
  } else {
    for (const Manifest* backup : source.point.chain) {
      if (backup->parts.contains(kRawPart) && backup->ts <= source.point.ts) source.raw = backup;
    }
  }
  const Manifest* txn = LatestWith(kTxnPart, source.point.ts);
  if (combines && !ts && only != kRawPart && txn != nullptr) {
    ASSIGN_OR_RETURN(source.point, Choose(txn->name, std::nullopt));
  }
  source.has_txn = only != kRawPart && source.point.chain.front()->parts.contains(kTxnPart);
  if (only == kTxnPart) source.raw = nullptr;
  source.generation = last.generation;
  source.primary = last.Primary();
  if (source.has_txn || source.raw != nullptr) return source;
  return NotFound("backup {} has no {} data", last.name, only);
}

std::vector<const Manifest*> RestoreSource::Backups() const {
  std::vector<const Manifest*> backups = point.chain;
  if (raw != nullptr && std::ranges::count(backups, raw) == 0) backups.push_back(raw);
  return backups;
}

absl::StatusOr<RestorePoint> Catalog::Choose(const std::string& name,
                                             std::optional<uint64_t> ts) const {
  if (ts) return ChooseByTime(*ts);
  RETURN_IF_ERROR(CheckNotDamaged(name));
  const Manifest* last = name.empty() && !complete.empty() ? ByTime().back() : Find(name);
  if (last == nullptr)
    return NotFound("there is no complete backup{}{}", name.empty() ? "" : " named ", name);
  ASSIGN_OR_RETURN(Chain chain, ChainOf(*last));
  return RestorePoint{std::move(chain), last->ts};
}

absl::StatusOr<RestorePoint> Catalog::ChooseByTime(uint64_t ts) const {
  const auto bases = Bases(/*with_marked=*/false);
  const Manifest* last = nullptr;
  for (const Manifest* backup : ByTime()) {
    if (!bases.contains(backup->name) || ts < FirstRestorable(*backup)) continue;
    if (ts <= backup->ts || ts == EndOfMillisecond(backup->ts)) last = backup;
    if (ts <= backup->ts && backup->Kind() == kTxnPart) break;
  }
  if (last != nullptr) return RestorePoint{*ChainOf(*last), std::min(ts, last->ts)};
  std::string windows;
  for (const Window& window : Windows())
    windows += fmt::format("\n  {} to {}", TimeText(window.from_ts), TimeText(window.to_ts));
  return OutOfRange("the backups do not cover {}; they cover:{}", TimeText(ts),
                    windows.empty() ? " nothing" : windows);
}

std::vector<Window> Catalog::Windows() const {
  const auto bases = Bases(/*with_marked=*/false);
  std::vector<Window> windows;
  for (const Manifest* backup : ByTime()) {
    if (!bases.contains(backup->name)) continue;
    Window window{FirstRestorable(*backup), backup->ts};
    if (backup->Kind() == kTxnPart) window.to_ts = std::max(backup->ts, log.Reach(backup->ts));
    for (; !windows.empty() && windows.back().to_ts >= window.from_ts; windows.pop_back())
      window = {std::min(window.from_ts, windows.back().from_ts),
                std::max(window.to_ts, windows.back().to_ts)};
    windows.push_back(window);
  }
  return windows;
}

std::vector<const Manifest*> Catalog::Expired(
    const Retention& retention, WallTime now,
    absl::FunctionRef<bool(const Manifest&)> is_intact) const {
  const auto bases = Bases(/*with_marked=*/true);
  std::vector<const Manifest*> newest_first = ByTime();
  std::ranges::reverse(newest_first);
  std::ranges::stable_sort(newest_first, std::greater(), [&](const Manifest* backup) {
    return bases.contains(backup->name) ? bases.at(backup->name)->ts : backup->ts;
  });
  const int64_t keep_from_ms = (now - retention.keep_for).millis();
  const auto is_recent = [&](const Manifest& backup) {
    return retention.keep_for > Duration::zero() &&
           std::cmp_greater_equal(PhysicalMs(backup.ts), keep_from_ms);
  };
  std::set<std::string> kept;  // Full backups.
  uint64_t oldest_kept = UINT64_MAX;
  const size_t wanted = std::max<size_t>(retention.keep_last, 1);
  size_t intact = 0;
  std::map<std::string, size_t> intact_parts;  // A backup of one kind does not replace the other.
  const auto is_scarce = [&](const auto& part) {
    return part.first != kChangedPart && part.second.size > 0 && intact_parts[part.first] < wanted;
  };
  // By part: a promotion from this time on leaves an intact backup of it.
  std::map<std::string, uint64_t> safe_from = {{kTxnPart, UINT64_MAX}, {kRawPart, UINT64_MAX}};
  const auto is_at_risk = [&](const auto& part) {
    return safe_from.contains(part.first) && IsAheadOfStandby(safe_from.at(part.first), now);
  };
  for (const Manifest* backup : newest_first) {
    const auto base = bases.find(backup->name);
    if (base == bases.end()) continue;
    const bool needed = intact < wanted || std::ranges::any_of(backup->parts, is_scarce) ||
                        std::ranges::any_of(backup->parts, is_at_risk);
    if (!(needed || is_recent(*backup)) || !kept.insert(base->second->name).second) continue;
    oldest_kept = std::min(oldest_kept, base->second->ts);
    if (!needed || (!base->second->requested && retention.keep_last > 0)) continue;
    const Chain chain = *ChainOf(*backup);
    if (!std::ranges::all_of(chain, [&](const Manifest* link) { return is_intact(*link); }))
      continue;
    ++intact;
    const Manifest& full = *base->second;
    for (const auto& [name, part] : full.parts) {
      ++intact_parts[name];
      // No promotion abandons a backup of raw data alone.
      safe_from[name] = std::min(
          safe_from[name], full.Kind() == kRawPart ? 0 : std::max(full.ts, full.last_deletion_ts));
    }
  }
  std::vector<const Manifest*> expired;
  if (intact == 0) return expired;
  // An increment that is still running may complete at any moment.
  for (const auto& entry : unfinished) {
    const Manifest& backup = entry.second;
    if (backup.incremental() && backup.ts > oldest_kept) kept.insert(backup.base.name);
  }
  std::set<uint64_t> kept_orphans;  // By their full backups, which may be unreadable only for now.
  for (const Manifest* backup : newest_first) {
    if (const auto base = bases.find(backup->name); base != bases.end()) {
      // A chain that went on while a kept full backup ran may be the only one with those times.
      if (backup->ts > oldest_kept) kept.insert(base->second->name);
      if (!kept.contains(base->second->name)) expired.push_back(backup);
    } else if (intact < wanted || backup->ts >= oldest_kept || is_recent(*backup)) {
      kept_orphans.insert(backup->base.ts);
    } else if (!kept_orphans.contains(backup->base.ts)) {
      expired.push_back(backup);
    }
  }
  for (const auto& [name, backup] : abandoned) {
    if (backup.ts < oldest_kept) expired.push_back(&backup);
  }
  // A later one may still be running.
  for (const auto& [name, backup] : unfinished) {
    if (backup.ts < oldest_kept || (backup.ts == oldest_kept && backup.incremental()))
      expired.push_back(&backup);
  }
  return expired;
}

}  // namespace tikv::client
