#include "backup/settings/keyspaces.h"

#include <algorithm>
#include <map>
#include <set>

#include "backup/cluster/collector.h"
#include "client/admin/access_api.h"
#include "lib/base/status.h"
#include "protocol/keyspace.h"

namespace tikv::client {
namespace {

using Json = nlohmann::json;

// PD's item with the ids of the keyspaces that a standby has from its primary.
constexpr char kFollowedKeyspacesItem[] = "standby-keyspaces";

std::map<uint64_t, Json> KeyspacesById(const Json& keyspaces) {
  std::map<uint64_t, Json> by_id;
  for (const Json& keyspace : keyspaces) {
    if (keyspace.is_object()) by_id[NumberAt(keyspace, "id")] = keyspace;
  }
  return by_id;
}

Json PurgedKeyspace(uint64_t id) {
  return {{"id", id}, {"name", fmt::format("purged-{}", id)}, {"deletion", {{"purging", true}}}};
}

// A state that was recorded after `ts` may be the very mistake that the restore is to undo.
Json KeyspacesBetween(const Json& before, const Json& after, uint64_t ts) {
  const std::map<uint64_t, Json> earlier = KeyspacesById(before);
  std::set<std::string> earlier_names;
  for (const Json& keyspace : before) earlier_names.insert(TextAt(keyspace, "name"));
  Json later = Json::array();
  for (const auto& [id, keyspace] : KeyspacesById(after)) {
    const bool is_new = !earlier.contains(id);
    const bool takes_name_later = is_new && earlier_names.contains(TextAt(keyspace, "name")) &&
                                  NumberAt(keyspace, "created_at") > PhysicalMs(ts) / 1000;
    if (takes_name_later || (!is_new && AwaitsDeletion(earlier.at(id)))) continue;
    later.emplace_back(WithoutDeletion(keyspace))["state"] =
        is_new ? "ENABLED" : TextAt(earlier.at(id), "state");
  }
  return MergeKeyspaces(before, later);
}

// By id.  Those that are purged are null.
absl::StatusOr<std::map<uint64_t, Json>> ReadUsedIds(const PdApi& pd) {
  ASSIGN_OR_RETURN(const Json list, pd.Read(kKeyspacesPath));
  std::map<uint64_t, Json> used = KeyspacesById(MemberOf(list, "keyspaces"));
  for (const Json& id : MemberOf(list, "purged_ids")) {
    if (id.is_number_unsigned()) used[id.get<uint64_t>()];
  }
  return used;
}

// The keys in a backup begin with the id of their keyspace, so the id must stay.
absl::StatusOr<Json> FindOrCreateWithId(const PdApi& pd, const Json& wanted) {
  const std::string name = CellOf(MemberOf(wanted, "name"));
  const Json& id = MemberOf(wanted, "id");
  absl::StatusOr<Json> found = pd.Read(KeyspacePath(name));
  if (found.ok() && MemberOf(*found, "id") == id) return found;
  // On a standby, a deleted keyspace gives up its name.
  if (found.ok() && !AwaitsDeletion(*found)) {
    found = FailedPrecondition("it exists with another id");
  } else {
    found = pd.Call("POST", std::string(kKeyspacesPath) + "/id", wanted);
  }
  if (found.ok()) return found;
  return Annotate(found.status(),
                  fmt::format("cannot create keyspace {} with id {}", name, CellOf(id)));
}

absl::Status UpdateKeyspaceConfig(const PdApi& pd, const Json& keyspace, const Json& config) {
  const Json& state = MemberOf(keyspace, "state");
  if (state != "ENABLED" && state != "DISABLED") return absl::OkStatus();
  Json changes = config.is_object() ? config : Json::object();
  if (changes == MemberOf(keyspace, "config")) return absl::OkStatus();
  for (const auto& old : MemberOf(keyspace, "config").items()) changes.emplace(old.key(), nullptr);
  const std::string name = CellOf(MemberOf(keyspace, "name"));
  return Annotate(pd.Call("PATCH", KeyspacePath(name) + "/config", {{"config", changes}}).status(),
                  "cannot configure keyspace " + name);
}

// A keyspace passes through its states in this order.  PD refuses those that it has left behind.
absl::Status AdvanceKeyspaceState(const PdApi& pd, Json keyspace, const Json& wanted) {
  const std::string path = KeyspacePath(TextAt(keyspace, "name")) + "/state";
  for (const char* state : {"ENABLED", "DISABLED", "ARCHIVED", "TOMBSTONE"}) {
    if (MemberOf(keyspace, "state") == wanted) break;
    if (std::string_view(state) == "ENABLED" && wanted != state)
      continue;  // A standby has readers.
    const auto changed = pd.Call("PUT", path, {{"state", state}});
    if (changed.ok()) keyspace = *changed;
    if (absl::IsUnavailable(changed.status()) || wanted == state) return changed.status();
  }
  return absl::OkStatus();
}

absl::Status RestoreKeyspace(const PdApi& pd, const Json& wanted) {
  ASSIGN_OR_RETURN(Json found, FindOrCreateWithId(pd, wanted));
  const Json& state = MemberOf(wanted, "state");
  const bool archived = MemberOf(found, "state") == "ARCHIVED";
  if (AwaitsDeletion(found) || (archived && state == "ENABLED")) {
    ASSIGN_OR_RETURN(found,
                     pd.Call("POST", KeyspacePath(TextAt(found, "name")) + "/undelete", nullptr));
  } else if (archived && state == "DISABLED") {
    return absl::OkStatus();  // The only way there would open it for a moment.
  }
  RETURN_IF_ERROR(UpdateKeyspaceConfig(pd, found, MemberOf(wanted, "config")));
  return AdvanceKeyspaceState(pd, found, state);
}

// Has PD delete what is left of its data once the fence is lifted, and never give out its id.
absl::Status RepeatPurge(const PdApi& pd, uint64_t id) {
  ASSIGN_OR_RETURN(auto used, ReadUsedIds(pd));
  if (!used.contains(id)) {
    ASSIGN_OR_RETURN(used[id], FindOrCreateWithId(pd, PurgedKeyspace(id)));
  }
  if (used[id].is_null()) return absl::OkStatus();
  return pd.Call("DELETE", KeyspacePath(TextAt(used[id], "name")) + "?grace_seconds=0", nullptr)
      .status();
}

// The stores know which keyspaces were closed when PD was lost, which is later than any backup.
absl::Status KeepClosed(const PdApi& pd, Json* keyspaces, Progress* progress) {
  ASSIGN_OR_RETURN(const Json list, pd.Read(kKeyspacesPath));
  const Json& closed = MemberOf(list, "forgotten_closed_ids");
  for (Json& keyspace : *keyspaces) {
    if (MemberOf(keyspace, "state") != "ENABLED" ||
        std::count(closed.begin(), closed.end(), MemberOf(keyspace, "id")) == 0)
      continue;
    keyspace["state"] = "DISABLED";
    progress->Warn(fmt::format("keyspace {} was closed after the backup, and stays disabled",
                               TextAt(keyspace, "name")));
  }
  return absl::OkStatus();
}

// Either may be the newer one: a PD that was forced may have missed a change.
void WarnOfOtherState(const Json& own, const Json& backed_up, Progress* progress) {
  const std::string state = TextAt(own, "state"), other = TextAt(backed_up, "state");
  if (state == other || state == TextAt(WithoutDeletion(backed_up), "state")) return;
  progress->Warn(fmt::format("keyspace {} is {} in the backup, but stays {}{}",
                             Printable(TextAt(own, "name")), Printable(other), state,
                             AwaitsDeletion(own) ? " and awaits deletion" : ""));
}

}  // namespace

absl::StatusOr<Json> ReadKeyspaces(ClusterLink* cluster) {
  if (cluster->api() != kvrpcpb::V2) return Json::array();
  ASSIGN_OR_RETURN(const Json list, cluster->rest().Read(kKeyspacesPath));
  Json keyspaces = MemberOf(list, "keyspaces");
  for (Json& keyspace : keyspaces) {  // The log would note every change of that text.
    if (MemberOf(keyspace, "deletion").is_object()) keyspace["deletion"].erase("waiting_for");
  }
  return keyspaces;
}

Json KeyspacesAt(const RestorePoint& point, const LogPiece& log) {
  const Json* after = &point.chain.back()->keyspaces;
  const Json* before =
      point.ts == point.chain.back()->ts ? after : &point.chain[point.chain.size() - 2]->keyspaces;
  for (const SettingsNote& note : log.settings) {
    after = &note.keyspaces;
    if (note.ts > log.to_ts) break;
    before = after;
  }
  Json keyspaces = KeyspacesBetween(*before, *after, std::max(point.ts, log.to_ts));
  std::map<uint64_t, Json> known = KeyspacesById(keyspaces);
  for (const Manifest* backup : point.chain) {
    if (backup->ts > point.ts) break;
    for (const Json& keyspace : backup->keyspaces) {
      const uint64_t id = NumberAt(keyspace, "id");
      if (known.try_emplace(id).second) keyspaces.push_back(PurgedKeyspace(id));
    }
  }
  return keyspaces;
}

Json MergeKeyspaces(const Json& earlier, const Json& later) {
  std::map<uint64_t, Json> by_id = KeyspacesById(later);
  std::set<std::string> names;
  for (const Json& keyspace : later) names.insert(TextAt(keyspace, "name"));
  for (const auto& [id, keyspace] : KeyspacesById(earlier))
    by_id.try_emplace(id, names.contains(TextAt(keyspace, "name")) ? PurgedKeyspace(id) : keyspace);
  Json merged = Json::array();
  for (auto& [id, keyspace] : by_id) merged.push_back(std::move(keyspace));
  return merged;
}

// PD names one that has given up its name "NAME.ID".
bool IsBeingPurged(const Json& keyspace) {
  return MemberOf(MemberOf(keyspace, "deletion"), "purging") == true ||
         (AwaitsDeletion(keyspace) && TextAt(keyspace, "name").find('.') != std::string::npos);
}

Json WithoutDeletion(Json keyspace) {
  if (!AwaitsDeletion(keyspace)) return keyspace;
  keyspace.erase("deletion");
  if (keyspace["config"].is_object()) keyspace["config"].erase("delete_after");
  if (keyspace["state"] == "ARCHIVED") keyspace["state"] = "DISABLED";
  return keyspace;
}

std::string PendingDeletionsWarning(const Json& keyspaces) {
  Json names = Json::array();
  for (const Json& keyspace : keyspaces) {
    if (AwaitsDeletion(keyspace) && !IsBeingPurged(keyspace))
      names.push_back(TextAt(keyspace, "name"));
  }
  if (names.empty()) return "";
  return fmt::format(
      "these keyspaces awaited deletion, and stay closed until you enable them or delete them "
      "again: {:.500}",
      ListOf(names));
}

absl::Status RestoreKeyspaces(ClusterLink* cluster, const Json& keyspaces, Progress* progress) {
  for (const Json& keyspace : keyspaces) {  // First, since that frees their names.
    if (!IsBeingPurged(keyspace)) continue;
    const uint64_t id = NumberAt(keyspace, "id");
    progress->Note(fmt::format("the source has purged keyspace {}, so it is deleted here too", id));
    RETURN_IF_ERROR(RepeatPurge(cluster->rest(), id));
  }
  if (keyspaces.empty()) return absl::OkStatus();
  ASSIGN_OR_RETURN(const auto used, ReadUsedIds(cluster->rest()));
  const auto is_closed = [](const Json& keyspace) {
    return !keyspace.is_null() && MemberOf(keyspace, "state") != "ENABLED";
  };
  bool concerns_stores = false;
  for (const Json& keyspace : keyspaces) {
    const auto own = used.find(NumberAt(keyspace, "id"));
    concerns_stores |= is_closed(keyspace) || (own != used.end() && is_closed(own->second));
    if (!IsBeingPurged(keyspace))
      RETURN_IF_ERROR(RestoreKeyspace(cluster->rest(), WithoutDeletion(keyspace)));
  }
  return concerns_stores ? AwaitStores(cluster, progress) : absl::OkStatus();
}

absl::Status FollowKeyspaces(ClusterLink* cluster, const Json& keyspaces, Progress* progress) {
  if (!keyspaces.is_array() || keyspaces.empty()) return absl::OkStatus();
  ASSIGN_OR_RETURN(const std::string stored, cluster->items().Read(kFollowedKeyspacesItem));
  std::set<uint64_t> followed, listed;
  if (!stored.empty() && !DecodeJson(stored, &followed))
    return DataLoss("PD's record of the standby's keyspaces is damaged");
  for (const Json& keyspace : keyspaces) listed.insert(NumberAt(keyspace, "id"));
  Json wanted = keyspaces;
  for (const uint64_t id : followed) {
    if (!listed.contains(id)) wanted.push_back(PurgedKeyspace(id));
  }
  followed.insert(listed.begin(), listed.end());
  RETURN_IF_ERROR(cluster->items().Write(kFollowedKeyspacesItem, JsonText(followed)));
  if (absl::Status restored = RestoreKeyspaces(cluster, wanted, progress); !restored.ok()) {
    if (absl::IsUnavailable(restored) || absl::IsAborted(restored)) return restored;
    const absl::Status clash = CheckKeyspacesFit(cluster, wanted);  // It says what to do.
    return absl::IsFailedPrecondition(clash) ? clash : restored;
  }
  return cluster->items().Write(kFollowedKeyspacesItem, JsonText(listed));
}

absl::Status CheckSameKeyspaceIds(ClusterLink* cluster, const Json& keyspaces, ReloadFacts facts) {
  const std::map<uint64_t, Json> wanted = KeyspacesById(keyspaces);
  if (wanted.empty()) return absl::OkStatus();
  ASSIGN_OR_RETURN(const auto used, ReadUsedIds(cluster->rest()));
  for (const auto& [id, own] : used) {
    const bool is_gone = own.is_null() || IsBeingPurged(own);
    const auto source = wanted.find(id);
    if (source == wanted.end() && (is_gone || (facts.is_standby && AwaitsDeletion(own)))) continue;
    if (source == wanted.end() && facts.after_recovery)
      return FailedPrecondition(
          "nothing was deleted: the primary no longer lists keyspace {}, and may have lost it in a "
          "recovery. If so, run `restore --settings-only` there, with the last --time that the "
          "backups cover before PD failed; if it was deleted, make the standby from a new cluster",
          Printable(TextAt(own, "name")));
    const bool fits = source == wanted.end()
                          ? id < wanted.rbegin()->first
                          : IsBeingPurged(source->second) ||
                                (!is_gone && TextAt(own, "name") == TextAt(source->second, "name"));
    if (!fits)
      return FailedPrecondition(
          "nothing was deleted: this cluster's keyspace with id {} is not the primary's, and an id "
          "cannot be used again. Make the standby from a new cluster",
          id);
    if (source != wanted.end() && !IsBeingPurged(source->second) &&
        HasOwnGc(own) != HasOwnGc(source->second))
      return FailedPrecondition(
          "nothing was deleted: keyspace {} has another {} on the primary, and that cannot be "
          "changed. Make the standby from a new cluster",
          Printable(TextAt(own, "name")), kGcTypeItem);
  }
  return absl::OkStatus();
}

absl::Status CheckKeyspacesFit(ClusterLink* cluster, const Json& keyspaces) {
  const std::map<uint64_t, Json> wanted = KeyspacesById(keyspaces);
  if (wanted.empty() || cluster->api() != kvrpcpb::V2) return absl::OkStatus();
  ASSIGN_OR_RETURN(const auto used, ReadUsedIds(cluster->rest()));
  std::set<std::string> taken_names;  // By keyspaces whose ids the restore leaves alone.
  for (const auto& [id, own] : used) {
    if (!wanted.contains(id) && !own.is_null() && !AwaitsDeletion(own))
      taken_names.insert(TextAt(own, "name"));
  }
  for (const auto& [id, keyspace] : wanted) {
    if (IsBeingPurged(keyspace)) continue;
    const std::string name = TextAt(keyspace, "name");
    const auto own = used.find(id);
    std::string_view clash;
    if (own == used.end()) {
      if (taken_names.contains(name)) clash = "has used that name otherwise";
    } else if (TextAt(own->second, "name") != name || IsBeingPurged(own->second)) {
      clash = "has used that id otherwise";
    } else if (HasOwnGc(own->second) != HasOwnGc(keyspace)) {
      clash = "has created it with another gc_management_type";
    }
    if (clash.empty()) continue;
    return FailedPrecondition(
        "the backup needs keyspace {} with id {}, but this cluster {}: use a new cluster, and "
        "create no keyspaces there, not even by keyspace.pre-alloc",
        Printable(name), id, clash);
  }
  return absl::OkStatus();
}

absl::Status CheckNoOtherKeyspaces(ClusterLink* cluster, const Json& keyspaces) {
  const std::map<uint64_t, Json> wanted = KeyspacesById(keyspaces);
  if (wanted.empty() || cluster->api() != kvrpcpb::V2) return absl::OkStatus();
  ASSIGN_OR_RETURN(const auto used, ReadUsedIds(cluster->rest()));
  for (const auto& [id, own] : used) {
    if (wanted.contains(id)) continue;
    return FailedPrecondition(
        "this cluster has used keyspace id {}, which the primary does not list: use a new cluster, "
        "and create no keyspaces there, not even by keyspace.pre-alloc",
        id);
  }
  return absl::OkStatus();
}

absl::StatusOr<bool> HasUnlistedKeyspaces(ClusterLink* cluster) {
  constexpr uint32_t kIds = 1 << 24;
  if (cluster->api() != kvrpcpb::V2) return false;
  ASSIGN_OR_RETURN(const auto used, ReadUsedIds(cluster->rest()));
  ASSIGN_OR_RETURN(const uint64_t now, cluster->Timestamp());
  for (const auto& [part, mode] : {std::pair<const char*, char>(kRawPart, protocol::kRawKeyMode),
                                   {kTxnPart, protocol::kTxnKeyMode}}) {
    const auto prefix = [mode](uint64_t id) {
      return protocol::KeyspacePrefix(mode, static_cast<uint32_t>(id));
    };
    RangeSet unlisted({prefix(0), prefix(kIds)});
    for (const auto& [id, keyspace] : used) unlisted.Remove({prefix(id), prefix(id + 1)});
    ASSIGN_OR_RETURN(const bool found,
                     FindsData(cluster, {NewBackupRequest(*cluster, part, now), unlisted}));
    if (found) return true;
  }
  return false;
}

absl::StatusOr<Json> AddMissingKeyspaces(ClusterLink* cluster, const Json& keyspaces,
                                         Progress* progress) {
  if (keyspaces.empty()) return keyspaces;
  ASSIGN_OR_RETURN(const auto used, ReadUsedIds(cluster->rest()));
  Json present = Json::array(), missing = Json::array();
  for (const Json& keyspace : keyspaces) {
    if (IsBeingPurged(keyspace)) continue;
    const Json& name = MemberOf(keyspace, "name");
    const auto found = used.find(NumberAt(keyspace, "id"));
    if (found != used.end() && (found->second.is_null() || IsBeingPurged(found->second))) {
      progress->Warn(
          fmt::format("keyspace {} has been purged since, and was not restored", CellOf(name)));
      continue;
    }
    present.push_back(keyspace);
    if (found == used.end() || MemberOf(found->second, "name") != name) {
      missing.push_back(keyspace);
    } else {
      WarnOfOtherState(found->second, keyspace, progress);
    }
  }
  RETURN_IF_ERROR(KeepClosed(cluster->rest(), &missing, progress));
  RETURN_IF_ERROR(RestoreKeyspaces(cluster, missing, progress));
  progress->Warn(PendingDeletionsWarning(missing));
  return present;
}

absl::Status AwaitStores(ClusterLink* cluster, Progress* progress) {
  if (!cluster->is_current()) return absl::OkStatus();
  const auto unreachable = AwaitInForce(
      cluster->rest(), std::chrono::ceil<std::chrono::milliseconds>(cluster->patience()));
  RETURN_IF_ERROR(
      Annotate(unreachable.status(), "a change of grants or keyspaces is not in force"));
  if (!unreachable->empty()) progress->Warn(UnreachableStoresWarning(*unreachable));
  return absl::OkStatus();
}

}  // namespace tikv::client
