// Process: the configuration, the machine, the log and the metrics, which all other parts use.
#pragma once

#include <atomic>
#include <memory>
#include <vector>

#include "lib/env/posix/clock.h"
#include "lib/env/posix/file_system.h"
#include "lib/http/server.h"
#include "lib/rpc/options.h"
#include "server/admission/admission_controller.h"
#include "server/config/live_config.h"
#include "server/config/options.h"
#include "server/control/data_directory.h"
#include "server/load/load_sampler.h"
#include "server/metrics/service_metrics.h"
#include "server/process/cpu_profiler.h"
#include "server/process/own_memory.h"
#include "server/service/call_recorder.h"

namespace tikv::server {

// Outlives the threads, so their tasks may use it to the last.  Its methods are for the main
// thread, unless they are const.
struct Process {
  // `timers` is first used when a call is traced.
  Process(CommandLine command_line, Executor* timers);

  absl::Status StartLog();
  absl::Status CheckOpenFilesLimit() const;
  void StartMetrics();
  // Adds a collector until RemoveCollectors, which must come before what it reads is closed.
  void AddCollector(metrics::Registry::Collect collect);
  void RemoveCollectors();
  void SetMemoryLimit(uint64_t bytes);  // Thread-safe, as the next.
  void SetQuota(const QuotaConfig& quota);

  rpc::TlsFiles Tls() const;
  // `router` must outlive the server.
  std::unique_ptr<http::Server> NewStatusServer(http::Router* router);

  const CommandLine command;
  const NodeConfig config = command.config.Effective();  // As of the start, as is the limit.
  PosixFileSystem files;
  const uint64_t memory_limit = config.memory_limit();
  OwnMemory memory{&files};
  MemoryGuard memory_guard{&memory, memory_limit};
  LiveConfig live_config{command.config, command.config_path, &files};
  PosixClock clock;
  log::Logger log;
  metrics::Registry metrics;
  metrics::Gauge& memory_quota;
  ServiceMetrics service_metrics{&metrics};
  CallRecorder calls;
  AdmissionController admission{&memory_guard};
  LoadSampler load_sampler;
  CpuProfiler profiler;
  std::atomic<bool> stopping{false};
  DataDirectory directory{&config, command.expected, &files, &clock, &log};

 private:
  absl::Status StartSlowLog();

  std::vector<uint64_t> collectors_;
};

}  // namespace tikv::server
