#include "e2e/sim/plan/plan.h"

#include <absl/strings/numbers.h>

#include <algorithm>
#include <array>

#include "e2e/sim/plan/names.h"

namespace tikv::sim {
namespace {

// In the order of the enumerations.
constexpr std::array<std::string_view, 3> kPolicies = {"uniform", "priorities", "fifo"};
constexpr std::array<std::string_view, 5> kDisasters = {"none", "lost-pd", "lost-stores", "drill",
                                                        "forced-pd"};
constexpr std::array<std::string_view, 13> kLoads = {
    "register", "append",      "set",       "counter",    "scan",       "timestamps", "safe-points",
    "bank",     "list-append", "long-fork", "write-skew", "lock-storm", "mixed"};
constexpr std::array<std::string_view, 34> kFaults = {
    "delay",        "drop",         "duplicate",       "reorder",
    "cut",          "cut-one-way",  "half-open",       "ring",
    "bridge",       "kill",         "power-cut",       "pause",
    "disk-full",    "disk-error",   "sync-error",      "bit-rot",
    "slow-disk",    "hung-disk",    "clock-drift",     "clock-ahead",
    "clock-behind", "resign-pd",    "transfer-leader", "split",
    "move-replica", "add-store",    "remove-store",    "add-pd",
    "remove-pd",    "engine-stall", "late-requests",   "merge",
    "damage",       "empty-disk"};
constexpr std::array<std::string_view, 5> kRoles = {"store", "pd", "client", "leader", "pd-leader"};

bool HasNumber(Role role) { return role <= Role::kClient; }

template <class E, size_t n>
void EnumField(config::Visitor& v, std::string_view name, E* value,
               const std::array<std::string_view, n>& names) {
  std::string text(names[static_cast<size_t>(*value)]);
  v.Field(name, text, {.one_of = {names.begin(), names.end()}});
  *value = static_cast<E>(std::find(names.begin(), names.end(), text) - names.begin());
}

void NodesField(config::Visitor& v, std::string_view name, std::vector<Node>* nodes) {
  std::vector<std::string> texts;
  for (const Node& node : *nodes) texts.push_back(NameOf(node));
  v.Field(name, texts);
  nodes->clear();
  for (const std::string& text : texts) nodes->push_back(ParseNode(text).value_or(Node{}));
}

}  // namespace

std::string_view NameOf(SchedulePolicy policy) { return kPolicies[static_cast<size_t>(policy)]; }
std::string_view NameOf(Load load) { return kLoads[static_cast<size_t>(load)]; }
std::string_view NameOf(Fault fault) { return kFaults[static_cast<size_t>(fault)]; }

std::string NameOf(const Node& node) {
  std::string name(kRoles[static_cast<size_t>(node.role)]);
  if (HasNumber(node.role)) name += "-" + std::to_string(node.number);
  return name;
}

std::optional<Node> ParseNode(std::string_view name) {
  for (size_t i = 0; i < kRoles.size(); ++i) {
    Node node{static_cast<Role>(i)};
    if (!HasNumber(node.role)) {
      if (name == kRoles[i]) return node;
      continue;
    }
    if (!name.starts_with(kRoles[i]) || name.substr(kRoles[i].size(), 1) != "-") continue;
    const std::string_view number = name.substr(kRoles[i].size() + 1);
    if (absl::SimpleAtoi({number.data(), number.size()}, &node.number) && node.number > 0) {
      return node;
    }
  }
  return std::nullopt;
}

bool Plan::transactional() const {
  return std::ranges::any_of(workloads, IsTransactional, &Workload::what);
}

void Options::Visit(config::Visitor& v) {
  v.Field("stores", stores, {.min = 1, .max = 20});
  v.Field("pd-members", pd_members, {.min = 1, .max = 9});
  v.Field("replicas", replicas, {.min = 1, .max = 9});
  v.Field("schedulers", schedulers);
  v.Field("merge-keys", merge_keys);
  v.Field("rule-changes", rule_changes, {.min = 0, .max = 100});
  v.Field("two-sites", two_sites);

  v.Field("tick", tick, {.min = 1e6});
  v.Field("heartbeat-ticks", heartbeat_ticks, {.min = 1});
  v.Field("election-ticks", election_ticks, {.min = 3});
  v.Field("lease-share", lease_share, {.min = 0, .max = 0.999});
  v.Field("mixed-timing", mixed_timing);
  v.Field("catch-up-budget", catch_up_budget);
  v.Field("check-interval", check_interval);
  v.Field("region-split-size", region_split_size, {.min = 256});
  v.Field("split-check-interval", split_check_interval, {.min = 1e6});
  v.Field("log-gc-threshold", log_gc_threshold, {.min = 1});
  v.Field("log-gc-count-limit", log_gc_count_limit, {.min = 1});
  v.Field("log-gc-interval", log_gc_interval, {.min = 1e6});
  v.Field("region-heartbeat-interval", region_heartbeat_interval, {.min = 1e6});
  v.Field("store-heartbeat-interval", store_heartbeat_interval, {.min = 1e6});
  v.Field("max-store-down", max_store_down, {.min = 1e6});
  v.Field("entry-batch-size", entry_batch_size);
  v.Field("apply-batch-size", apply_batch_size);
  v.Field("shards", shards, {.min = 1, .max = 16});
  v.Field("apply-workers", apply_workers, {.min = 1, .max = 16});
  v.Field("hibernate", hibernate);
  v.Field("max-sleep", max_sleep);
  v.Field("max-uncommitted-size", max_uncommitted_size, {.min = 1});
  v.Field("raft-log-segment-size", raft_log_segment_size, {.min = 65536});
  v.Field("raft-log-size-limit", raft_log_size_limit, {.min = 65536});
  v.Field("raft-log-cache-size", raft_log_cache_size);
  v.Field("slow-snapshot-rate", slow_snapshot_rate);
  v.Field("pd-keep-entries", pd_keep_entries);
  v.Field("tso-save-interval", tso_save_interval, {.min = 1e8});

  v.Field("lock-ttl", lock_ttl, {.min = 4e6});
  v.Field("max-lock-wait", max_lock_wait, {.min = 1e6});
  v.Field("lock-wait-bound", lock_wait_bound);
  v.Field("client-timeout", client_timeout, {.min = 1e7});
  v.Field("batch-keys", batch_keys, {.min = 1});
  v.Field("async-commit-window", async_commit_window, {.min = 1e6});
  v.Field("resolved-ts-interval", resolved_ts_interval);
  v.Field("watch", watch);
  v.Field("imports", imports);
  v.Field("careless", careless);
  v.Field("access-control", access_control);
  v.Field("patrol-interval", patrol_interval, {.min = 5e7});
  v.Field("memory-locks", memory_locks);
  v.Field("gc-lifetime", gc_lifetime);
  v.Field("gc-interval", gc_interval, {.min = 1e8});

  EnumField(v, "policy", &policy, kPolicies);
  v.Field("network-delay", network_delay);
  v.Field("network-jitter", network_jitter);
  v.Field("network-tail", network_tail, {.min = 0, .max = 1});
  v.Field("sync-time", sync_time);
  v.Field("clock-drift", clock_drift, {.min = 0, .max = 0.2});
  v.Field("clock-offset", clock_offset);
  v.Field("task-time", task_time);
  v.Field("preemptions", preemptions, {.min = 0, .max = 1});
  v.Field("cache-misses", cache_misses, {.min = 0, .max = 1});
  v.Field("background-delay", background_delay);
  v.Field("buggify", buggify);
  v.Field("rehearsals", rehearsals);

  v.Field("warm-up", warm_up);
  v.Field("storm", storm);
  v.Field("beyond-tolerance", beyond_tolerance);
  EnumField(v, "disaster", &disaster, kDisasters);
}

void Workload::Visit(config::Visitor& v) {
  EnumField(v, "what", &what, kLoads);
  v.Field("clients", clients, {.min = 1, .max = 1024});
  v.Field("keys", keys, {.min = 1});
  v.Field("ops-per-key", ops_per_key);
  v.Field("value-bytes", value_bytes);
  v.Field("pause", pause);
  v.Field("bursts", bursts);
  v.Field("max-ops", max_ops);
  v.Field("puts", puts, {.min = 0, .max = 1});
  v.Field("deletes", deletes, {.min = 0, .max = 1});
  v.Field("swaps", swaps, {.min = 0, .max = 1});
  v.Field("any-replica", any_replica, {.min = 0, .max = 1});
  v.Field("pessimistic", pessimistic, {.min = 0, .max = 1});
  v.Field("async-commits", async_commits, {.min = 0, .max = 1});
  v.Field("one-phase", one_phase, {.min = 0, .max = 1});
  v.Field("pipelined", pipelined, {.min = 0, .max = 1});
  v.Field("past-reads", past_reads, {.min = 0, .max = 1});
  v.Field("stale-reads", stale_reads, {.min = 0, .max = 1});
  v.Field("mishaps", mishaps, {.min = 0, .max = 1});
  v.Field("longest-hold", longest_hold);
  v.Field("locking-reads", locking_reads);
}

void Episode::Visit(config::Visitor& v) {
  EnumField(v, "what", &what, kFaults);
  v.Field("at", at);
  v.Field("lasts", lasts);
  NodesField(v, "whom", &whom);
  NodesField(v, "others", &others);
  v.Field("rate", rate, {.min = -1, .max = 1});
  v.Field("amount", amount);
  v.Field("amount-bytes", amount_bytes);
  v.Field("count", count, {.min = 1});
  v.Field("before-write", before_write);
  v.Field("before-sync", before_sync);
  v.Field("before-rare", before_rare);
  v.Field("reads-only", reads_only);
  v.Field("stream", stream);
}

}  // namespace tikv::sim
