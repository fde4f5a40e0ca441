#include "pd/node/config.h"

#include <absl/strings/numbers.h>
#include <unistd.h>

#include <algorithm>
#include <map>

#include "lib/base/status.h"
#include "lib/config/units.h"
#include "lib/log/level.h"
#include "pd/core/config_keys.h"
#include "pd/core/keyspace.h"

namespace tikv::pd {
namespace {

std::string HostName() {
  char name[256] = {};
  return gethostname(name, sizeof(name) - 1) == 0 ? name : "localhost";
}

// The scheme and the files must agree: a server that speaks plainly where TLS is expected, or the
// other way round, is found out by nobody until it matters.
absl::Status CheckUrls(std::string_view what, std::string_view urls, bool tls) {
  if (SplitCommas(urls).empty()) return InvalidArgument("{} must not be empty", what);
  for (const std::string& url : SplitCommas(urls)) {
    const std::string address = HostPort(url);
    if (address == url || address.find(':') == std::string::npos) {
      return InvalidArgument("{}: \"{}\": expected http://host:port or https://host:port", what,
                             url);
    }
    if (url.starts_with("https://") && !tls) {
      return InvalidArgument("{}: \"{}\" needs security.cert-path and security.key-path", what,
                             url);
    }
    if (url.starts_with("http://") && tls) {
      return InvalidArgument("{}: \"{}\" must begin with https:// when a certificate is configured",
                             what, url);
    }
  }
  return absl::OkStatus();
}

}  // namespace

void NodeConfig::Security::Visit(config::Visitor& v) {
  v.Field("cacert-path", cacert_path);
  v.Field("cert-path", cert_path);
  v.Field("key-path", key_path);
  v.Field("cert-allowed-cn", cert_allowed_cn);
  v.Field("cert-allowed-san", cert_allowed_san);
  v.Field("member-cn", member_cn);
  v.Field("redact-info-log", redact_info_log,
          {.one_of = {"false", "true", "marker"}, .or_bool = true});
  v.Section("encryption", encryption);
}

void NodeConfig::Log::File::Visit(config::Visitor& v) {
  v.Field("filename", filename);
  v.Field("max-size", max_size);
  v.Field("max-days", max_days);
  v.Field("max-backups", max_backups);
}

void NodeConfig::Log::Visit(config::Visitor& v) {
  v.Field("level", level,
          {.one_of = {"debug", "info", "warn", "error", "fatal"},
           .aliases = {{"", "info"},
                       {"trace", "debug"},
                       {"warning", "warn"},
                       {"critical", "fatal"},
                       {"panic", "fatal"}}});
  v.Field("format", format,
          {.one_of = {"text", "json"}, .aliases = {{"", "text"}, {"console", "text"}}});
  v.Field("disable-timestamp", disable_timestamp);
  v.Section("file", file);
}

void NodeConfig::Metric::Visit(config::Visitor& v) {
  v.Field("job", job);
  v.Field("interval", interval);
  v.Field("address", address);
}

void NodeConfig::Keyspaces::Visit(config::Visitor& v) {
  v.Field("pre-alloc", pre_alloc);
  v.Field("wait-region-split", wait_region_split);
  v.Field("wait-region-split-timeout", wait_region_split_timeout);
  v.Field("check-region-split-interval", check_region_split_interval, {.min = 1e6});
}

const config::KeyTable& NodeConfig::Keys() { return ConfigKeys(); }

void NodeConfig::Visit(config::Visitor& v) {
  v.Field("name", name);
  v.Field("data-dir", data_dir);
  v.Field("client-urls", client_urls);
  v.Field("peer-urls", peer_urls);
  v.Field("advertise-client-urls", advertise_client_urls);
  v.Field("advertise-peer-urls", advertise_peer_urls);
  v.Field("initial-cluster", initial_cluster);
  v.Field("initial-cluster-state", initial_cluster_state,
          {.one_of = {"new", "existing"}, .aliases = {{"", "new"}}});
  v.Field("initial-cluster-token", initial_cluster_token);
  v.Field("join", join);
  v.Field("force-new-cluster", force_new_cluster);
  v.Field("hold-cluster-format", hold_cluster_format);
  v.Field("lock-patrol-interval", lock_patrol_interval, {.min = 1e8, .max = 3.6e12});
  v.Field("lease", lease);
  v.Field("tso-save-interval", tso_save_interval, {.min = 1e8});
  v.Field("tso-update-physical-interval", tso_update_physical_interval, {.min = 1e6, .max = 1e10});
  v.Field("enable-local-tso", enable_local_tso, {.hidden = true});
  v.Field("quota-backend-bytes", quota_backend_bytes);
  v.Field("auto-compaction-mode", auto_compaction_mode,
          {.one_of = {"periodic", "revision"}, .aliases = {{"", "periodic"}}});
  v.Field("auto-compaction-retention", auto_compaction_retention);
  v.Field("tick-interval", tick_interval, {.min = 1e7, .max = 1e10});
  v.Field("election-interval", election_interval, {.min = 1e8, .max = 6e10});
  v.Field("enable-prevote", enable_prevote);
  v.Field("max-connections", max_connections);
  v.Field("max-request-bytes", max_request_bytes);
  v.Field("max-concurrent-tso-proxy-streamings", max_concurrent_tso_proxy_streamings);
  v.Field("tso-proxy-recv-from-client-timeout", tso_proxy_recv_from_client_timeout);
  v.Section("security", security);
  v.Section("log", log);
  v.Section("metric", metric);
  v.Section("keyspace", keyspace);
}

absl::StatusOr<NodeConfig::Retention> NodeConfig::retention() const {
  const bool by_revision = auto_compaction_mode == "revision";
  int32_t number = 0;
  if (absl::SimpleAtoi(auto_compaction_retention, &number) && number >= 0) {
    constexpr int32_t kCentury = 100 * 365 * 24;
    return by_revision ? Retention{{}, number}
                       : Retention{std::chrono::hours(std::min(number, kCentury))};
  }
  // A duration, the default among them, keeps its meaning in either mode.
  const absl::StatusOr<Duration> age = config::ParseDuration(auto_compaction_retention);
  if (age.ok()) return Retention{*age};
  return InvalidArgument("auto-compaction-retention: \"{}\": expected a duration or a number",
                         auto_compaction_retention);
}

absl::Status NodeConfig::Validate() const {
  RETURN_IF_ERROR(security.encryption.Validate());
  if (security.cert_path.empty() != security.key_path.empty()) {
    return InvalidArgument("security: cert-path and key-path must be given together");
  }
  const bool mutual_tls = !security.cacert_path.empty() && !security.cert_path.empty();
  for (const auto& [key, names] : {std::pair("cert-allowed-cn", &security.cert_allowed_cn),
                                   {"cert-allowed-san", &security.cert_allowed_san},
                                   {"member-cn", &security.member_cn}}) {
    if (names->empty() || mutual_tls) continue;
    return InvalidArgument(
        "security.{} requires security.cacert-path, cert-path and key-path: names cannot be "
        "verified without them",
        key);
  }
  if (std::ranges::count(security.member_cn, std::string()) > 0) {
    return InvalidArgument("security.member-cn must not contain an empty name");
  }
  // It becomes part of URLs, JSON and log lines.
  const bool printable =
      std::all_of(name.begin(), name.end(), [](unsigned char c) { return c > 0x20 && c < 0x7f; });
  if (!printable || name.size() > 256) {
    return InvalidArgument("name: expected at most 256 visible ASCII characters");
  }
  const bool tls = !security.cert_path.empty();
  const std::pair<const char*, const std::string*> kUrls[] = {
      {"client-urls", &client_urls},
      {"peer-urls", &peer_urls},
      {"advertise-client-urls", &advertise_client_urls},
      {"advertise-peer-urls", &advertise_peer_urls}};
  for (const auto& [what, urls] : kUrls) {
    const bool optional = std::string_view(what).starts_with("advertise");
    if (!optional || !urls->empty()) RETURN_IF_ERROR(CheckUrls(what, *urls, tls));
  }
  if (!join.empty() && !initial_cluster.empty()) {
    return InvalidArgument("--join and --initial-cluster are mutually exclusive");
  }
  if (!log::ParseLevel(log.level)) {
    return InvalidArgument("log.level: \"{}\": expected debug, info, warn, error or fatal",
                           log.level);
  }
  RETURN_IF_ERROR(retention().status());
  for (const std::string& keyspace_name : keyspace.pre_alloc) {
    if (keyspace_name == "DEFAULT") continue;  // Every cluster has it.
    RETURN_IF_ERROR(Annotate(CheckKeyspaceName(keyspace_name), "keyspace.pre-alloc"));
  }
  if (election_interval < tick_interval * 5) {
    return InvalidArgument("election-interval must be at least five times tick-interval");
  }
  return ParseInitialCluster(initial_cluster).status();
}

void NodeConfig::Complete() {
  if (name.empty()) name = "pd-" + HostName();
  if (data_dir.empty()) data_dir = "default." + name;
  if (advertise_client_urls.empty()) advertise_client_urls = client_urls;
  if (advertise_peer_urls.empty()) advertise_peer_urls = peer_urls;
  if (initial_cluster.empty()) {
    for (const std::string& url : SplitCommas(advertise_peer_urls)) {
      if (!initial_cluster.empty()) initial_cluster += ',';
      initial_cluster += name + '=' + url;
    }
  }
}

std::vector<std::string> SplitCommas(std::string_view text) {
  std::vector<std::string> parts;
  while (!text.empty()) {
    const size_t comma = std::min(text.find(','), text.size());
    std::string_view part = text.substr(0, comma);
    while (!part.empty() && part.front() == ' ') part.remove_prefix(1);
    while (!part.empty() && (part.back() == ' ' || part.back() == '/')) part.remove_suffix(1);
    if (!part.empty()) parts.emplace_back(part);
    text.remove_prefix(std::min(comma + 1, text.size()));
  }
  return parts;
}

std::string HostPort(std::string_view url) {
  for (std::string_view scheme : {"http://", "https://"}) {
    if (url.starts_with(scheme)) return std::string(url.substr(scheme.size()));
  }
  return std::string(url);
}

absl::StatusOr<std::vector<InitialMember>> ParseInitialCluster(std::string_view text) {
  std::map<std::string, std::vector<std::string>> members;
  for (const std::string& part : SplitCommas(text)) {
    const size_t equals = part.find('=');
    if (equals == std::string::npos || equals == 0 || equals + 1 == part.size()) {
      return InvalidArgument("initial-cluster: \"{}\": expected name=http://host:port", part);
    }
    members[part.substr(0, equals)].push_back(part.substr(equals + 1));
  }
  std::vector<InitialMember> out;
  for (auto& [name, urls] : members) out.push_back({name, std::move(urls)});
  return out;
}

}  // namespace tikv::pd
