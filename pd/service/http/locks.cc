// The old transactions that the lock patrol knows, and ending one.
#include <absl/strings/numbers.h>

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "lib/base/bytes.h"
#include "lib/base/status.h"
#include "pd/gc/lock_patrol.h"
#include "pd/service/http/api.h"
#include "protocol/grants.h"

namespace tikv::pd {
namespace {

constexpr size_t kMaxListedTransactions = 1000;

// Each transactional prefix of the grants, with the names that have it.
std::map<std::string, std::vector<std::string>> TenantsByPrefix(const AccessTable& table) {
  std::map<std::string, std::vector<std::string>> tenants;
  for (const Grant& grant : table.grants()) {
    for (const protocol::GrantedRange& range : protocol::RangesOf(grant)) {
      if (!range.raw) tenants[range.prefix].push_back(grant.name());
    }
  }
  return tenants;
}

// No granted prefix contains another, so only the one before the key can match.
Json TenantsOfKey(const std::map<std::string, std::vector<std::string>>& tenants,
                  const std::string& key) {
  auto it = tenants.upper_bound(key);
  if (it == tenants.begin() || !key.starts_with((--it)->first)) return Json::array();
  return it->second;
}

const char* StateOfTransaction(const OldTransaction::Key& key, const OldTransaction& txn) {
  if (txn.ending()) return "ending";
  return txn.pushed_ts > key.txn.start_ts ? "pushed" : "open";
}

Json ListingJson(const LockPatrol::Listing& listing, const AccessTable& table) {
  const auto tenants = TenantsByPrefix(table);
  Json list = Json::array();
  for (const auto& [key, txn] : listing.oldest) {
    const std::string& sample = *txn.keys.begin();
    list.push_back(
        {{"start_ts", key.txn.start_ts},
         {"primary", Hex(txn.primary)},
         {"key", Hex(sample)},
         {"pessimistic", key.pessimistic},
         {"ttl_ms", txn.ttl_ms},
         {"tenants", TenantsOfKey(tenants, sample)},
         {"state", StateOfTransaction(key, txn)},
         {"holds_log_at", txn.writes ? Json(std::max(key.txn.start_ts, txn.pushed_ts)) : Json()},
         {"error", txn.error}});
  }
  return {{"count", listing.count}, {"transactions", std::move(list)}};
}

LockPatrol* PatrolOrRefuse(Api& api, const CallPtr& call) {
  if (api.context().lock_patrol == nullptr) call->Message("this member has no lock patrol", 501);
  return api.context().lock_patrol;
}

void GetLocks(Api& api, const CallPtr& call) {
  LockPatrol* const patrol = PatrolOrRefuse(api, call);
  if (patrol == nullptr) return;
  const auto table = api.cluster().Read([](const ClusterState& s) { return s.access.contents(); });
  patrol->List(kMaxListedTransactions, [call,
                                        table](const absl::StatusOr<LockPatrol::Listing>& listing) {
    listing.ok() ? call->Reply(ListingJson(*listing, *table)) : call->Error(listing.status(), 409);
  });
}

void ResolveTransaction(Api& api, const CallPtr& call, Json& body) {
  uint64_t start_ts = 0;
  const bool has_primary = body.is_object() && body.contains("primary");
  const std::optional<std::string> primary = has_primary && body["primary"].is_string()
                                                 ? Unhex(body["primary"].get<std::string>())
                                                 : std::nullopt;
  if (!absl::SimpleAtoi(JsonMember(body, "start_ts", std::string()), &start_ts) ||
      has_primary != primary.has_value()) {
    return call->Message(
        "expected an object with \"start_ts\" as a decimal string, and optionally \"primary\" in "
        "hex",
        400);
  }
  if (LockPatrol* const patrol = PatrolOrRefuse(api, call)) {
    patrol->Doom(start_ts, primary, call->Then("The transaction is being ended.", 409));
  }
}

}  // namespace

void RegisterLockRoutes(Api& api) {
  api.Route("GET", "locks", Served::kCluster, GetLocks);
  api.Route("POST", "locks/resolve", Served::kCluster,
            WithBody(ResolveTransaction, /*typed=*/false));
}

}  // namespace tikv::pd
