#include "operator/pdapi/read.h"

#include <absl/strings/ascii.h>
#include <absl/strings/str_split.h>

#include <algorithm>
#include <charconv>

#include "lib/base/status.h"
#include "lib/config/units.h"

namespace tikv_operator::pdapi {
namespace {

using api::Json;

// The answers as they come, each with what is needed of it.

struct MemberAnswer {
  std::string name;
  uint64_t id = 0;
  std::vector<std::string> peer_urls;
  template <class F>
  void Fields(F& f) {
    f("name", name);
    f("member_id", id);
    f("peer_urls", peer_urls);
  }
};

struct HeaderAnswer {
  uint64_t cluster_id = 0;
  template <class F>
  void Fields(F& f) {
    f("cluster_id", cluster_id);
  }
};

struct MembersAnswer {
  HeaderAnswer header;
  std::vector<MemberAnswer> members;
  std::optional<MemberAnswer> leader;
  template <class F>
  void Fields(F& f) {
    f("header", header);
    f("members", members);
    f("leader", leader);
  }
};

struct HealthAnswer {
  uint64_t id = 0;
  bool health = false;
  template <class F>
  void Fields(F& f) {
    f("member_id", id);
    f("health", health);
  }
};

struct ConfigAnswer {
  struct Replication {
    int64_t max_replicas = 0;
    std::string location_labels;
    std::string strictly_match_label, enable_placement_rules;
    template <class F>
    void Fields(F& f) {
      f("max-replicas", max_replicas);
      f("location-labels", location_labels);
      f("strictly-match-label", strictly_match_label);
      f("enable-placement-rules", enable_placement_rules);
    }
  } replication;
  struct Schedule {
    absl::Duration max_store_down = absl::Minutes(30);
    template <class F>
    void Fields(F& f) {
      f("max-store-down-time", max_store_down);
    }
  } schedule;
  struct Gc {
    std::string lifetime;  // Empty until it is set.
    template <class F>
    void Fields(F& f) {
      f("lifetime", lifetime);
    }
  };
  std::optional<Gc> gc;
  template <class F>
  void Fields(F& f) {
    f("gc", gc);
    f("replication", replication);
    f("schedule", schedule);
  }
};

struct LabelAnswer {
  std::string key, value;
  template <class F>
  void Fields(F& f) {
    f("key", key);
    f("value", value);
  }
};

struct StoreAnswer {
  struct Meta {
    uint64_t id = 0;
    std::string address, state;
    std::vector<LabelAnswer> labels;
    int64_t last_heartbeat_ns = 0;
    template <class F>
    void Fields(F& f) {
      f("id", id);
      f("address", address);
      f("state_name", state);
      f("labels", labels);
      f("last_heartbeat", last_heartbeat_ns);
    }
  } store;
  struct Status {
    std::string capacity, available, used;
    int64_t leaders = 0, regions = 0;
    bool busy = false;
    std::map<std::string, Disk> disks;
    template <class F>
    void Fields(F& f) {
      f("capacity", capacity);
      f("available", available);
      f("used_size", used);
      f("leader_count", leaders);
      f("region_count", regions);
      f("is_busy", busy);
      f("disks", disks);
    }
  } status;
  template <class F>
  void Fields(F& f) {
    f("store", store);
    f("status", status);
  }
};

struct StoresAnswer {
  std::vector<StoreAnswer> stores;
  template <class F>
  void Fields(F& f) {
    f("stores", stores);
  }
};

struct EvictingAnswer {
  std::map<std::string, api::RawJson> stores;
  template <class F>
  void Fields(F& f) {
    f("store-id-ranges", stores);
  }
};

struct DownPeerAnswer {
  struct Peer {
    uint64_t store = 0;
    template <class F>
    void Fields(F& f) {
      f("store_id", store);
    }
  } peer;
  template <class F>
  void Fields(F& f) {
    f("peer", peer);
  }
};

struct RegionAnswer {
  std::vector<DownPeerAnswer> down_peers;
  template <class F>
  void Fields(F& f) {
    f("down_peers", down_peers);
  }
};

struct RegionsAnswer {
  std::vector<RegionAnswer> regions;
  template <class F>
  void Fields(F& f) {
    f("regions", regions);
  }
};

struct TaskAnswer {
  Maintenance task;
  template <class F>
  void Fields(F& f) {
    f("type", task.type);
    f("id", task.id);
  }
};

struct ColocatedAnswer : ColocatedRegions {
  template <class F>
  void Fields(F& f) {
    f("label", label);
    f("value", value);
    f("regions", regions);
  }
};

struct RegionHealthAnswer {
  int64_t regions = 0, without_quorum = 0, fewest_voters = 0;
  std::vector<ColocatedAnswer> colocated;
  template <class F>
  void Fields(F& f) {
    f("regions", regions);
    f("without_quorum", without_quorum);
    f("colocated", colocated);
    f("fewest_voters", fewest_voters);
  }
};

struct BlockingRegion {
  uint64_t id = 0;
  std::string reason;
  template <class F>
  void Fields(F& f) {
    f("id", id);
    f("reason", reason);
  }
};

struct StopAnswer {
  uint64_t id = 0;
  int64_t count = 0;
  std::vector<BlockingRegion> regions;
  template <class F>
  void Fields(F& f) {
    f("id", id);
    f("count", count);
    f("regions", regions);
  }
};

struct ProgressAnswer {
  double done = 0, left_seconds = 0;
  template <class F>
  void Fields(F& f) {
    f("progress", done);
    f("left_seconds", left_seconds);
  }
};

// "59.72GiB"; 0 for what is no size.
int64_t Bytes(const std::string& shown) {
  const auto size = tikv::config::ParseSize(shown);
  return size.ok() ? static_cast<int64_t>(size->bytes) : 0;
}

Store ToStore(const StoreAnswer& answer) {
  Store out;
  out.id = answer.store.id;
  out.address = answer.store.address;
  out.state = answer.store.state;
  for (const LabelAnswer& label : answer.store.labels) out.labels[label.key] = label.value;
  out.last_heartbeat_s = answer.store.last_heartbeat_ns / 1'000'000'000;
  out.leaders = answer.status.leaders;
  out.regions = answer.status.regions;
  out.capacity_bytes = Bytes(answer.status.capacity);
  out.available_bytes = Bytes(answer.status.available);
  out.used_bytes = Bytes(answer.status.used);
  out.busy = answer.status.busy;
  out.disks = answer.status.disks;
  // Servers of 0.1.0 do not report their reserve, so this takes its default.
  const int64_t reserve = std::min(int64_t{5} << 30, out.capacity_bytes / 5);
  out.disks.try_emplace(kDataDisk, Disk{out.capacity_bytes, out.available_bytes, reserve});
  std::erase_if(out.disks, [](const auto& disk) { return disk.second.usable_bytes() <= 0; });
  return out;
}

}  // namespace

absl::Status ReadMembers(const Json& json, Picture* picture) {
  ASSIGN_OR_RETURN(const auto answer, api::FromJson<MembersAnswer>(json, "members"));
  if (!answer.leader) return tikv::Unavailable("PD has no leader");
  picture->cluster_id = answer.header.cluster_id;
  for (const MemberAnswer& m : answer.members) {
    picture->members.push_back({.name = m.name,
                                .id = m.id,
                                .peer_url = m.peer_urls.empty() ? "" : m.peer_urls.front(),
                                .leader = m.id == answer.leader->id});
  }
  return absl::OkStatus();
}

absl::Status ReadHealth(const Json& json, Picture* picture) {
  const Json wrapped = {{"members", json}};  // It comes as a bare list.
  std::vector<HealthAnswer> answer;
  absl::Status status;
  api::Reader reader(wrapped, "health", &status);
  reader("members", answer);
  RETURN_IF_ERROR(status);
  for (Member& member : picture->members) {
    for (const HealthAnswer& known : answer) {
      if (known.id == member.id) member.healthy = known.health;
    }
  }
  return absl::OkStatus();
}

absl::Status ReadConfig(const Json& json, Picture* picture) {
  ASSIGN_OR_RETURN(const auto answer, api::FromJson<ConfigAnswer>(json, "config"));
  picture->max_replicas = answer.replication.max_replicas;
  picture->strictly_match_label = answer.replication.strictly_match_label == "true";
  picture->rules_disabled = answer.replication.enable_placement_rules == "false";
  picture->max_store_down = answer.schedule.max_store_down;
  if (answer.gc) {
    absl::Duration lifetime;
    picture->gc_lifetime =
        absl::ParseDuration(answer.gc->lifetime, &lifetime) ? lifetime : absl::ZeroDuration();
  }
  for (const absl::string_view label :
       absl::StrSplit(answer.replication.location_labels, ',', absl::SkipEmpty())) {
    picture->location_labels.emplace_back(label.data(), label.size());
  }
  return absl::OkStatus();
}

absl::Status ReadStores(const Json& json, Picture* picture) {
  ASSIGN_OR_RETURN(const auto answer, api::FromJson<StoresAnswer>(json, "stores"));
  for (const StoreAnswer& store : answer.stores) picture->stores.push_back(ToStore(store));
  return absl::OkStatus();
}

absl::Status ReadEvicting(const Json& json, Picture* picture) {
  ASSIGN_OR_RETURN(const auto answer, api::FromJson<EvictingAnswer>(json, "scheduler"));
  for (const auto& [text, ranges] : answer.stores) {
    uint64_t id = 0;
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), id);
    if (error == std::errc() && end == text.data() + text.size()) picture->evicting.insert(id);
  }
  return absl::OkStatus();
}

absl::Status ReadDownPeers(const Json& json, Picture* picture) {
  ASSIGN_OR_RETURN(const auto answer, api::FromJson<RegionsAnswer>(json, "regions"));
  for (const RegionAnswer& region : answer.regions) {
    for (const DownPeerAnswer& down : region.down_peers) ++picture->down_peers[down.peer.store];
  }
  return absl::OkStatus();
}

absl::Status ReadMaintenance(const Json& json, Picture* picture) {
  const Json wrapped = {{"tasks", json}};  // It comes as a bare list.
  std::vector<TaskAnswer> tasks;
  absl::Status status;
  api::Reader reader(wrapped, "maintenance", &status);
  reader("tasks", tasks);
  if (status.ok() && !tasks.empty()) picture->maintenance = tasks.front().task;
  return status;
}

absl::Status ReadStopObstacles(const Json& json, Picture* picture) {
  absl::Status status;
  std::vector<StopAnswer> stores;
  api::Reader reader(json, "stores/ok-to-stop", &status);
  reader("stores", stores);
  for (const StopAnswer& store : stores) {
    if (store.regions.empty()) continue;
    picture->stop_obstacles[store.id] =
        fmt::format("{} regions need this store; in region {}, {}", store.count,
                    store.regions[0].id, store.regions[0].reason);
  }
  return status;
}

absl::Status ReadFormat(const Json& json, Picture* picture) {
  absl::Status status;
  api::Reader reader(json, "cluster/format", &status);
  reader("format", picture->cluster_format);
  bool held = false;
  std::vector<std::string> blockers;
  reader("held", held);
  reader("blockers", blockers);
  picture->format_about_to_rise = picture->cluster_format != 0 && !held && blockers.size() <= 1;
  return status;
}

absl::Status ReadRegionHealth(const Json& json, Picture* picture) {
  ASSIGN_OR_RETURN(const auto answer, api::FromJson<RegionHealthAnswer>(json, "health"));
  picture->health = {answer.regions,
                     answer.without_quorum,
                     {answer.colocated.begin(), answer.colocated.end()},
                     answer.fewest_voters};
  return absl::OkStatus();
}

absl::Status ReadPlacement(const Json& json, Picture* picture) {
  ASSIGN_OR_RETURN(picture->placement, api::FromJson<PlacementStatus>(json, "placement"));
  return absl::OkStatus();
}

absl::Status ReadRules(const Json& json, Picture* picture) {
  if (!json.is_array()) return tikv::InvalidArgument("rule bundles: expected a list");
  picture->rules.emplace();
  for (const Json& item : json) {
    ASSIGN_OR_RETURN(RuleBundle bundle, api::FromJson<RuleBundle>(item, "bundle"));
    std::ranges::sort(bundle.rules, {}, &Rule::index);
    for (Rule& rule : bundle.rules) {
      absl::AsciiStrToLower(&rule.start_key);
      absl::AsciiStrToLower(&rule.end_key);
    }
    picture->rules->push_back(std::move(bundle));
  }
  return absl::OkStatus();
}

absl::Status ReadProgress(const Json& json, uint64_t store, Picture* picture) {
  ASSIGN_OR_RETURN(const auto answer, api::FromJson<ProgressAnswer>(json, "progress"));
  picture->removals[store] = {answer.done, answer.left_seconds};
  return absl::OkStatus();
}

}  // namespace tikv_operator::pdapi
