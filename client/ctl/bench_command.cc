#include "client/ctl/bench_command.h"

#include <sys/resource.h>

#include <condition_variable>
#include <nlohmann/json.hpp>

#include "client/ctl/latency.h"
#include "client/ctl/txn_load.h"
#include "client/driver/refusal.h"
#include "lib/base/status.h"
#include "lib/env/random.h"

namespace tikv::client {
namespace {

using Steady = std::chrono::steady_clock;

double CpuSeconds() {
  rusage usage{};
  ::getrusage(RUSAGE_SELF, &usage);
  const auto seconds = [](const timeval& t) {
    return static_cast<double>(t.tv_sec) + static_cast<double>(t.tv_usec) * 1e-6;
  };
  return seconds(usage.ru_utime) + seconds(usage.ru_stime);
}

std::string Micros(std::chrono::nanoseconds t) {
  return fmt::format("{:.0f} us", static_cast<double>(t.count()) / 1000);
}

// The virtual clients and what they saw.  All callbacks may run at once on several threads.
class Bench {
 public:
  // Starts one operation.
  using Operation = std::function<void(Random*, Callback<absl::Status>)>;

  Bench(const BenchOptions& options, Operation operation)
      : options_(options), operation_(std::move(operation)) {
    for (uint32_t i = 0; i < options.clients; ++i) {
      loops_.push_back(std::make_unique<Loop>(i));
    }
  }

  absl::StatusOr<std::string> Run() {
    const double cpu = CpuSeconds();
    begin_ = Steady::now();
    end_ = begin_ + std::chrono::duration_cast<Steady::duration>(
                        std::chrono::duration<double>(options_.seconds));
    running_ = options_.clients;
    for (auto& loop : loops_) Next(loop.get());
    WaitAndShowProgress();
    return Report(CpuSeconds() - cpu);
  }

 private:
  // One virtual client; touched by one callback at a time.
  struct Loop {
    explicit Loop(uint32_t n) : random(n + 1, "bench") {}
    Random random;
    Latencies latencies;
    uint64_t errors = 0;
    uint64_t conflicts = 0;
    absl::Status last_error;
    Steady::time_point sent;
  };

  void Next(Loop* loop) {
    loop->sent = Steady::now();
    if (loop->sent >= end_ || refused_) return Leave();
    operation_(&loop->random, [this, loop](const absl::Status& s) { Done(loop, s); });
  }

  void Done(Loop* loop, const absl::Status& s) {
    if (s.ok()) {
      loop->latencies.Add(Steady::now() - loop->sent);
      finished_.fetch_add(1, std::memory_order_relaxed);
    } else if (IsRetryable(s)) {
      ++loop->conflicts;
    } else {
      ++loop->errors;
      loop->last_error = s;
      if (IsRefusal(s)) refused_ = true;
    }
    Next(loop);
  }

  void Leave() {
    std::lock_guard lock(mutex_);
    if (--running_ == 0) all_left_.notify_one();
  }

  void WaitAndShowProgress() {
    std::unique_lock lock(mutex_);
    uint64_t before = 0;
    while (!all_left_.wait_for(lock, std::chrono::seconds(1), [&] { return running_ == 0; })) {
      const uint64_t now = finished_.load(std::memory_order_relaxed);
      if (options_.progress) {
        fmt::print(stderr, "{:5.0f} s  {:9} operations/s\n",
                   std::chrono::duration<double>(Steady::now() - begin_).count(), now - before);
      }
      before = now;
    }
  }

  absl::StatusOr<std::string> Report(double cpu_seconds) const {
    Latencies all;
    uint64_t errors = 0;
    uint64_t conflicts = 0;
    absl::Status last_error;
    for (const auto& loop : loops_) {
      if (IsRefusal(loop->last_error)) return loop->last_error;
      all.Merge(loop->latencies);
      errors += loop->errors;
      conflicts += loop->conflicts;
      if (!loop->last_error.ok()) last_error = loop->last_error;
    }
    if (all.count() == 0 && errors > 0) {
      return Annotate(last_error, fmt::format("all {} operations failed, the last", errors));
    }
    const double elapsed = std::chrono::duration<double>(Steady::now() - begin_).count();
    const double rate = static_cast<double>(all.count()) / elapsed;
    const double cpu_us =
        cpu_seconds * 1e6 / static_cast<double>(std::max<uint64_t>(all.count(), 1));
    if (options_.json) {
      const auto us = [&](double f) {
        return static_cast<double>(all.Percentile(f).count()) / 1e3;
      };
      nlohmann::json report({{"operation", options_.operation},
                             {"clients", options_.clients},
                             {"operations", all.count()},
                             {"errors", errors},
                             {"last_error", std::string(Message(last_error))},
                             {"ops_per_second", rate},
                             {"p50_us", us(.5)},
                             {"p99_us", us(.99)},
                             {"p999_us", us(.999)},
                             {"client_cpu_us_per_op", cpu_us}});
      if (options_.txn) report["conflicts"] = conflicts;
      return report.dump() + "\n";
    }
    std::string text = fmt::format(
        "{} by {} clients: {} operations in {:.1f} s, {:.0f}/s\nlatency p50 {}, p99 {}, p99.9 "
        "{}\nthis client used {:.2f} us of CPU per operation\n",
        options_.operation, options_.clients, all.count(), elapsed, rate,
        Micros(all.Percentile(.5)), Micros(all.Percentile(.99)), Micros(all.Percentile(.999)),
        cpu_us);
    if (conflicts > 0) text += fmt::format("{} more ended in a conflict\n", conflicts);
    if (errors > 0) text += fmt::format("{} errors, the last: {}\n", errors, Message(last_error));
    return text;
  }

  const BenchOptions options_;
  const Operation operation_;
  std::vector<std::unique_ptr<Loop>> loops_;
  Steady::time_point begin_, end_;
  std::atomic<uint64_t> finished_{0};
  std::atomic<bool> refused_{false};

  std::mutex mutex_;  // Guards running_.
  std::condition_variable all_left_;
  uint32_t running_ = 0;
};

absl::Status CheckBenchOptions(const BenchOptions& options) {
  if (options.clients == 0 || options.keys == 0) {
    return InvalidArgument("--clients and --keys must be at least 1");
  }
  if (options.prefix.size() > 1024) return InvalidArgument("--prefix has at most 1024 bytes");
  const std::string& operation = options.operation;
  if (operation != "put" && operation != "get" && operation != "mixed" &&
      (operation != "update" || !options.txn)) {
    return InvalidArgument(
        "unknown operation \"{}\": expected put, get or mixed, or update with --txn", operation);
  }
  constexpr uint64_t kMaxBytesInFlight = uint64_t{4} << 30;
  const uint64_t keys_in_flight = uint64_t{options.clients} * options.keys_per_txn;
  if (options.txn && keys_in_flight * (options.value_bytes + 256) > kMaxBytesInFlight) {
    return InvalidArgument("--clients, --keys-per-txn and --value-size would need over 4 GiB");
  }
  return absl::OkStatus();
}

std::string DrawBenchKey(const BenchOptions& options, Random* random) {
  return fmt::format("{}{:012}", options.prefix, random->Uniform(options.keys));
}

bool DrawIsPut(const BenchOptions& options, Random* random) {
  return options.operation == "put" || (options.operation == "mixed" && random->OneIn(2));
}

}  // namespace

absl::StatusOr<std::string> RunBench(RawClient* client, const BenchOptions& options) {
  RETURN_IF_ERROR(CheckBenchOptions(options));
  const std::string value(options.value_bytes, 'v');
  const auto operation = [&](Random* random, Callback<absl::Status> done) {
    std::string key = DrawBenchKey(options, random);
    if (DrawIsPut(options, random))
      return client->PutAsync(std::move(key), value, {}, std::move(done));
    client->GetAsync(
        std::move(key), {},
        [done = std::move(done)](const absl::StatusOr<std::optional<std::string>>& got) mutable {
          std::move(done)(got.status());
        });
  };
  return Bench(options, operation).Run();
}

absl::StatusOr<std::string> RunTxnBench(TxnRuntime* runtime, const BenchOptions& options) {
  RETURN_IF_ERROR(CheckBenchOptions(options));
  const std::string value(options.value_bytes, 'v');
  TxnOptions txn{.pessimistic = options.pessimistic};
  if (options.commit == "async") txn.commit_mode = CommitMode::kAsync;
  if (options.commit == "2pc") txn.commit_mode = CommitMode::kTwoPhase;
  const auto operation = [&](Random* random, Callback<absl::Status> done) {
    std::vector<std::string> keys(options.keys_per_txn);
    for (std::string& key : keys) key = DrawBenchKey(options, random);
    TxnLoad load = DrawIsPut(options, random) ? TxnLoad::kPut : TxnLoad::kGet;
    if (options.operation == "update") load = TxnLoad::kUpdate;
    RunBenchTxn(runtime, txn, load, std::move(keys), value, std::move(done));
  };
  return Bench(options, operation).Run();
}

}  // namespace tikv::client
