#include "client/backup/catalog.h"

#include <algorithm>
#include <set>

#include "client/txn/context.h"
#include "lib/base/status.h"

namespace tikv::client {
namespace {

uint64_t FirstRestorable(const Manifest& backup) {
  return backup.incremental() && backup.exact ? backup.parent_ts : backup.ts;
}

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
    if (parent == nullptr)
      return DataLoss("backup {} needs backup {}, which is missing or damaged", last.name,
                      chain.back()->parent);
    chain.push_back(parent);
  }
  std::ranges::reverse(chain);
  return chain;
}

std::map<std::string, const Manifest*> Catalog::Bases() const {
  std::map<std::string, const Manifest*> bases;
  for (const Manifest* backup : ByTime()) {
    if (!backup->incremental()) {
      bases[backup->name] = backup;
    } else if (ParentOf(*backup) != nullptr && bases.contains(backup->parent)) {
      bases[backup->name] = bases.at(backup->parent);
    }
  }
  return bases;
}

absl::StatusOr<RestorePoint> Catalog::Choose(const std::string& name,
                                             std::optional<uint64_t> ts) const {
  if (ts) return ChooseByTime(*ts);
  // A damaged backup may be the latest.
  if (const auto bad = name.empty() ? damaged.begin() : damaged.find(name); bad != damaged.end()) {
    return DataLoss("backup {} cannot be used: {}; choose another one by its name or time",
                    bad->first, Message(bad->second));
  }
  const Manifest* last = name.empty() && !complete.empty() ? ByTime().back() : Find(name);
  if (last == nullptr)
    return NotFound("there is no complete backup{}{}", name.empty() ? "" : " named ", name);
  ASSIGN_OR_RETURN(Chain chain, ChainOf(*last));
  return RestorePoint{std::move(chain), last->ts};
}

absl::StatusOr<RestorePoint> Catalog::ChooseByTime(uint64_t ts) const {
  const auto bases = Bases();
  const Manifest* last = nullptr;
  for (const Manifest* backup : ByTime()) {
    if (!bases.contains(backup->name) || ts < FirstRestorable(*backup)) continue;
    // The time that is shown for the end of a window must be accepted.
    const bool ends_then = ts == (backup->ts | ((uint64_t{1} << kLogicalBits) - 1));
    if (ts <= backup->ts || ends_then) last = backup;
    if (ts <= backup->ts) break;
  }
  if (last != nullptr) return RestorePoint{*ChainOf(*last), std::min(ts, last->ts)};
  std::string windows;
  for (const Window& window : Windows())
    windows += fmt::format("\n  {} to {}", TimeText(window.from_ts), TimeText(window.to_ts));
  return OutOfRange("the backups do not cover {}; they cover:{}", TimeText(ts),
                    windows.empty() ? " nothing" : windows);
}

std::vector<Window> Catalog::Windows() const {
  const auto bases = Bases();
  std::vector<Window> windows;
  for (const Manifest* backup : ByTime()) {
    if (!bases.contains(backup->name)) continue;
    Window window{FirstRestorable(*backup), backup->ts};
    for (; !windows.empty() && windows.back().to_ts >= window.from_ts; windows.pop_back())
      window.from_ts = std::min(window.from_ts, windows.back().from_ts);
    windows.push_back(window);
  }
  return windows;
}

std::vector<const Manifest*> Catalog::Expired(
    const Retention& retention, WallTime now,
    absl::FunctionRef<bool(const Manifest&)> is_intact) const {
  const auto bases = Bases();
  std::vector<const Manifest*> newest_first = ByTime();
  std::ranges::reverse(newest_first);
  const int64_t keep_from_ms = (now - retention.keep_for).millis();
  std::set<std::string> kept;  // Full backups.
  uint64_t oldest_kept = UINT64_MAX;
  const size_t wanted = std::max<size_t>(retention.keep_last, 1);
  size_t intact = 0;
  std::map<std::string, size_t> intact_parts;  // A backup of one kind does not replace the other.
  const auto is_scarce = [&](const auto& part) {
    return part.second.size > 0 && intact_parts[part.first] < wanted;
  };
  for (const Manifest* backup : newest_first) {
    const auto base = bases.find(backup->name);
    if (base == bases.end()) continue;
    const bool needed = intact < wanted || std::ranges::any_of(backup->parts, is_scarce);
    const bool recent = retention.keep_for > Duration::zero() &&
                        std::cmp_greater_equal(PhysicalMs(backup->ts), keep_from_ms);
    if (!(needed || recent) || !kept.insert(base->second->name).second) continue;
    oldest_kept = std::min(oldest_kept, base->second->ts);
    const Chain chain = needed ? *ChainOf(*backup) : Chain();
    if (!needed ||
        !std::ranges::all_of(chain, [&](const Manifest* link) { return is_intact(*link); }))
      continue;
    ++intact;
    for (const auto& [name, part] : base->second->parts) ++intact_parts[name];
  }
  std::vector<const Manifest*> expired;
  if (intact == 0) return expired;
  for (const Manifest* backup : newest_first) {
    const auto base = bases.find(backup->name);
    if (base == bases.end() ? backup->ts < oldest_kept : !kept.contains(base->second->name))
      expired.push_back(backup);
  }
  // A later one may still be running.
  for (const auto& [name, backup] : unfinished) {
    if (backup.ts < oldest_kept) expired.push_back(&backup);
  }
  return expired;
}

}  // namespace tikv::client
