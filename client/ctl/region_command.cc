#include "client/ctl/region_command.h"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "client/admin/typed_key.h"
#include "client/ctl/cluster_status.h"
#include "client/ctl/data_format.h"
#include "client/ctl/keyspace_command.h"
#include "client/driver/raw_codec.h"
#include "lib/base/bytes.h"
#include "lib/base/memcomparable.h"
#include "lib/base/status.h"

namespace tikv::client {
namespace {

using nlohmann::json;

constexpr const char* kOperatorsPath = "/pd/api/v1/operators";

// A boundary as the key that the user knows.  PD gives hex, and transactional keys encoded.
std::string ShownBoundary(const json& hex) {
  const std::string key = Unhex(CellOf(hex)).value_or("");
  std::string_view rest = key;
  const std::optional<std::string> decoded = DecodeMemcomparable(&rest);
  return "\"" + Printable(decoded && rest.empty() ? *decoded : key) + "\"";
}

// The stores of the region's replicas, each with what is unusual about it.
std::string ShownPeers(const json& region) {
  std::string out;
  for (const json& peer : MemberOf(region, "peers")) {
    out += (out.empty() ? "" : ",") + CellOf(MemberOf(peer, "store_id"));
    if (MemberOf(peer, "is_learner") == true) out += "(learner)";
    for (const json& down : MemberOf(region, "down_peers")) {
      if (MemberOf(down, "peer") == peer) out += "(down)";
    }
    for (const json& pending : MemberOf(region, "pending_peers")) {
      if (pending == peer) out += "(pending)";
    }
  }
  return out;
}

std::string RegionTable(const json& regions) {
  std::vector<std::vector<std::string>> rows;
  rows.push_back({"REGION", "LEADER", "STORES", "MIB", "KEYS", "START", "END"});
  for (const json& r : regions) {
    rows.push_back({CellOf(MemberOf(r, "id")), CellOf(MemberOf(MemberOf(r, "leader"), "store_id")),
                    ShownPeers(r), CellOf(MemberOf(r, "approximate_size")),
                    CellOf(MemberOf(r, "approximate_keys")),
                    ShownBoundary(MemberOf(r, "start_key")),
                    ShownBoundary(MemberOf(r, "end_key"))});
  }
  return Align(rows);
}

absl::StatusOr<std::string> ListRegions(const PdApi& pd, const RegionCommand& c) {
  std::string path = "/pd/api/v1/regions";
  if (c.store != 0) {
    // PD would list no regions for a mistyped id.
    RETURN_IF_ERROR(pd.Read(fmt::format("/pd/api/v1/store/{}", c.store)).status());
    path += fmt::format("/store/{}", c.store);
  }
  if (!c.check.empty()) path += "/check/" + c.check;
  ASSIGN_OR_RETURN(const json reply, pd.Read(path));
  const json& unsorted = MemberOf(reply, "regions");
  std::vector<json> regions(unsorted.begin(), unsorted.end());
  std::ranges::sort(regions, [](const json& a, const json& b) {
    return MemberOf(a, "start_key") < MemberOf(b, "start_key");
  });
  if (!c.json) return RegionTable(regions);
  return Indented({{"count", regions.size()}, {"regions", regions}});
}

absl::StatusOr<std::optional<uint32_t>> KeyspaceIdFor(const PdApi& pd, const RegionCommand& c) {
  if (c.keyspace.empty()) {
    return c.api == ApiVersion::kV2 ? std::optional<uint32_t>(0) : std::nullopt;
  }
  ASSIGN_OR_RETURN(const uint32_t id, FindKeyspaceId(pd, c.keyspace));
  return std::optional(id);
}

// The command's key as PD knows it, in hex.
absl::StatusOr<std::string> RegionKeyOf(const PdApi& pd, const RegionCommand& c) {
  ASSIGN_OR_RETURN(const std::string key, ParseTypedKey(c.key, c.hex));
  ASSIGN_OR_RETURN(const std::optional<uint32_t> keyspace, KeyspaceIdFor(pd, c));
  const RawCodec raw(keyspace ? ApiVersion::kV2 : c.api, keyspace.value_or(0));
  const KeyCodec codec = c.txn ? KeyCodec::ForTransactions(keyspace) : KeyCodec(raw);
  return Hex(codec.ToPd(codec.Key(key)));
}

absl::StatusOr<json> RegionAtKey(const PdApi& pd, const std::string& hex) {
  ASSIGN_OR_RETURN(const json reply,
                   pd.Read("/pd/api/v1/regions/key?format=hex&limit=1&key=" + hex));
  for (const json& region : MemberOf(reply, "regions")) {
    if (MemberOf(region, "start_key") <= json(hex)) return region;
  }
  return NotFound("PD knows no region for this key at the moment");
}

absl::StatusOr<std::string> ShowRegion(const PdApi& pd, const RegionCommand& c) {
  json region;
  if (c.verb == "show") {
    ASSIGN_OR_RETURN(region, pd.Read(fmt::format("/pd/api/v1/region/id/{}", c.id)));
  } else {
    ASSIGN_OR_RETURN(const std::string key, RegionKeyOf(pd, c));
    ASSIGN_OR_RETURN(region, RegionAtKey(pd, key));
  }
  return c.json ? Indented(region) : RegionTable(json::array({region}));
}

absl::StatusOr<std::string> SplitAtKey(const PdApi& pd, const RegionCommand& c) {
  // No default: transactional clients cannot use a region with a raw boundary.
  if (!c.txn && !c.raw) return InvalidArgument("say which API the key is for: --txn or --raw");
  ASSIGN_OR_RETURN(const std::string key, RegionKeyOf(pd, c));
  ASSIGN_OR_RETURN(const json region, RegionAtKey(pd, key));
  if (MemberOf(region, "start_key") == key) {
    return AlreadyExists("region {} already starts at this key", CellOf(MemberOf(region, "id")));
  }
  return pd.Change("POST", kOperatorsPath,
                   {{"name", "split-region"},
                    {"region_id", MemberOf(region, "id")},
                    {"policy", "usekey"},
                    {"keys", json::array({key})}},
                   c.json);
}

absl::StatusOr<std::string> ShowOperators(const PdApi& pd, const RegionCommand& c) {
  if (c.id != 0) {
    ASSIGN_OR_RETURN(const json latest, pd.Read(fmt::format("{}/{}", kOperatorsPath, c.id)));
    return c.json ? Indented(latest) : CellOf(latest) + "\n";
  }
  ASSIGN_OR_RETURN(const json running, pd.Read(fmt::format("{}?object=1", kOperatorsPath)));
  if (c.json) return Indented(running);
  std::vector<std::vector<std::string>> rows;
  rows.push_back({"REGION", "OPERATOR", "STEPS DONE", "CHANGE"});
  for (const json& op : running) {
    rows.push_back(
        {CellOf(MemberOf(op, "region_id")), CellOf(MemberOf(op, "desc")),
         fmt::format("{}/{}", CellOf(MemberOf(op, "current_step")), MemberOf(op, "steps").size()),
         CellOf(MemberOf(op, "brief"))});
  }
  return Align(rows);
}

json OperatorFor(const RegionCommand& c) {
  if (c.verb == "merge") {
    return {{"name", "merge-region"}, {"source_region_id", c.id}, {"target_region_id", c.target}};
  }
  json body = {{"name", c.verb}, {"region_id", c.id}};
  if (c.verb == "split") {
    body.update({{"name", "split-region"}, {"policy", "scan"}});
  } else if (c.verb == "transfer-peer") {
    body.update({{"from_store_id", c.store}, {"to_store_id", c.to_store}});
  } else {
    body[c.verb == "transfer-leader" ? "to_store_id" : "store_id"] = c.store;
  }
  return body;
}

}  // namespace

absl::StatusOr<std::string> RunRegion(const PdApi& pd, const RegionCommand& c) {
  if (c.verb == "list") return ListRegions(pd, c);
  if (c.verb == "show" || c.verb == "key") return ShowRegion(pd, c);
  if (c.verb == "split-at") return SplitAtKey(pd, c);
  if (c.verb == "operators") return ShowOperators(pd, c);
  if (c.verb == "cancel") {
    return pd.Change("DELETE", fmt::format("{}/{}", kOperatorsPath, c.id), nullptr, c.json);
  }
  return pd.Change("POST", kOperatorsPath, OperatorFor(c), c.json);
}

}  // namespace tikv::client
