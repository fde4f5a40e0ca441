#include "pd/node/options.h"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <nlohmann/json.hpp>

#include "lib/base/build_info.h"
#include "lib/base/status.h"
#include "lib/config/command_line.h"
#include "lib/config/config.h"
#include "lib/config/literal.h"
#include "lib/encryption/key_ring.h"
#include "lib/env/posix/environment.h"
#include "lib/env/posix/file_system.h"
#include "lib/rpc/members_only.h"
#include "lib/rpc/resolver.h"
#include "lib/tls/source.h"
#include "pd/core/config_file.h"
#include "pd/node/reference.h"
#include "pd/schedule/scheduler_keys.h"

namespace tikv::pd {
namespace {

// Flags as given; unset ones leave the configuration alone.
struct Flags : config::CommonFlags {
  std::string probe_addr;
  std::optional<std::string> name, data_dir, client_urls, advertise_client_urls, peer_urls,
      advertise_peer_urls, initial_cluster, join, metrics_addr, cacert, cert, key, config_info;
  bool force_new_cluster = false;
  bool await_recovery = false;
};

void Declare(CLI::App* app, Flags* flags) {
  config::Declare(app, flags);
  app->add_option("--name", flags->name, "Name of this member [pd-<host name>]");
  app->add_option("--data-dir", flags->data_dir, "Data directory [default.<name>]");
  app->add_option("--client-urls", flags->client_urls,
                  "Listen URLs for clients [http://127.0.0.1:2379]");
  app->add_option("--advertise-client-urls", flags->advertise_client_urls,
                  "URLs advertised to clients [--client-urls]");
  app->add_option("--peer-urls", flags->peer_urls,
                  "Listen URLs for other members [http://127.0.0.1:2380]");
  app->add_option("--advertise-peer-urls", flags->advertise_peer_urls,
                  "URLs advertised to other members [--peer-urls]");
  app->add_option("--initial-cluster", flags->initial_cluster,
                  "Initial members: name=peer-url[,name=peer-url...] [only this member]");
  app->add_option("--join", flags->join, "Client URLs of a cluster to join");
  app->add_option("--metrics-addr", flags->metrics_addr, "No effect: metrics are not pushed");
  app->add_option("--config-info", flags->config_info, "Print the reference of all keys and exit")
      ->check(CLI::IsMember({"markdown"}));
  app->add_option("--cacert", flags->cacert, "PEM file with the trusted CA certificates");
  app->add_option("--cert", flags->cert, "PEM file with this member's certificate");
  app->add_option("--key", flags->key, "PEM file with this member's private key");
  app->add_option("--probe-addr", flags->probe_addr,
                  "Address that serves only readyz and livez, without TLS");
  app->add_flag("--await-recovery", flags->await_recovery,
                "Without data, wait for `tikv-ctl rebuild-pd` instead of starting a new cluster");
  app->add_flag(
      "--force-new-cluster", flags->force_new_cluster,
      "Restart as a single-member cluster after a majority of members is permanently lost");
}

void ApplyFlags(const Flags& flags, NodeConfig* config) {
  using config::Take;
  config::Apply(flags, config);
  Take(flags.name, &config->name);
  Take(flags.data_dir, &config->data_dir);
  Take(flags.client_urls, &config->client_urls);
  Take(flags.advertise_client_urls, &config->advertise_client_urls);
  Take(flags.peer_urls, &config->peer_urls);
  Take(flags.advertise_peer_urls, &config->advertise_peer_urls);
  Take(flags.initial_cluster, &config->initial_cluster);
  Take(flags.join, &config->join);
  Take(flags.metrics_addr, &config->metric.address);
  Take(flags.cacert, &config->security.cacert_path);
  Take(flags.cert, &config->security.cert_path);
  Take(flags.key, &config->security.key_path);
  config->force_new_cluster = config->force_new_cluster || flags.force_new_cluster;
  config->await_recovery = flags.await_recovery;
}

// What is misspelled or of the wrong type in one member of a scheduler's entry; empty if nothing.
std::string SchedulerMistake(const config::Member& member) {
  // Those of the original, built here or not.
  static const auto* const kTypes = new std::vector<std::string>(config::ExpandBraces(
      "{balance-leader,balance-region,balance-hot-region,balance-range,balance-witness,"
      "evict-leader,evict-slow-store,evict-slow-trend,evict-stopping-store,grant-leader,"
      "grant-hot-region,hot-region,label,random-merge,scatter-range,shuffle-hot-region,"
      "shuffle-leader,shuffle-region,split-bucket,transfer-witness-leader}"));
  const auto& value = member.literal.value;
  if (member.name == "type") {
    const auto* type = std::get_if<std::string>(&value);
    if (type != nullptr && std::ranges::count(*kTypes, *type) > 0) return "";
    return "unknown type " + config::WriteToml(member.literal);
  }
  if (member.name == "disable") {
    return std::holds_alternative<bool>(value) ? "" : "disable: expected true or false";
  }
  if (member.name == "args") {
    const auto* args = std::get_if<config::List>(&value);
    const auto is_string = [](const config::Literal& arg) {
      return std::holds_alternative<std::string>(arg.value);
    };
    if (args != nullptr && std::ranges::all_of(*args, is_string)) return "";
    return "args: expected an array of strings";
  }
  if (member.name == "args-payload") return "";
  return fmt::format("unknown key {}; expected type, args or disable", member.name);
}

// Mistakes in the list `schedule.<name>` count as unknown keys do: errors if `strict`.
absl::Status CheckSchedulers(config::Table* file, std::string_view name, const std::string& path,
                             bool strict, std::vector<std::string>* warnings) {
  config::Literal* section = config::Find(file, "schedule");
  auto* schedule = section == nullptr ? nullptr : std::get_if<config::Table>(&section->value);
  const config::Literal* list = schedule == nullptr ? nullptr : config::Find(schedule, name);
  const auto* entries = list == nullptr ? nullptr : std::get_if<config::List>(&list->value);
  if (entries == nullptr) return absl::OkStatus();
  for (const config::Literal& entry : *entries) {
    const auto* members = std::get_if<config::Table>(&entry.value);
    if (members == nullptr) continue;
    for (const config::Member& member : *members) {
      const std::string mistake = SchedulerMistake(member);
      if (mistake.empty()) continue;
      warnings->push_back(fmt::format("{}schedule.{}: {}", config::Place(path, member.literal.line),
                                      name, mistake));
      if (strict) return InvalidArgument("{}", warnings->back());
    }
    // In a running cluster the leader logs these warnings.
    if (strict) {
      SchedulerOfEntry(Scheduler::Json::parse(config::WriteJson(entry), nullptr, false), warnings);
    }
  }
  return absl::OkStatus();
}

absl::Status LoadFile(const std::string& path, bool strict, CommandLine* out) {
  PosixFileSystem fs;
  ASSIGN_OR_RETURN(out->config_text, ReadFile(&fs, path));
  NodeConfig& node = out->config;
  ASSIGN_OR_RETURN(out->warnings, config::LoadToml(out->config_text, path, strict, &node));
  // The original's default is six ticks as well, so that its tick alone can be given.
  ASSIGN_OR_RETURN(config::Table table, config::ParseToml(out->config_text, path));
  if (config::Find(&table, "election-interval") == nullptr) {
    node.election_interval = std::max(node.election_interval, node.tick_interval * 6);
  }
  for (const char* name : {"schedulers", "schedulers-v2"}) {
    RETURN_IF_ERROR(CheckSchedulers(&table, name, path, strict, &out->warnings));
  }
  // The leader reads the cluster's sections later, when an error could only be ignored.
  return ReadFileConfig(out->config_text, path).status();
}

CommandLine Ended(CommandLine::Action action, std::string text) {
  CommandLine out;
  out.action = action;
  out.text = std::move(text);
  return out;
}

CommandLine Failed(const absl::Status& why) {
  return Ended(CommandLine::Action::kFail, fmt::format("pd-server: {}\n", Message(why)));
}

}  // namespace

std::string ReportedVersion() { return "v8.5.4"; }
std::string OwnVersion() { return "v" + BuildVersion(); }

tls::Files TlsFilesOf(const NodeConfig& config) {
  const NodeConfig::Security& s = config.security;
  tls::Files files{s.cacert_path, s.cert_path, s.key_path, s.cert_allowed_cn, s.cert_allowed_san};
  for (const std::string& url :
       SplitCommas(config.advertise_client_urls + "," + config.advertise_peer_urls)) {
    if (const auto parts = rpc::ParseHostPort(url); parts.ok())
      files.own_hosts.push_back(parts->host);
  }
  return rpc::AdmittingMembers(std::move(files), s.member_cn);
}

CommandLine ParseCommandLine(int argc, char** argv) {
  using Action = CommandLine::Action;
  CLI::App app{"pd-server: the placement driver of a TiKV cluster", "pd-server"};
  Flags flags;
  Declare(&app, &flags);
  if (auto end = config::Parse(&app, argc, argv)) {
    return Ended(end->asked ? Action::kPrint : Action::kFail, std::move(end->text));
  }
  if (flags.version) {
    return Ended(Action::kPrint, fmt::format("TiKV for Kubernetes\nRelease Version: {}\nGit Commit "
                                             "Hash: {}\nCompatible With: PD {}\n",
                                             OwnVersion(), BuildCommit(), ReportedVersion()));
  }
  if (flags.config_info) {
    const absl::StatusOr<std::string> page = ConfigReference();
    return page.ok() ? Ended(Action::kPrint, *page) : Failed(page.status());
  }
  CommandLine out;
  absl::Status status = absl::OkStatus();
  if (!flags.config.value_or("").empty()) {
    status = LoadFile(*flags.config, flags.config_check, &out);
  }
  if (status.ok()) {
    ApplyFlags(flags, &out.config);
    status = out.config.Validate();
  }
  if (status.ok() && (flags.config_check || flags.require_encryption)) {
    PosixFileSystem files;
    status = encryption::CheckMasterKey(&files, out.config.security.encryption,
                                        flags.require_encryption);
  }
  if (status.ok()) {
    NodeConfig complete = out.config;
    complete.Complete();
    status = tls::ReviewServerFiles(TlsFilesOf(complete), flags.config_check, &out.warnings);
  }
  if (!status.ok()) return Failed(status);
  if (!flags.metrics_addr.value_or("").empty()) {
    out.warnings.push_back(fmt::format("--metrics-addr has no effect: {}",
                                       NodeConfig::Keys().Find("metric.address")->text));
  }
  if (!out.config.security.cacert_path.empty() && out.config.security.cert_path.empty()) {
    out.warnings.push_back(
        "security.cacert-path does not protect this member's ports without security.cert-path");
  }
  if (flags.config_check) {
    std::string text;
    for (const std::string& warning : out.warnings) text += fmt::format("warning: {}\n", warning);
    return Ended(Action::kPrint, text + "config check successful\n");
  }
  const absl::StatusOr<config::DataIdentity> expected = config::ExpectedIdentity(
      EnvironmentVariable, "PD_EXPECTED_CLUSTER_ID", "PD_EXPECTED_MEMBER_ID");
  if (!expected.ok()) return Failed(expected.status());
  out.expected = *expected;
  out.probe_addr = flags.probe_addr;
  out.config.Complete();
  return out;
}

}  // namespace tikv::pd
