#include "operator/pdapi/read.h"

#include <absl/strings/ascii.h>
#include <absl/strings/numbers.h>
#include <absl/strings/str_split.h>
#include <fmt/core.h>

#include <algorithm>

#include "lib/base/status.h"
#include "lib/config/units.h"

namespace tikv_operator::pdapi {
namespace {

using api::Reader;

// "59.72GiB"; 0 for what is no size.
int64_t Bytes(const std::string& shown) {
  const auto size = tikv::config::ParseSize(shown);
  return size.ok() ? static_cast<int64_t>(size->bytes) : 0;
}

absl::StatusOr<Grant> ToGrant(const api::RawJson& text) {
  api::Json json = api::Json::parse(text.text, nullptr, false);
  if (json.contains("keyspaces")) {
    for (api::Json& keyspace : json["keyspaces"]) {
      if (keyspace.is_number()) keyspace = "#" + keyspace.dump();
    }
  }
  return api::FromJson<Grant>(json, "grant");
}

Store ToStore(const Reader& meta, const Reader& status) {
  Store out;
  meta("id", out.id);
  meta("address", out.address);
  meta("state_name", out.state);
  for (const Reader& label : meta.Items("labels"))
    out.labels[label.Get("key")] = label.Get("value");
  out.last_heartbeat_s = meta.Get<int64_t>("last_heartbeat") / 1'000'000'000;
  status("leader_count", out.leaders);
  status("region_count", out.regions);
  out.capacity_bytes = Bytes(status.Get("capacity"));
  out.available_bytes = Bytes(status.Get("available"));
  out.used_bytes = Bytes(status.Get("used_size"));
  status("is_busy", out.busy);
  status("disks", out.disks);
  // Servers of 0.1.0 do not report their reserve, so this takes its default.
  const int64_t reserve = std::min(int64_t{5} << 30, out.capacity_bytes / 5);
  out.disks.try_emplace(kDataDisk, Disk{out.capacity_bytes, out.available_bytes, reserve});
  std::erase_if(out.disks, [](const auto& disk) { return disk.second.usable_bytes() <= 0; });
  return out;
}

}  // namespace

bool ReadMembers(const Reader& answer, Picture* picture) {
  answer["header"]("cluster_id", picture->cluster_id);
  for (const Reader& member : answer.Items("members")) {
    const auto id = member.Get<uint64_t>("member_id");
    const auto urls = member.Get<std::vector<std::string>>("peer_urls");
    picture->members.push_back({.name = member.Get("name"),
                                .id = id,
                                .peer_url = urls.empty() ? "" : urls.front(),
                                .leader = id == answer["leader"].Get<uint64_t>("member_id")});
  }
  return answer.Has("leader");
}

void ReadHealth(const Reader& answer, Picture* picture) {
  for (const Reader& known : answer.Items()) {
    for (Member& member : picture->members) {
      if (known.Get<uint64_t>("member_id") == member.id) known("health", member.healthy);
    }
  }
}

void ReadConfig(const Reader& answer, Picture* picture) {
  const Reader replication = answer["replication"];
  replication("max-replicas", picture->max_replicas);
  picture->location_labels =
      absl::StrSplit(replication.Get("location-labels"), ',', absl::SkipEmpty());
  picture->strictly_match_label = replication.Get("strictly-match-label") == "true";
  picture->rules_disabled = replication.Get("enable-placement-rules") == "false";
  answer["schedule"]("max-store-down-time", picture->max_store_down);
  if (!answer.Has("gc")) return;
  absl::Duration lifetime;  // Its text is empty until it is set.
  picture->gc_lifetime = absl::ParseDuration(answer["gc"].Get("lifetime"), &lifetime)
                             ? lifetime
                             : absl::ZeroDuration();
}

void ReadStores(const Reader& answer, Picture* picture) {
  for (const Reader& item : answer.Items("stores")) {
    picture->stores.push_back(ToStore(item["store"], item["status"]));
    const Reader progress = item["status"]["progress"];
    if (const std::string action = progress.Get("action"); !action.empty()) {
      picture->progress[picture->stores.back().id] = {progress.Get<double>("progress"),
                                                      progress.Get<double>("left_seconds"), action};
    }
  }
}

void ReadEvicting(const Reader& answer, Picture* picture) {
  for (const auto& [text, ranges] :
       answer.Get<std::map<std::string, api::RawJson>>("store-id-ranges")) {
    if (uint64_t id = 0; absl::SimpleAtoi(text, &id)) picture->evicting.insert(id);
  }
}

void ReadDownPeers(const Reader& answer, Picture* picture) {
  for (const Reader& region : answer.Items("regions")) {
    for (const Reader& down : region.Items("down_peers")) {
      ++picture->down_peers[down["peer"].Get<uint64_t>("store_id")];
    }
  }
}

void ReadMaintenance(const Reader& answer, Picture* picture) {
  const std::vector<Reader> tasks = answer.Items();
  if (!tasks.empty()) picture->maintenance = {tasks[0].Get("type"), tasks[0].Get("id")};
}

void ReadLeaderTrouble(const Reader& answer, Picture* picture) {
  for (const Reader& store : answer.Items("stores")) {
    for (const Reader& region : store.Items("regions")) {
      const std::string reason = region.Get("reason");
      // The PD of 0.2.0 has only the words.
      if (!region.Get<bool>("leaderless") && !reason.starts_with("it has no leader")) continue;
      picture->leader_trouble = fmt::format("region {}: {}", region.Get<uint64_t>("id"), reason);
      return;
    }
  }
}

void ReadStopObstacles(const Reader& answer, Picture* picture) {
  ReadLeaderTrouble(answer, picture);
  std::string reserved;
  for (const Reader& one : answer.Items("reservations")) {
    const std::string holder = one.Get("holder");
    const auto id = one.Get<uint64_t>("store");
    if (holder == fmt::format("operator-{}", id)) continue;
    std::string& obstacle = picture->stop_obstacles[id];
    obstacle = fmt::format("{} has reserved store {} with ok-to-stop", holder, id);
    reserved = "; " + obstacle;
  }
  for (const Reader& store : answer.Items("stores")) {
    const std::vector<Reader> regions = store.Items("regions");
    if (regions.empty()) continue;
    picture->stop_obstacles[store.Get<uint64_t>("id")] =
        fmt::format("{} regions need this store; in region {}, {}{}", store.Get<int64_t>("count"),
                    regions[0].Get<uint64_t>("id"), regions[0].Get("reason"), reserved);
  }
}

void ReadFormat(const Reader& answer, Picture* picture) {
  answer("format", picture->cluster_format);
  const bool held = answer.Get<bool>("held");
  const auto blockers = answer.Get<std::vector<std::string>>("blockers");
  picture->format_about_to_rise = picture->cluster_format != 0 && !held && blockers.size() <= 1;
}

void ReadAccess(const Reader& answer, Picture* picture) {
  constexpr uint64_t kRebuiltVersion = 1;
  if (answer.Get<uint64_t>("version") == kRebuiltVersion) {
    picture->access_error = "PD was rebuilt, and waits for a store's copy";
    return;
  }
  AccessTable table{answer.Get("mode"), !answer.Items("stores_behind").empty()};
  for (const Reader& entry : answer.Items("grants")) {
    absl::StatusOr<Grant> grant = ToGrant(entry.Get<api::RawJson>("grant"));
    if (!grant.ok()) {
      picture->access_error = tikv::Message(grant.status());
      return;
    }
    const Reader usage = entry["usage"];
    table.grants[entry.Get("name")] = {
        *std::move(grant), entry.Get<bool>("ready"), usage.Get<int64_t>("bytes"),
        usage.Get<double>("units_per_second"), usage.Get<bool>("over_quota")};
  }
  picture->access = std::move(table);
}

void ReadKeyspaces(const Reader& answer, Picture* picture) {
  std::map<std::string, Keyspace>& all = picture->keyspaces.emplace();
  for (const Reader& item : answer.Items("keyspaces")) {
    all[item.Get("name")] = {item.Get<int64_t>("id"), item.Get("state") == "ENABLED",
                             item.Has("deletion")};
  }
}

void ReadRegionHealth(const Reader& answer, Picture* picture) {
  RegionHealth& health = picture->health.emplace();
  answer("regions", health.regions);
  answer("without_quorum", health.without_quorum);
  answer("fewest_voters", health.fewest_voters);
  answer("incomplete", health.incomplete);
  for (const Reader& item : answer.Items("colocated")) {
    health.colocated.push_back(
        {item.Get("label"), item.Get("value"), item.Get<int64_t>("regions")});
  }
}

void ReadPlacement(const Reader& answer, Picture* picture) {
  picture->placement = answer.As<PlacementStatus>();
}

void ReadRules(const Reader& answer, Picture* picture) {
  picture->rules = answer.As<std::vector<RuleBundle>>();
  for (RuleBundle& bundle : *picture->rules) {
    std::ranges::sort(bundle.rules, {}, &Rule::index);
    for (Rule& rule : bundle.rules) {
      absl::AsciiStrToLower(&rule.start_key);
      absl::AsciiStrToLower(&rule.end_key);
    }
  }
}

void ReadLogPositions(const Reader& answer, Picture* picture) {
  answer("log", picture->backup_log);
  answer("standby", picture->standby);
}

void ReadProgress(uint64_t store, const Reader& answer, Picture* picture) {
  picture->progress[store] = {answer.Get<double>("progress"), answer.Get<double>("left_seconds")};
}

}  // namespace tikv_operator::pdapi
