#include "pd/core/config_keys.h"

#include <nlohmann/json.hpp>

#include "lib/base/status.h"
#include "lib/encryption/config.h"

namespace tikv::pd {
namespace {

using config::KeyRule;
using config::NoEffect;
using config::Renamed;
using config::Works;

std::vector<KeyRule> MemberRules() {
  return {
      Works("name", "name of this member; empty: `pd-` followed by the host name"),
      Works("data-dir", "data directory; empty: `default.` followed by the member's name"),
      Works("client-urls", "listen URLs for clients"),
      Works("peer-urls", "listen URLs for other members"),
      Works("advertise-client-urls", "URLs advertised to clients; empty: `client-urls`"),
      Works("advertise-peer-urls", "URLs advertised to other members; empty: `peer-urls`"),
      Works("initial-cluster", "initial members, as `name=peer URL,...`; empty: only this member"),
      Works("initial-cluster-state",
            "`existing`: refuse to bootstrap a cluster if the data directory is empty; use `join` "
            "to add a member"),
      Works("initial-cluster-token",
            "distinguishes clusters that are bootstrapped at the same time"),
      Works("join", "client URLs of a running cluster to join"),
      Works("force-new-cluster",
            "restart as a single-member cluster after a majority of members is permanently lost; "
            "acts only at the first start that has it"),
      Works("hold-cluster-format",
            "while any member has it, the cluster format does not rise, so that an upgrade can be "
            "undone"),
      Works("lock-patrol-interval",
            "how often PD looks after old locks; an open transaction holds watches and backups "
            "back for a few times as long"),
      Works("tso-save-interval", "how far ahead of the clock timestamps are reserved on disk"),
      Works("tso-update-physical-interval", "how often the physical part of timestamps advances"),
      Works("quota-backend-bytes", "metadata size above which puts fail with NOSPACE"),
      Works("auto-compaction-mode", "`periodic` or `revision`"),
      Works("auto-compaction-retention",
            "metadata history to keep: a duration or a number of hours, or in `revision` mode a "
            "number of revisions; 0: all"),
      Works("tick-interval", "length of a Raft tick between members"),
      Works("election-interval",
            "a member starts an election after this long without a leader; at least five ticks, or "
            "six if that is longer than the default"),
      Works("max-connections",
            "maximum connections to the client port; 0: [follows the memory](limits.md)"),
      Works("max-request-bytes",
            "maximum request size; larger requests fail with RESOURCE_EXHAUSTED"),
      Works("security.cacert-path", "PEM file of the trusted certificate authorities"),
      Works("security.cert-path", "this member's certificate; empty: no TLS"),
      Works("security.key-path", "private key of this member's certificate"),
      Works("security.cert-allowed-cn",
            "certificate names that may connect; both this and cert-allowed-san empty: all"),
      Works("security.cert-allowed-san",
            "subject alternative names (URI, DNS or IP) that may connect too"),
      Works("security.member-cn",
            "certificate names that may use the peer port, join, and act as a store; empty: all"),
      Works("log.level",
            "`debug`, `info`, `warn`, `error` or `fatal`; an online change lasts until the leader "
            "restarts"),
      Works("log.format", "`text` or `json`"),
      Works("log.disable-timestamp", "omit the timestamp from log lines"),
      Works("log.file.filename", "log file; empty: standard error"),
      Works("log.file.max-size", "size in MiB at which the log file is rotated"),
      Works("log.file.max-days", "days to keep rotated log files; 0: no limit"),
      Works("log.file.max-backups", "number of rotated log files to keep; 0: no limit"),
      Works("keyspace.pre-alloc", "names of keyspaces that the leader creates if they are missing"),
      Works("keyspace.wait-region-split",
            "when creating a keyspace, wait until its regions are split off before responding"),
      Works("keyspace.wait-region-split-timeout", "timeout for `wait-region-split`"),
      Works("keyspace.check-region-split-interval", "polling interval for `wait-region-split`"),

      Renamed("log-file", "log.file.filename"),
      Renamed("log-level", "log.level"),

      NoEffect("security.redact-info-log", "PD never logs user keys or values",
               {"false", "true", "marker"}),
      NoEffect("lease", "the leader's lease is derived from election-interval"),
      NoEffect("enable-prevote", "pre-vote is always on", {"true"}),
      NoEffect("enable-grpc-gateway", "etcd's JSON gateway is always on", {"true"}),
      NoEffect("enable-local-tso", "local (per data center) TSO is not implemented", {"false"}),
      NoEffect("labels", "member labels are only used by local TSO"),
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
      NoEffect("log.{sampling,error-output-path,timeout}",
               "it tunes upstream PD's logging library"),
      NoEffect("log.file.{compression,is-buffered,buffer-size,buffer-flush-interval}",
               "log files are written by a dedicated thread and are not compressed"),
      NoEffect("dashboard.{tidb-cacert-path,tidb-cert-path,tidb-key-path,public-path-prefix,"
               "internal-proxy,enable-telemetry,enable-experimental,disable-custom-prom-addr}",
               "there is no TiDB Dashboard"),
      NoEffect("controller.{degraded-mode-wait-duration,ltb-max-wait-duration,"
               "ltb-token-rpc-max-delay,enable-controller-trace-log,request-unit}",
               "set these through /resource-manager/api/v1/config/controller"),
  };
}

std::vector<KeyRule> ClusterRules() {
  return {
      Works("replication.max-replicas", "number of replicas of each region"),
      Works("replication.location-labels",
            "store labels that describe the topology, from the widest (such as zone) to the "
            "narrowest"),
      Works("replication.isolation-level",
            "replicas must differ in this label, even if that leaves a region short of replicas"),
      Works("replication.enable-placement-rules",
            "apply [placement rules](../operate/placement.md); `false`: the three keys above place "
            "all regions"),
      Works("replication.strictly-match-label",
            "reject store registrations (including restarts) and label changes unless the labels "
            "are exactly `location-labels`"),
      Works("label-property.reject-leader",
            "labels (`key`, `value`) of stores that must not hold leaders: PD transfers none to "
            "them, even on request, and moves away any that they win in an election"),
      Works("schedule.max-snapshot-count",
            "a store with more snapshots in flight than this gets no new replicas"),
      Works("schedule.max-pending-peer-count",
            "a store with more lagging replicas than this gets no new replicas"),
      Works("schedule.patrol-region-interval", "the checkers inspect 128 regions per interval"),
      Works("schedule.max-store-down-time",
            "the replicas of an unresponsive store are replaced after this time"),
      Works("schedule.max-store-preparing-time",
            "maximum time that a new store stays in the Preparing state"),
      Works("schedule.leader-schedule-limit", "maximum concurrent leader transfers"),
      Works("schedule.leader-schedule-policy", "balance leaders by `count` or by `size`"),
      Works("schedule.region-schedule-limit", "maximum concurrent region moves"),
      Works("schedule.replica-schedule-limit", "maximum concurrent replica repairs"),
      Works("schedule.hot-region-schedule-limit", "maximum concurrent hot region moves"),
      Works("schedule.hot-region-cache-hits-threshold", "heartbeats a hot region waits to move"),
      Works("schedule.max-movable-hot-peer-size", "largest hot peer that is moved, in MiB"),
      Works("schedule.merge-schedule-limit", "maximum concurrent merges; 0: only on request"),
      Works("schedule.max-merge-region-size",
            "regions up to this size, in MiB, are merged into a neighbor; 0: none"),
      Works("schedule.max-merge-region-keys",
            "regions with more keys are not merged; 0: 10,000 per MiB of `max-merge-region-size`"),
      Works("schedule.split-merge-interval",
            "how long a region is not merged after a split or a change of PD's leader"),
      Works("schedule.enable-one-way-merge", "merge a region only into the one that follows it"),
      Works("schedule.enable-cross-table-merge", "merge regions of different TiDB tables"),
      Works("pd-server.key-type",
            "`raw` or `txn`: keys do not belong to tables, so merges ignore table boundaries; "
            "`raw`: the keys of placement rules are not encoded"),
      Works("schedule.store-limit",
            "per store id, the replicas that may be added (`add-peer`) and removed (`remove-peer`) "
            "per minute"),
      Works("schedule.store-balance-rate",
            "default for both rates, for stores not listed in `store-limit`; 0: moves are "
            "[limited in bytes](../operate/scaling.md#how-fast-data-moves)"),
      Works("schedule.tolerant-size-ratio",
            "tolerated size difference between stores, in multiples of the average region size; 0: "
            "derived from the cluster size"),
      Works("schedule.low-space-ratio",
            "a store whose disk usage exceeds this ratio gets no new replicas"),
      Works("schedule.enable-remove-down-replica", "replace the replicas of stores that are down"),
      Works("schedule.enable-replace-offline-replica",
            "move replicas off stores that are being removed"),
      Works("schedule.enable-make-up-replica", "add missing replicas"),
      Works("schedule.enable-remove-extra-replica", "remove surplus replicas"),
      Works("schedule.enable-location-replacement", "move replicas to better isolated stores"),
      Works("schedule.disable-{remove-down-replica,replace-offline-replica,make-up-replica,"
            "remove-extra-replica,location-replacement}",
            "older spellings: the opposite of the five keys above"),
      Works("schedule.enable-joint-consensus", "swap replicas atomically with joint consensus"),
      Works("schedule.enable-tikv-split-region", "allow regions to split"),
      Works("schedule.halt-scheduling", "stop all checkers and schedulers"),
      Works("schedule.schedulers",
            "schedulers (`type`, `args`, `disable`) in addition to the default ones; to change "
            "them online, use `/pd/api/v1/schedulers`"),
      Works("schedule.schedulers-v2",
            "the complete list of schedulers, as PD reports it; an alternative to `schedulers`"),
      Works("pd-server.max-gap-reset-ts", "how far ahead `admin/reset-ts` may move timestamps"),
      Works("pd-server.block-safe-point-v1",
            "refuse UpdateGCSafePoint and UpdateServiceGCSafePoint"),
      Works("gc.lifetime",
            "how long old versions stay readable before PD [collects "
            "them](../operate/deleting-data.md#garbage-collection); empty or `0s`: off"),
      Works("gc.min-lifetime", "the shortest lifetime that PD accepts; lower it only for tests"),
      Works("gc.run-interval", "time between the starts of two runs; at most the lifetime"),
      Works("gc.client-wait-time",
            "how long a run waits for clients to learn of a new safe point; client-go needs up to "
            "100 s"),
      Works("replication-mode.replication-mode",
            "`majority`, or `dr-auto-sync` for [two data "
            "centers](../operate/zones.md#two-data-centers)"),
      Works("replication-mode.dr-auto-sync.label-key", "the store label that names the site"),
      Works("replication-mode.dr-auto-sync.primary", "its value in the primary site"),
      Works("replication-mode.dr-auto-sync.dr", "its value in the disaster recovery site"),
      Works("replication-mode.dr-auto-sync.wait-store-timeout",
            "how long writes wait for a site before a majority is enough; less than 3 s counts as "
            "3 s"),
      Works("replication-mode.dr-auto-sync.wait-recover-timeout",
            "the shortest time in the state `async`"),
      Works("replication-mode.dr-auto-sync.pause-region-split",
            "regions split only in the state `sync`"),
      Works("cluster-version", "raised by PD to the lowest version of all stores"),
  };
}

std::vector<KeyRule> UnsupportedClusterRules() {
  return {
      NoEffect("replication-mode.dr-auto-sync.{primary-replicas,dr-replicas}",
               "placement rules say how many replicas each site has", {"0"}),
      NoEffect("replication.enable-placement-rules-cache", "the fit of a region is never cached",
               {"false"}),
      NoEffect("schedule.{enable-witness,witness-schedule-limit,switch-witness-interval}",
               "there are no witnesses", {"false"}),
      NoEffect("schedule.{affinity-schedule-limit,max-affinity-merge-region-size}",
               "there are no affinity groups", {"0"}),
      NoEffect("schedule.split-scatter-schedule-limit", "regions are not scattered after a split",
               {"0"}),
      NoEffect("schedule.scheduler-max-waiting-operator",
               "operators start immediately or are dropped; there is no waiting queue"),
      NoEffect("schedule.patrol-region-worker-count", "one thread checks regions", {"1"}),
      NoEffect("schedule.region-score-formula-version", "stores are scored by formula v2", {"v2"}),
      NoEffect("schedule.high-space-ratio", "only formula v1 uses it"),
      NoEffect("schedule.{store-limit-mode,store-limit-version}", "store limits are fixed rates",
               {"manual", "v1"}),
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
    for (KeyRule& rule : encryption::Config::KeyRules()) rules.push_back(std::move(rule));
    for (KeyRule& rule : ClusterRules()) rules.push_back(std::move(rule));
    for (KeyRule& rule : UnsupportedClusterRules()) rules.push_back(std::move(rule));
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
      notes->push_back(fmt::format("{} has no effect: unknown key", key));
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
