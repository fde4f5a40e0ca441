#include "client/ctl/old_locks_command.h"

#include <absl/time/time.h>

#include <algorithm>
#include <chrono>
#include <nlohmann/json.hpp>
#include <thread>
#include <vector>

#include "client/ctl/cluster_status.h"
#include "lib/base/bytes.h"
#include "lib/base/status.h"
#include "protocol/timestamp.h"

namespace tikv::client {
namespace {

using nlohmann::json;

constexpr char kOldLocksPath[] = "/pd/api/v1/locks";

std::string DateOfLock(uint64_t ts) {
  const auto ms = static_cast<int64_t>(protocol::PhysicalMs(ts));
  return absl::FormatTime("%Y-%m-%dT%H:%M:%SZ", absl::FromUnixMillis(ms), absl::UTCTimeZone());
}

std::string TableOfTransactions(const json& listing, const DataFormat& format) {
  const auto key = [&](const json& txn, const char* name) {
    return format.Show(Unhex(TextAt(txn, name)).value_or(""));
  };
  std::vector<std::vector<std::string>> rows = {
      {"TRANSACTION", "STARTED", "TTL MS", "STATE", "HOLDS THE LOG AT", "TENANT", "PRIMARY"}};
  std::string notes;
  for (const json& txn : MemberOf(listing, "transactions")) {
    const uint64_t start_ts = NumberAt(txn, "start_ts"), held = NumberAt(txn, "holds_log_at");
    const json& tenants = MemberOf(txn, "tenants");
    rows.push_back({std::to_string(start_ts), DateOfLock(start_ts), CellOf(MemberOf(txn, "ttl_ms")),
                    TextAt(txn, "state"), held == 0 ? "-" : DateOfLock(held),
                    tenants.empty() ? "-" : ListOf(tenants), key(txn, "primary")});
    if (const std::string error = TextAt(txn, "error"); !error.empty()) {
      notes += fmt::format("PD cannot check transaction {}: {}\n", start_ts, Printable(error));
    }
  }
  if (const uint64_t count = NumberAt(listing, "count"); count >= rows.size()) {
    notes += fmt::format("{} others are not shown.\n", count - (rows.size() - 1));
  }
  return (rows.size() > 1 ? Align(rows) : "") + notes;
}

std::string WhatHoldsGc(const json& status) {
  std::string text;
  for (const json& scope : MemberOf(status, "scopes")) {
    const std::string keyspace = TextAt(scope, "keyspace");
    const std::string name = keyspace.empty() ? "GC" : "GC of keyspace " + keyspace;
    if (const std::string blocker = TextAt(scope, "blocked_by"); !blocker.empty()) {
      text += fmt::format("{} is held back by {}\n", name, Printable(blocker));
    }
    if (const std::string error = TextAt(scope, "error"); !error.empty()) {
      text += fmt::format("{} has failed: {}\n", name, Printable(error));
    }
  }
  return text;
}

// Has PD end the transaction, which a new leader must be told again.  Returns why its locks are
// still there, and NotFound once they are gone.
absl::StatusOr<std::string> AskToEnd(const PdApi& pd, const json& request, uint64_t start_ts) {
  const absl::Status asked = pd.Call("POST", "/pd/api/v1/locks/resolve", request).status();
  if (PdAnswered(asked, 404)) return NotFound("{}", Message(asked));
  RETURN_IF_ERROR(asked);
  ASSIGN_OR_RETURN(const json listing, pd.Read(kOldLocksPath));
  for (const json& txn : MemberOf(listing, "transactions")) {
    if (NumberAt(txn, "start_ts") == start_ts) return TextAt(txn, "error");
  }
  return std::string();
}

}  // namespace

absl::StatusOr<std::string> ShowOldTransactions(const PdApi& pd, const DataFormat& format) {
  ASSIGN_OR_RETURN(const json listing, pd.Read(kOldLocksPath));
  if (format.json) return Indented(listing);
  ASSIGN_OR_RETURN(const json gc, pd.Read("/pd/api/v1/gc/status"));
  return TableOfTransactions(listing, format) + WhatHoldsGc(gc);
}

absl::StatusOr<std::string> ResolveOldTransaction(const PdApi& pd, const DataFormat& format,
                                                  uint64_t start_ts,
                                                  const std::optional<std::string>& primary) {
  constexpr std::chrono::milliseconds kPollInterval{500};
  constexpr int kMaxFailedPolls = 60;
  json request = {{"start_ts", std::to_string(start_ts)}};
  if (primary) {
    ASSIGN_OR_RETURN(const std::string key, format.ParseValue(*primary));
    request["primary"] = Hex(key);
    // The listing escapes bytes that cannot be typed.
    ASSIGN_OR_RETURN(const json listing, pd.Read(kOldLocksPath));
    for (const json& txn : MemberOf(listing, "transactions")) {
      const std::string hex = TextAt(txn, "primary");
      if (NumberAt(txn, "start_ts") == start_ts && format.Show(Unhex(hex).value_or("")) == *primary)
        request["primary"] = hex;
    }
  }
  RETURN_IF_ERROR(AskToEnd(pd, request, start_ts).status());
  for (int failures = 0;; std::this_thread::sleep_for(kPollInterval)) {
    const absl::StatusOr<std::string> error = AskToEnd(pd, request, start_ts);
    if (absl::IsNotFound(error.status())) break;
    failures = error.ok() && error->empty() ? 0 : failures + 1;
    if (failures < kMaxFailedPolls) continue;
    return Aborted("transaction {} still has locks: {}", start_ts,
                   error.ok() ? *error : std::string(Message(error.status())));
  }
  if (format.json) return format.Ok().text;
  return fmt::format(
      "Transaction {} has no locks left.  It is rolled back, unless it had already committed.\n",
      start_ts);
}

}  // namespace tikv::client
