#include "server/config/options.h"

#include <absl/strings/str_split.h>

#include <CLI/CLI.hpp>
#include <utility>

#include "lib/base/build_info.h"
#include "lib/base/status.h"
#include "lib/config/command_line.h"
#include "lib/config/config.h"
#include "lib/encryption/key_ring.h"
#include "lib/env/posix/environment.h"
#include "lib/env/posix/file_system.h"
#include "lib/env/posix/machine.h"
#include "lib/env/posix/open_files.h"
#include "lib/rpc/members_only.h"
#include "lib/rpc/resolver.h"
#include "lib/tls/source.h"

namespace tikv::server {
namespace {

// Flags as given; unset ones leave the configuration alone.
struct Flags : config::CommonFlags {
  std::string probe_addr;
  std::optional<std::string> addr, advertise_addr, advertise_peer_addr, status_addr,
      advertise_status_addr;
  std::optional<std::string> data_dir, capacity, pd, labels, config_info, metrics_addr;
  bool print_sample_config = false;
};

void Declare(CLI::App* app, Flags* flags) {
  config::Declare(app, flags);
  app->add_flag("--print-sample-config", flags->print_sample_config,
                "Print all configuration keys with their defaults and exit");
  app->add_option("--config-info", flags->config_info,
                  "Print the defaults (json) or the reference of all keys (markdown) and exit");
  app->add_option("-A,--addr", flags->addr,
                  "Listen address for clients and other stores, host:port");
  app->add_option("--advertise-addr", flags->advertise_addr,
                  "Address advertised to clients and other stores [--addr]");
  app->add_option("--advertise-peer-addr", flags->advertise_peer_addr,
                  "Address advertised to other stores only [--advertise-addr]");
  app->add_option("--status-addr", flags->status_addr, "Address of the HTTP status server");
  app->add_option("--advertise-status-addr", flags->advertise_status_addr,
                  "Status address advertised to PD [--status-addr]");
  app->add_option("--probe-addr", flags->probe_addr,
                  "Address that serves only /ready and /status, without TLS");
  app->add_option("-s,--data-dir,--store", flags->data_dir, "Data directory");
  app->add_option("--capacity", flags->capacity,
                  "Store capacity, such as 100GiB; 0: the size of the disk");
  app->add_option("--pd,--pd-endpoints,--pd-endpoint", flags->pd,
                  "PD addresses, separated by commas")
      ->join(',');
  app->add_option("--labels,--label", flags->labels, "Labels of this store, such as zone=a,host=b")
      ->join(',');
  app->add_option("--metrics-addr", flags->metrics_addr, "No effect: metrics are not pushed");
}

std::vector<std::string> SplitCommas(const std::string& text) {
  return absl::StrSplit(text, ',', absl::SkipEmpty());
}

absl::Status ApplyFlags(const Flags& flags, NodeConfig* config) {
  using config::Take;
  config::Apply(flags, config);
  if (flags.log_level.has_value()) {
    // Empty, as from an unset variable: the default.
    const auto level =
        flags.log_level->empty() ? log::Level::kInfo : log::ParseLevel(*flags.log_level);
    if (!level.has_value()) {
      return InvalidArgument("--log-level: \"{}\": expected debug, info, warn, error or fatal",
                             *flags.log_level);
    }
    config->log.level = log::LevelName(*level);
  }
  Take(flags.addr, &config->server.addr);
  Take(flags.advertise_addr, &config->server.advertise_addr);
  Take(flags.advertise_peer_addr, &config->server.advertise_peer_addr);
  Take(flags.status_addr, &config->server.status_addr);
  Take(flags.advertise_status_addr, &config->server.advertise_status_addr);
  Take(flags.data_dir, &config->storage.data_dir);
  if (flags.pd.has_value()) config->pd.endpoints = SplitCommas(*flags.pd);
  if (flags.capacity.has_value()) {
    const absl::StatusOr<Size> capacity = config::ParseSize(*flags.capacity);
    if (!capacity.ok()) return Annotate(capacity.status(), "--capacity");
    config->raftstore.capacity = *capacity;
  }
  if (flags.labels.has_value()) {
    for (const std::string& label : SplitCommas(*flags.labels)) {
      const size_t equals = label.find('=');
      if (equals == std::string::npos || equals == 0) {
        return InvalidArgument("--labels: \"{}\": expected key=value", label);
      }
      config->server.labels[label.substr(0, equals)] = label.substr(equals + 1);
    }
  }
  return absl::OkStatus();
}

absl::Status LoadFile(bool strict, CommandLine* out) {
  PosixFileSystem files;
  ASSIGN_OR_RETURN(const std::string text, ReadFile(&files, out->config_path));
  ASSIGN_OR_RETURN(out->warnings, config::LoadToml(text, out->config_path, strict, &out->config));
  return absl::OkStatus();
}

CommandLine Ended(CommandLine::Action action, std::string text) {
  CommandLine out;
  out.action = action;
  out.text = std::move(text);
  return out;
}

// The defaults without the keys that have no effect, which would each earn a warning.  Thread
// counts are comments, or a file that starts from this one would fix them at those of two cores.
std::string SampleConfig() {
  NodeConfig large;
  large.SetMachine({.cores = 64});
  const std::vector<config::KeyInfo> keys = config::ListKeys(NodeConfig());
  const std::vector<config::KeyInfo> large_keys = config::ListKeys(large);
  std::string text, section;
  for (size_t i = 0; i < keys.size(); ++i) {
    const config::KeyInfo& info = keys[i];
    if (NodeConfig::Keys().Find(info.key)->kind != config::KeyRule::Kind::kWorks) continue;
    const size_t name = info.key.rfind('.') + 1;  // npos + 1 == 0
    const std::string in = info.key.substr(0, name == 0 ? 0 : name - 1);
    if (std::exchange(section, in) != in) text += fmt::format("\n[{}]\n", in);
    const std::string line = fmt::format("{} = {}", info.key.substr(name), info.value);
    text += info.value == large_keys[i].value ? line : "# " + line + "  # follows the CPU quota";
    text += '\n';
  }
  return text;
}

CommandLine ConfigInfo(const std::string& format) {
  using Action = CommandLine::Action;
  if (format != "markdown") return Ended(Action::kPrint, config::ToJson(NodeConfig().Effective()));
  std::vector<config::KeyInfo> keys = config::ListKeys(NodeConfig());
  for (config::KeyInfo& info : keys) {
    // These pools are not resized: an online change is accepted, but waits for the next start.
    if (info.key.starts_with("raftstore.") && info.key.ends_with("-pool-size")) info.online = false;
  }
  const absl::StatusOr<std::string> sections = NodeConfig::Keys().Reference(keys);
  if (!sections.ok()) return Ended(Action::kFail, fmt::format("{}\n", Message(sections.status())));
  return Ended(
      Action::kPrint,
      "# Configuration keys of tikv-server\n\nGenerated by `tikv-server --config-info "
      "markdown`. `a.{b, c}` is short for the keys `a.b` and `a.c`. "
      "[Configuration](../operate/configuration.md) explains files, checks and online changes.\n" +
          *sections);
}

}  // namespace

std::string_view ReportedVersion() { return "8.5.4"; }

std::string VersionText() {
  return fmt::format(
      "TiKV for Kubernetes\n"
      "Release Version:   {}\n"
      "Git Commit Hash:   {}\n"
      "Compatible With:   TiKV {}\n"
      "Compiler:          g++ {}\n",
      BuildVersion(), BuildCommit(), ReportedVersion(), __VERSION__);
}

tls::Files TlsFilesOf(const NodeConfig& config) {
  const SecurityConfig& s = config.security;
  tls::Files files{s.ca_path, s.cert_path, s.key_path, s.cert_allowed_cn, s.cert_allowed_san};
  for (const std::string& address :
       {config.server.advertise_addr, config.server.advertise_peer_addr}) {
    if (const auto parts = rpc::ParseHostPort(address); parts.ok())
      files.own_hosts.push_back(parts->host);
  }
  return rpc::AdmittingMembers(std::move(files), s.member_cn);
}

CommandLine ParseCommandLine(int argc, char** argv) {
  using Action = CommandLine::Action;
  CLI::App app{"tikv-server: a store of a TiKV cluster", "tikv-server"};
  Flags flags;
  Declare(&app, &flags);
  if (auto end = config::Parse(&app, argc, argv)) {
    return Ended(end->asked ? Action::kPrint : Action::kFail, std::move(end->text));
  }
  if (flags.version) return Ended(Action::kPrint, VersionText());
  if (flags.print_sample_config) return Ended(Action::kPrint, SampleConfig());
  if (flags.config_info.has_value()) return ConfigInfo(*flags.config_info);

  CommandLine out;
  PosixFileSystem files;
  out.config.SetMachine({.memory_bytes = MachineMemory(&files),
                         .open_files = OpenFilesLimit(),
                         .cores = MachineCores(&files)});
  out.config_path = flags.config.value_or("");
  absl::Status status = absl::OkStatus();
  if (!out.config_path.empty()) status = LoadFile(flags.config_check, &out);
  if (status.ok()) status = ApplyFlags(flags, &out.config);
  if (status.ok()) status = out.config.Validate();
  if (status.ok() && (flags.config_check || flags.require_encryption)) {
    status = encryption::CheckMasterKey(&files, out.config.security.encryption,
                                        flags.require_encryption);
  }
  if (status.ok()) {
    NodeConfig complete = out.config;
    complete.Complete();
    status = tls::ReviewServerFiles(TlsFilesOf(complete), flags.config_check, &out.warnings);
  }
  if (!status.ok()) return Ended(Action::kFail, std::string(Message(status)) + "\n");
  if (!flags.metrics_addr.value_or("").empty()) {
    out.warnings.push_back("--metrics-addr has no effect: metrics are not pushed; scrape /metrics");
  }
  for (std::string& sentence : out.config.Adjustments())
    out.warnings.push_back(std::move(sentence));
  if (flags.config_check) {
    std::string text;
    for (const std::string& warning : out.warnings) text += "warning: " + warning + "\n";
    return Ended(Action::kPrint, text + "the configuration is valid\n");
  }
  const absl::StatusOr<config::DataIdentity> expected = config::ExpectedIdentity(
      EnvironmentVariable, "TIKV_EXPECTED_CLUSTER_ID", "TIKV_EXPECTED_STORE_ID");
  if (!expected.ok()) return Ended(Action::kFail, std::string(Message(expected.status())) + "\n");
  out.expected = *expected;
  out.probe_addr = flags.probe_addr;
  out.config.Complete();
  return out;
}

}  // namespace tikv::server
