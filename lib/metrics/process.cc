#include "lib/metrics/process.h"

#include <absl/strings/numbers.h>
#include <absl/strings/str_split.h>
#include <dirent.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <memory>

#include "lib/base/bytes.h"

namespace tikv::metrics {
namespace {

struct CloseFile {
  void operator()(FILE* f) const { fclose(f); }
};
struct CloseDir {
  void operator()(DIR* d) const { closedir(d); }
};

// Files of /proc tell no size, so they are read to their end; beyond 64 KiB nothing is of interest.
std::string ReadProc(const std::string& path) {
  const std::unique_ptr<FILE, CloseFile> file(fopen(path.c_str(), "re"));
  if (file == nullptr) return {};
  std::string text(64 << 10, '\0');
  text.resize(fread(text.data(), 1, text.size(), file.get()));
  return text;
}

template <class F>
void ForEachEntry(const char* dir, F f) {
  const std::unique_ptr<DIR, CloseDir> entries(opendir(dir));
  if (entries == nullptr) return;
  while (const dirent* entry = readdir(entries.get())) {
    if (entry->d_name[0] != '.') f(std::string(entry->d_name));
  }
}

double TickSeconds() { return 1.0 / static_cast<double>(sysconf(_SC_CLK_TCK)); }

// When the machine started, in seconds since the epoch.
double BootTime() {
  const std::string stat = ReadProc("/proc/stat");
  const size_t at = stat.find("\nbtime ");
  return at == std::string::npos ? 0 : LeadingNumber<double>(stat.substr(at + 7));
}

double UptimeSeconds() { return strtod(ReadProc("/proc/uptime").c_str(), nullptr); }

double CpuSeconds() {
  ProcStat stat;
  ParseProcStat(ReadProc("/proc/self/stat"), &stat);
  return static_cast<double>(stat.cpu_ticks) * TickSeconds();
}

void CollectProcess(double boot_time, Samples* samples) {
  ProcStat stat;
  if (ParseProcStat(ReadProc("/proc/self/stat"), &stat)) {
    samples->AddCounter("process_cpu_seconds_total", "CPU time spent, user and system.", {},
                        static_cast<double>(stat.cpu_ticks) * TickSeconds());
    samples->AddGauge("process_threads", "Threads.", {}, static_cast<double>(stat.threads));
    samples->AddGauge("process_virtual_memory_bytes", "Virtual memory.", {},
                      static_cast<double>(stat.virtual_bytes));
    samples->AddGauge(
        "process_resident_memory_bytes", "Resident memory.", {},
        static_cast<double>(stat.resident_pages) * static_cast<double>(sysconf(_SC_PAGESIZE)));
    samples->AddGauge("process_start_time_seconds",
                      "Process start time, in seconds since the epoch.", {},
                      boot_time + static_cast<double>(stat.start_ticks) * TickSeconds());
  }
  double open_fds = 0;
  ForEachEntry("/proc/self/fd", [&](const std::string&) { ++open_fds; });
  samples->AddGauge("process_open_fds", "Open file descriptors.", {}, open_fds);
  rlimit limit = {};
  if (getrlimit(RLIMIT_NOFILE, &limit) == 0) {
    samples->AddGauge("process_max_fds", "Limit of open file descriptors.", {},
                      static_cast<double>(limit.rlim_cur));
  }
}

void CollectThreads(Samples* samples) {
  std::map<char, double> states;
  ForEachEntry("/proc/self/task", [&](const std::string& tid) {
    const std::string dir = "/proc/self/task/" + tid;
    ProcStat stat;
    if (!ParseProcStat(ReadProc(dir + "/stat"), &stat)) return;
    ++states[stat.state];
    const Labels who = {{"name", stat.name}, {"tid", tid}};
    samples->AddGauge("tikv_thread_cpu_seconds_total", "CPU time of each thread.", who,
                      static_cast<double>(stat.cpu_ticks) * TickSeconds());
    const std::string status = ReadProc(dir + "/status");
    samples->AddGauge("tikv_thread_voluntary_context_switches",
                      "Voluntary context switches of each thread.", who,
                      static_cast<double>(ProcField(status, "voluntary_ctxt_switches")));
    samples->AddGauge("tikv_thread_nonvoluntary_context_switches",
                      "Involuntary context switches of each thread.", who,
                      static_cast<double>(ProcField(status, "nonvoluntary_ctxt_switches")));
    const std::string io = ReadProc(dir + "/io");
    for (const auto& [kind, key] : {std::pair("read", "read_bytes"), {"write", "write_bytes"}}) {
      samples->AddGauge("tikv_threads_io_bytes_total",
                        "Disk bytes read and written by each thread.",
                        {{"name", stat.name}, {"tid", tid}, {"io", kind}},
                        static_cast<double>(ProcField(io, key)));
    }
  });
  for (const auto& [state, n] : states) {
    samples->AddGauge("tikv_threads_state", "Threads by state.", {{"state", std::string(1, state)}},
                      n);
  }
  const std::string io = ReadProc("/proc/self/io");
  for (const auto& [op, key] : {std::pair("read", "read_bytes"), {"write", "write_bytes"}}) {
    samples->AddCounter("tikv_io_bytes", "Disk bytes read and written.",
                        {{"type", "other"}, {"op", op}}, static_cast<double>(ProcField(io, key)));
  }
}

}  // namespace

bool ParseProcStat(std::string_view line, ProcStat* stat) {
  // The name is in parentheses and may contain some itself: the last one closes it.
  const size_t open = line.find('(');
  const size_t close = line.rfind(')');
  if (open == std::string_view::npos || close == std::string_view::npos || close < open) {
    return false;
  }
  stat->name = line.substr(open + 1, close - open - 1);
  line.remove_prefix(close + 1);
  const std::vector<absl::string_view> fields =
      absl::StrSplit(absl::string_view(line.data(), line.size()), ' ', absl::SkipEmpty());
  constexpr size_t kFirst = 3;  // Numbers as in proc(5).
  const auto read = [&](size_t number, uint64_t* value) {
    return number - kFirst < fields.size() && absl::SimpleAtoi(fields[number - kFirst], value);
  };
  uint64_t utime = 0, stime = 0;
  if (!read(14, &utime) || !read(15, &stime)) return false;
  stat->state = fields[0][0];
  stat->cpu_ticks = utime + stime;
  return read(20, &stat->threads) && read(22, &stat->start_ticks) &&
         read(23, &stat->virtual_bytes) && read(24, &stat->resident_pages);
}

uint64_t ProcField(std::string_view text, std::string_view key) {
  while (!text.empty()) {
    const std::string_view line = TakeUntil(&text, '\n');
    if (!line.starts_with(key) || line.substr(key.size(), 1) != ":") continue;
    const size_t digit = line.find_first_of("0123456789", key.size());
    return digit == std::string_view::npos ? 0 : LeadingNumber(line.substr(digit));
  }
  return 0;
}

void AddProcessMetrics(Registry* registry) {
  registry->AddCollector(
      [boot_time = BootTime()](Samples* samples) { CollectProcess(boot_time, samples); });
}

double CpuUsage::Look(double now, double spent) {
  constexpr double kWindow = 30;
  const double passed = now - since_;
  const double usage = passed > 0 ? (spent - spent_) / passed : 0;
  if (passed < kWindow) return usage_ < 0 ? usage : usage_;
  since_ = now;
  spent_ = spent;
  return usage_ = usage;
}

void AddThreadMetrics(Registry* registry) {
  registry->AddCollector(&CollectThreads);
  registry->AddCollector([usage = CpuUsage(UptimeSeconds(), CpuSeconds())](Samples* out) mutable {
    out->AddGauge("tikv_storage_process_stat_cpu_usage",
                  "CPU cores in use, averaged over 30 seconds.", {},
                  usage.Look(UptimeSeconds(), CpuSeconds()));
  });
}

}  // namespace tikv::metrics
