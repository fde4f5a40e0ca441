#include "pd/core/config_keys.h"

#include <nlohmann/json.hpp>

#include "lib/base/status.h"

namespace tikv::pd {
namespace {

using config::KeyRule;
using config::NoEffect;
using config::Renamed;
using config::Unsafe;
using config::Works;

std::vector<KeyRule> MemberRules() {
  return {
      Works("name", "name of this member; empty: `pd-` and the host name"),
      Works("data-dir", "folder of the member's data; empty: `default.` and the name"),
      Works("client-urls", "where clients connect"),
      Works("peer-urls", "where other members connect"),
      Works("advertise-client-urls", "what clients are told; empty: `client-urls`"),
      Works("advertise-peer-urls", "what other members are told; empty: `peer-urls`"),
      Works("initial-cluster", "the founding members as `name=peer URL,...`; empty: this one"),
      Works("initial-cluster-state",
            "`existing`: with an empty data folder, refuse to found a cluster; use `join`"),
      Works("initial-cluster-token", "keeps apart clusters that are founded at the same time"),
      Works("join", "client URLs of a running cluster to join"),
      Works("force-new-cluster", "continue alone after the majority of members is lost for good"),
      Works("tso-save-interval", "how far ahead of the clock timestamps are reserved on disk"),
      Works("tso-update-physical-interval", "how often the clock part of timestamps advances"),
      Works("quota-backend-bytes", "size of the metadata above which puts fail with NOSPACE"),
      Works("auto-compaction-mode", "`periodic` or `revision`"),
      Works("auto-compaction-retention",
            "history of the metadata to keep: a duration or a number of hours; in mode `revision` "
            "a number of revisions; 0: all"),
      Works("tick-interval", "tick of the members' Raft clock"),
      Works("election-interval",
            "a member campaigns after this long without a leader; at least five ticks, and six "
            "if that is more than the default"),
      Works("max-request-bytes", "a larger request fails with RESOURCE_EXHAUSTED"),
      Works("security.cacert-path", "PEM file of the trusted certificate authorities"),
      Works("security.cert-path", "this member's certificate; empty: no TLS"),
      Works("security.key-path", "its private key"),
      Works("security.cert-allowed-cn", "common names that may connect; empty: all"),
      Works("log.level",
            "`debug`, `info`, `warn`, `error` or `fatal`; an online change lasts until the leader "
            "restarts"),
      Works("log.format", "`text` or `json`"),
      Works("log.disable-timestamp", "leave the time out of log lines"),
      Works("log.file.filename", "empty: standard error"),
      Works("log.file.max-size", "MiB at which the file is rotated"),
      Works("log.file.max-days", "older files are deleted; 0: no limit"),
      Works("log.file.max-backups", "rotated files to keep; 0: all"),
      Works("keyspace.pre-alloc", "names of keyspaces that the leader creates if they are missing"),
      Works("keyspace.wait-region-split",
            "answer the creation of a keyspace only once it has regions of its own"),
      Works("keyspace.wait-region-split-timeout", "how long that may take"),
      Works("keyspace.check-region-split-interval", "how often it is checked meanwhile"),

      Renamed("log-file", "log.file.filename"),
      Renamed("log-level", "log.level"),

      Unsafe("security.encryption.data-encryption-method",
             "encryption at rest is not built, so data would be stored as plain text; use an "
             "encrypted disk",
             {"plaintext", ""}),
      NoEffect("security.encryption.data-key-rotation-period", "encryption at rest is not built"),
      NoEffect("security.encryption.master-key.type", "encryption at rest is not built",
               {"plaintext"}),
      NoEffect("security.encryption.master-key.{key-id,region,endpoint,path}",
               "encryption at rest is not built"),
      NoEffect("security.redact-info-log", "PD never writes keys or values of users to its log",
               {"false", "true", "marker"}),
      NoEffect("lease", "the leader's lease follows from election-interval"),
      NoEffect("enable-prevote", "pre-vote is always on", {"true"}),
      NoEffect("enable-grpc-gateway", "etcd's JSON gateway is always on", {"true"}),
      NoEffect("enable-local-tso", "there are no timestamps per data center", {"false"}),
      NoEffect("labels", "labels of members only serve timestamps per data center"),
      NoEffect("{max-concurrent-tso-proxy-streamings,tso-proxy-recv-from-client-timeout}",
               "there is no separate timestamp service to proxy for"),
      NoEffect("micro-service.{enable-scheduling-fallback,enable-tso-dynamic-switching,"
               "enable-resource-manager-fallback}",
               "PD does not run as microservices"),
      NoEffect("keyspace.meta-service-groups", "PD itself keeps the metadata of all keyspaces"),
      NoEffect("metric.address", "metrics are not pushed; let Prometheus scrape /metrics", {""}),
      NoEffect("metric.{job,interval}", "metrics are not pushed; let Prometheus scrape /metrics"),
      NoEffect("log.{development,disable-caller}", "log lines have a fixed set of fields",
               {"false"}),
      NoEffect("log.{disable-stacktrace,disable-error-verbose}", "log lines have no stack traces",
               {"true"}),
      NoEffect("log.{sampling,error-output-path,timeout}", "it tunes the original's log library"),
      NoEffect("log.file.{compression,is-buffered,buffer-size,buffer-flush-interval}",
               "log files are written by a thread of their own and are not compressed"),
      NoEffect("dashboard.{tidb-cacert-path,tidb-cert-path,tidb-key-path,public-path-prefix,"
               "internal-proxy,enable-telemetry,enable-experimental,disable-custom-prom-addr}",
               "there is no TiDB Dashboard"),
      NoEffect("controller.{degraded-mode-wait-duration,ltb-max-wait-duration,"
               "ltb-token-rpc-max-delay,enable-controller-trace-log,request-unit}",
               "resource groups are stored but not throttled"),
  };
}

std::vector<KeyRule> ClusterRules() {
  return {
      Works("replication.max-replicas", "replicas of each region"),
      Works("replication.location-labels", "labels that say where a store is, the widest first"),
      Works("replication.isolation-level",
            "replicas must differ in this label, even if one stays missing"),
      Works("replication.strictly-match-label",
            "refuse a store, also at its restart, and a change of its labels unless they are "
            "exactly `location-labels`"),
      Works("label-property.reject-leader",
            "labels (`key`, `value`) of stores that are given no leaders, not even on request, and "
            "hand over those that they win in an election"),
      Works("schedule.max-snapshot-count",
            "a store with more snapshots in flight takes no new replica"),
      Works("schedule.max-pending-peer-count", "nor does one with more lagging replicas"),
      Works("schedule.patrol-region-interval", "the checkers look at 128 regions per interval"),
      Works("schedule.max-store-down-time", "a silent store's replicas are replaced after this"),
      Works("schedule.max-store-preparing-time", "a new store shows as Preparing at most so long"),
      Works("schedule.leader-schedule-limit", "leader transfers at a time"),
      Works("schedule.leader-schedule-policy", "balance leaders by `count` or by `size`"),
      Works("schedule.region-schedule-limit", "region moves at a time"),
      Works("schedule.replica-schedule-limit", "replica repairs at a time"),
      Works("schedule.hot-region-schedule-limit", "moves of hot regions at a time"),
      Works("schedule.store-limit",
            "by store id: replicas added (`add-peer`) and removed (`remove-peer`) per minute"),
      Works("schedule.store-balance-rate", "both rates for stores that `store-limit` leaves out"),
      Works("schedule.tolerant-size-ratio",
            "by how many average regions stores may differ; 0: by the size of the cluster"),
      Works("schedule.low-space-ratio", "a fuller store takes no new replica"),
      Works("schedule.enable-remove-down-replica", "replace the replicas of silent stores"),
      Works("schedule.enable-replace-offline-replica", "empty stores that are being removed"),
      Works("schedule.enable-make-up-replica", "add missing replicas"),
      Works("schedule.enable-remove-extra-replica", "remove surplus replicas"),
      Works("schedule.enable-location-replacement", "move replicas to better isolated stores"),
      Works("schedule.disable-{remove-down-replica,replace-offline-replica,make-up-replica,"
            "remove-extra-replica,location-replacement}",
            "older spellings: the opposite of the five keys above"),
      Works("schedule.enable-joint-consensus", "exchange replicas in one joint configuration"),
      Works("schedule.enable-tikv-split-region", "let regions split"),
      Works("schedule.halt-scheduling", "stop all checkers and schedulers"),
      Works("schedule.schedulers",
            "schedulers (`type`, `args`, `disable`) beside the default ones; online, use "
            "`/pd/api/v1/schedulers`"),
      Works("schedule.schedulers-v2", "the whole list instead, as PD shows it"),
      Works("pd-server.max-gap-reset-ts", "how far ahead `admin/reset-ts` may move timestamps"),
      Works("pd-server.block-safe-point-v1",
            "refuse UpdateGCSafePoint and UpdateServiceGCSafePoint"),
      Works("cluster-version", "raised by PD to the lowest version of all stores"),

      Unsafe("replication-mode.replication-mode",
             "dr-auto-sync is not built, so a write would be acknowledged before the second data "
             "center has it",
             {"majority", ""}),
      NoEffect("replication-mode.dr-auto-sync.{label-key,primary,dr,primary-replicas,dr-replicas,"
               "wait-store-timeout,wait-recover-timeout,pause-region-split}",
               "dr-auto-sync is not built"),
      NoEffect("replication.{enable-placement-rules,enable-placement-rules-cache}",
               "placement rules are not built; max-replicas and location-labels decide", {"false"}),
      NoEffect("schedule.{max-merge-region-size,max-merge-region-keys,merge-schedule-limit}",
               "regions are not merged", {"0"}),
      NoEffect("schedule.{split-merge-interval,enable-one-way-merge,enable-cross-table-merge}",
               "regions are not merged"),
      NoEffect("schedule.{enable-witness,witness-schedule-limit,switch-witness-interval}",
               "there are no witnesses", {"false"}),
      NoEffect("schedule.{affinity-schedule-limit,max-affinity-merge-region-size}",
               "there are no affinity groups", {"0"}),
      NoEffect("schedule.split-scatter-schedule-limit", "regions are not scattered after a split",
               {"0"}),
      NoEffect("schedule.scheduler-max-waiting-operator",
               "operators start at once or are dropped; none waits"),
      NoEffect("schedule.patrol-region-worker-count", "one thread checks regions", {"1"}),
      NoEffect("schedule.region-score-formula-version", "stores are scored by formula v2", {"v2"}),
      NoEffect("schedule.high-space-ratio", "only formula v1 uses it"),
      NoEffect("schedule.{store-limit-mode,store-limit-version}", "store limits are fixed rates",
               {"manual", "v1"}),
      NoEffect("schedule.{hot-region-cache-hits-threshold,max-movable-hot-peer-size}",
               "hot regions are judged by their last heartbeat, and only their leaders move"),
      NoEffect("schedule.{hot-regions-write-interval,hot-regions-reserved-days}",
               "no history of hot regions is kept", {"0"}),
      NoEffect("schedule.slow-store-evicting-affected-store-ratio-threshold",
               "there is no evict-slow-trend scheduler"),
      NoEffect("schedule.{enable-diagnostic,enable-heartbeat-breakdown-metrics}", "it is always on",
               {"true"}),
      NoEffect("schedule.{enable-debug-metrics,enable-heartbeat-concurrent-runner}",
               "it is always off", {"false"}),
      NoEffect("schedule.disable-raft-learner", "new replicas always start as learners", {"false"}),
      NoEffect("schedule.schedulers-payload", "use /pd/api/v1/scheduler-config"),
      NoEffect("pd-server.use-region-storage", "regions are always cached on the local disk",
               {"true"}),
      NoEffect("pd-server.key-type", "only region merge and placement rules use it"),
      NoEffect("pd-server.{metric-storage,dashboard-address}", "there is no TiDB Dashboard",
               {"", "none"}),
      NoEffect("pd-server.runtime-services", "there are no plug-in services", {"", "[]"}),
      NoEffect("pd-server.{flow-round-by-digit,trace-region-flow}",
               "the traffic of regions is always recorded exactly"),
      NoEffect("pd-server.min-resolved-ts-persistence-interval",
               "the minimum resolved timestamp is kept in memory"),
      NoEffect("pd-server.{server-memory-limit,server-memory-limit-gc-trigger,enable-gogc-tuner,"
               "gc-tuner-threshold}",
               "it tunes Go's garbage collector"),
  };
}

config::Literal ScalarLiteral(const nlohmann::ordered_json& value) {
  if (value.is_boolean()) return {value.get<bool>()};
  if (value.is_string()) return {value.get<std::string>()};
  if (value.is_number_integer()) return {value.get<int64_t>()};
  return {value.dump()};
}

}  // namespace

const config::KeyTable& ConfigKeys() {
  static const config::KeyTable* const kKeys = [] {
    std::vector<KeyRule> rules = MemberRules();
    for (KeyRule& rule : ClusterRules()) rules.push_back(std::move(rule));
    return new config::KeyTable(std::move(rules));
  }();
  return *kKeys;
}

absl::Status ReviewChanges(const config::KeyTable& keys, const std::string& prefix,
                           const nlohmann::ordered_json& before,
                           const nlohmann::ordered_json& after, std::vector<std::string>* notes) {
  static const auto* const kNothing = new nlohmann::ordered_json();
  for (const auto& [name, value] : after.items()) {
    const nlohmann::ordered_json& old = before.contains(name) ? before.at(name) : *kNothing;
    if (old == value) continue;
    const std::string key = prefix + name;
    const KeyRule* rule = keys.Find(key);
    if (rule == nullptr && value.is_object()) {
      RETURN_IF_ERROR(ReviewChanges(keys, key + ".", old, value, notes));
    } else if (rule == nullptr) {
      notes->push_back(fmt::format("{} has no effect: PD does not know it", key));
    } else if (rule->kind != KeyRule::Kind::kWorks) {
      config::Table one;
      RETURN_IF_ERROR(config::InsertDotted(key, ScalarLiteral(value), &one));
      ASSIGN_OR_RETURN(const config::Findings findings, keys.Review("", &one));
      notes->insert(notes->end(), findings.no_effect.begin(), findings.no_effect.end());
    }
  }
  return absl::OkStatus();
}

void ListJsonKeys(const config::KeyTable& keys, const std::string& prefix,
                  const nlohmann::ordered_json& object, std::vector<config::KeyInfo>* out) {
  for (const auto& [name, value] : object.items()) {
    if (value.is_object() && keys.Find(prefix + name) == nullptr) {
      ListJsonKeys(keys, prefix + name + ".", value, out);
    } else {
      const bool is_switch = value == "true" || value == "false";
      out->push_back({prefix + name, true, is_switch ? value.get<std::string>() : value.dump()});
    }
  }
}

}  // namespace tikv::pd
