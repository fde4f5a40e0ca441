#include "server/node/process.h"

#include <algorithm>
#include <utility>

#include "lib/base/build_info.h"
#include "lib/base/status.h"
#include "lib/env/posix/machine.h"
#include "lib/log/file_output.h"
#include "lib/metrics/process.h"
#include "lib/rpc/library_log.h"
#include "server/process/heap_profile.h"

namespace tikv::server {
namespace {

// "": standard error.
absl::StatusOr<std::shared_ptr<log::Output>> OpenLog(const LogConfig::File& file,
                                                     const std::string& name) {
  if (name.empty()) return log::StderrOutput();
  return log::FileOutput({.path = name,
                          .max_size_bytes = file.max_size << 20,
                          .max_backups = static_cast<int>(file.max_backups),
                          .max_days = static_cast<int>(file.max_days)});
}

}  // namespace

Process::Process(CommandLine command_line, Executor* timers)
    : command(std::move(command_line)),
      memory_quota(
          metrics.AddGauge("tikv_server_memory_quota_bytes",
                           "Memory limit in bytes, from memory-usage-limit or the machine.")),
      calls(&clock, timers) {}

absl::Status Process::StartLog() {
  auto output = OpenLog(config.log.file, config.log.file.filename);
  if (!output.ok()) {
    return Annotate(output.status(), "cannot write the log file, see --log-file");
  }
  // Never destroyed: gRPC's threads may log while the process ends.
  static PosixClock* const log_clock = new PosixClock;
  log = log::Logger(*std::move(output), log_clock,
                    log::ParseLevel(config.log.level).value_or(log::Level::kInfo),
                    config.log.style());
  log.InstallFatalHook();
  rpc::SendLibraryLogTo(log);
  live_config.SetLog(log);
  live_config.Observe([logger = log](const NodeConfig& changed) mutable {
    if (const auto level = log::ParseLevel(changed.log.level)) logger.SetLevel(*level);
    return absl::OkStatus();
  });
  LOG_INFO(log, "Welcome to TiKV", {"version", ReportedVersion()}, {"release", BuildDescription()});
  for (const std::string& warning : command.warnings) LOG_WARN_ALWAYS(log, warning);
  return StartSlowLog();
}

absl::Status Process::StartSlowLog() {
  log::Logger slow = log;
  if (!config.slow_log_file.empty()) {
    auto output = OpenLog(config.log.file, config.slow_log_file);
    if (!output.ok()) return Annotate(output.status(), "cannot write slow-log-file");
    slow = log::Logger(*std::move(output), &clock, log::Level::kInfo, config.log.style());
  }
  calls.SetRedaction(config.security.redact_info_log == "true");
  calls.SetKeyMarkers(config.security.redact_info_log == "marker");
  calls.SetSlowLog(std::move(slow), config.slow_log_threshold);
  live_config.Observe([this](const NodeConfig& changed) {
    calls.SetThreshold(changed.slow_log_threshold);
    return absl::OkStatus();
  });
  return absl::OkStatus();
}

absl::Status Process::CheckOpenFilesLimit() const {
  if (config.machine.open_files >= kMinOpenFiles) return absl::OkStatus();
  return FailedPrecondition(
      "the hard limit of open files is {}, and a store needs at least {}: raise it (ulimit -n, or "
      "LimitNOFILE in a systemd unit)",
      config.machine.open_files, kMinOpenFiles);
}

void Process::StartMetrics() {
  StartHeapSampling();
  UseLargePages();
  metrics::AddProcessMetrics(&metrics);
  metrics::AddThreadMetrics(&metrics);
  metrics.AddGaugeFamily("tikv_server_info", "Build information.", {"version", "hash"})
      .With({ReportedVersion(), BuildCommit()})
      .Set(1);
  memory_quota.Set(static_cast<double>(memory_limit));
  metrics.AddGauge("tikv_server_cpu_cores_quota", "Cores that the process may use.")
      .Set(config.machine.cores);
}

void Process::AddCollector(metrics::Registry::Collect collect) {
  collectors_.push_back(metrics.AddCollector(std::move(collect)));
}

void Process::RemoveCollectors() {
  for (const uint64_t id : std::exchange(collectors_, {})) metrics.RemoveCollector(id);
}

void Process::SetMemoryLimit(uint64_t bytes) {
  memory_guard.SetLimit(bytes);
  memory_quota.Set(static_cast<double>(bytes));
}

void Process::SetQuota(const QuotaConfig& quota) {
  admission.SetQuota({.cpu_millis = quota.foreground_cpu_time,
                      .write_bytes = quota.foreground_write_bandwidth.bytes,
                      .read_bytes = quota.foreground_read_bandwidth.bytes,
                      .max_delay = quota.max_delay_duration});
}

rpc::TlsFiles Process::Tls() const { return TlsFilesOf(config); }

std::unique_ptr<http::Server> Process::NewStatusServer(http::Router* router) {
  if (!config.security.cert_allowed_cn.empty() || !config.security.cert_allowed_san.empty()) {
    router->Intercept(
        [files = Tls()](const http::Request& request) -> std::optional<http::Response> {
          if (CheckCertificate(request, files)) return std::nullopt;
          return http::Response::Text(403, "certificate role error\n");
        });
  }
  http::ServerOptions options;
  options.thread_name = "status-server";
  options.max_body_bytes = 1 << 20;
  options.max_connections =
      std::min<uint64_t>(options.max_connections, config.open_file_shares().status_connections);
  options.cores = [this] { return MachineCores(&files); };
  options.tls = Tls();
  options.tls.allowed_names = options.tls.allowed_alt_names = {};  // They apply by route here.
  return std::make_unique<http::Server>(options, router);
}

}  // namespace tikv::server
