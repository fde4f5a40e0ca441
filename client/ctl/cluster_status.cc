#include "client/ctl/cluster_status.h"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>

#include "client/admin/pd_api.h"
#include "lib/base/bytes.h"
#include "lib/base/status.h"
#include "lib/config/units.h"
#include "protocol/key_kinds.h"

namespace tikv::client {
namespace {

using nlohmann::json;

// Moves the endpoint that answers to the front, so that one that hangs costs only one timeout.
absl::StatusOr<json> Get(http::Client* client, std::vector<std::string>* endpoints,
                         const std::string& path, std::chrono::milliseconds timeout) {
  std::string errors;
  for (std::string& endpoint : *endpoints) {
    const auto response = client->Fetch({.url = endpoint + path, .timeout = timeout});
    if (response.ok() && (response->status == 403 || response->status == 500))
      return RefusalOf(*response);
    if (response.ok() && response->status == 200) {
      json body = json::parse(response->body, nullptr, /*allow_exceptions=*/false);
      if (!body.is_discarded()) {
        std::swap(endpoint, endpoints->front());
        return body;
      }
      errors += fmt::format("; {}{} returned invalid JSON", endpoint, path);
    } else if (response.ok()) {
      errors += fmt::format("; {}{} answered {} {}", endpoint, path, response->status,
                            response->body.substr(0, 200));
    } else {
      errors += fmt::format("; {}: {}", endpoint, Message(response.status()));
    }
  }
  return Unavailable("no PD member answers{}", errors);
}

std::optional<StoreProgress> ParseProgress(const json& progress) {
  const json& done = MemberOf(progress, "progress");
  const json& left = MemberOf(progress, "left_seconds");
  if (!done.is_number()) return std::nullopt;
  StoreProgress out{TextAt(progress, "action"), done.get<double>(), std::nullopt};
  // Without a speed, PD gives the largest number there is.
  if (left.is_number() && left >= 0 && left < 1e9) out.left_seconds = left.get<uint64_t>();
  return out;
}

std::string DescribeProgress(uint64_t store, const StoreProgress& progress) {
  const char* what = progress.action == "preparing" ? "is being filled"
                     : progress.action == "removing"
                         ? "is being drained"
                         : "is down, and its replicas are being rebuilt";
  const std::string left =
      progress.left_seconds
          ? config::FormatDuration(std::chrono::seconds(*progress.left_seconds)) + " left"
          : "time left unknown";
  return fmt::format("Store {} {}: {}%, {}\n", store, what, static_cast<int>(100 * progress.done),
                     left);
}

StoreStatus ParseStore(const json& entry) {
  const json& store = MemberOf(entry, "store");
  const json& status = MemberOf(entry, "status");
  return {.id = NumberAt(store, "id"),
          .address = TextAt(store, "address"),
          .state = TextAt(store, "state_name"),
          .version = TextAt(store, "version"),
          .leaders = NumberAt(status, "leader_count"),
          .regions = NumberAt(status, "region_count"),
          .used = TextAt(status, "used_size"),
          .capacity = TextAt(status, "capacity"),
          .progress = ParseProgress(MemberOf(status, "progress"))};
}

std::vector<std::string> WarningsAboutHistory(const json& stores) {
  constexpr uint64_t kMany = 100'000;
  uint64_t without_gc = 0, most_skipped = 0, region = 0;
  for (const json& entry : stores) {
    if (ParseStore(entry).state != "Up") continue;
    const json& status = MemberOf(entry, "status");
    without_gc = std::max(without_gc, NumberAt(status, "versions_without_gc"));
    for (const json& skipped : MemberOf(status, "skipped_keys")) {
      if (NumberAt(skipped, "per_minute") <= most_skipped) continue;
      most_skipped = NumberAt(skipped, "per_minute");
      region = NumberAt(skipped, "region_id");
    }
  }
  std::vector<std::string> warnings;
  if (without_gc >= kMany) {
    warnings.push_back(
        fmt::format("at least {} old versions have gathered, and GC has never run for them; see "
                    "`tikv-ctl gc`, and turn it on with `tikv-ctl gc lifetime 24h`",
                    without_gc));
  }
  if (most_skipped >= kMany) {
    warnings.push_back(
        fmt::format("scans of region {} step over {} deleted keys a minute; start them after the "
                    "keys that were deleted, or shorten the GC lifetime",
                    region, most_skipped));
  }
  return warnings;
}

std::vector<MemberStatus> ParseMembers(const json& reply, const json& health) {
  const std::string leader = TextAt(MemberOf(reply, "leader"), "name");
  std::vector<MemberStatus> members;
  for (const json& m : MemberOf(reply, "members")) {
    MemberStatus member{.name = TextAt(m, "name")};
    const json& urls = MemberOf(m, "client_urls");
    if (urls.is_array() && !urls.empty() && urls[0].is_string()) member.url = urls[0];
    member.leader = !member.name.empty() && member.name == leader;
    for (const json& h : health) {
      if (h.is_object() && TextAt(h, "name") == member.name) {
        member.healthy = MemberOf(h, "health") == true;
      }
    }
    members.push_back(std::move(member));
  }
  return members;
}

}  // namespace

absl::StatusOr<ClusterStatus> FetchClusterStatus(http::Client* client,
                                                 std::vector<std::string> endpoints,
                                                 std::chrono::milliseconds timeout) {
  ASSIGN_OR_RETURN(const json members, Get(client, &endpoints, "/pd/api/v1/members", timeout));
  ASSIGN_OR_RETURN(const json health, Get(client, &endpoints, "/pd/api/v1/health", timeout));
  ClusterStatus status;
  status.cluster_id = NumberAt(MemberOf(members, "header"), "cluster_id");
  status.members = ParseMembers(members, health);
  // Before the first store has come PD answers 500 here: a cluster without stores.
  const auto stores = Get(client, &endpoints, "/pd/api/v1/stores", timeout);
  if (!PdAnswered(stores.status(), 500)) status.stores_listed = stores.status();
  if (!stores.ok()) return status;
  for (const json& entry : MemberOf(*stores, "stores")) status.stores.push_back(ParseStore(entry));
  std::ranges::sort(status.stores, {}, &StoreStatus::id);
  status.warnings = WarningsAboutHistory(MemberOf(*stores, "stores"));
  const json kinds = Get(client, &endpoints, protocol::kKeyKindsPath, timeout).value_or(json());
  for (const char* kind : {"raw", "txn"}) {
    if (MemberOf(kinds, kind) == true) status.key_kinds.emplace_back(kind);
  }
  for (const json& text : MemberOf(kinds, "warnings")) {
    if (text.is_string()) status.warnings.push_back(text.get<std::string>());
  }
  return status;
}

absl::StatusOr<std::vector<RegionSize>> FetchRegionSizes(http::Client* client,
                                                         std::vector<std::string> endpoints,
                                                         std::string start,
                                                         const std::string& end) {
  constexpr std::chrono::seconds kPageTimeout{10};
  std::vector<RegionSize> regions;
  for (;;) {
    const std::string path = fmt::format(
        "/pd/api/v1/regions/key?format=hex&limit=1000&key={}&end_key={}", Hex(start), Hex(end));
    ASSIGN_OR_RETURN(const json page, Get(client, &endpoints, path, kPageTimeout));
    std::string next;
    for (const json& region : MemberOf(page, "regions")) {
      const auto key = [&](const char* name) { return Unhex(TextAt(region, name)).value_or(""); };
      regions.push_back({key("start_key"), NumberAt(region, "approximate_size")});
      next = key("end_key");
    }
    if (next <= start || (!end.empty() && next >= end)) return regions;
    start = std::move(next);
  }
}

std::string Align(const std::vector<std::vector<std::string>>& rows) {
  std::vector<size_t> widths;
  for (const auto& row : rows) {
    widths.resize(std::max(widths.size(), row.size()));
    for (size_t i = 0; i < row.size(); ++i) widths[i] = std::max(widths[i], row[i].size());
  }
  std::string out;
  for (const auto& row : rows) {
    for (size_t i = 0; i < row.size(); ++i) {
      out += i + 1 < row.size() ? fmt::format("{:<{}}  ", row[i], widths[i]) : row[i];
    }
    out += '\n';
  }
  return out;
}

std::string FormatTable(const ClusterStatus& status) {
  std::vector<std::vector<std::string>> rows = {
      {"STORE", "STATE", "ADDRESS", "LEADERS", "REGIONS", "SIZE", "CAPACITY"}};
  for (const StoreStatus& s : status.stores) {
    rows.push_back({std::to_string(s.id), s.state, s.address, std::to_string(s.leaders),
                    std::to_string(s.regions), s.used, s.capacity});
  }
  std::vector<std::vector<std::string>> members = {{"PD", "ROLE", "HEALTH", "URL"}};
  for (const MemberStatus& m : status.members) {
    members.push_back({m.name.empty() ? "(not started)" : m.name, m.leader ? "leader" : "follower",
                       m.healthy ? "healthy" : "unhealthy", m.url});
  }
  std::string text = Align(rows) + "\n" + Align(members);
  std::string moves;
  for (const StoreStatus& s : status.stores) {
    if (s.progress) moves += DescribeProgress(s.id, *s.progress);
  }
  if (!moves.empty()) text += "\n" + moves;
  if (!status.key_kinds.empty()) {
    text += fmt::format("\nKinds of keys: {}\n", fmt::join(status.key_kinds, ", "));
  }
  for (const std::string& warning : status.warnings) text += "Warning: " + warning + "\n";
  return text;
}

std::string FormatJson(const ClusterStatus& status) {
  json out = {
      {"cluster_id", status.cluster_id}, {"stores", json::array()}, {"members", json::array()}};
  for (const StoreStatus& s : status.stores) {
    out["stores"].push_back({{"id", s.id},
                             {"address", s.address},
                             {"state", s.state},
                             {"version", s.version},
                             {"leaders", s.leaders},
                             {"regions", s.regions},
                             {"size", s.used},
                             {"capacity", s.capacity}});
    if (!s.progress) continue;
    const std::optional<uint64_t>& left = s.progress->left_seconds;
    out["stores"].back()["progress"] = {{"action", s.progress->action},
                                        {"done", s.progress->done},
                                        {"left_seconds", left ? json(*left) : json()}};
  }
  for (const MemberStatus& m : status.members) {
    out["members"].push_back(
        {{"name", m.name}, {"url", m.url}, {"leader", m.leader}, {"healthy", m.healthy}});
  }
  out["key_kinds"] = status.key_kinds;
  out["warnings"] = status.warnings;
  return out.dump(2) + "\n";
}

}  // namespace tikv::client
