// A real pd-server, with simulated stores and clients over gRPC and HTTP.
#include <fmt/core.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <ctime>
#include <deque>
#include <mutex>
#include <thread>

#include "e2e/bench/pd/fleet.h"
#include "e2e/bench/pd/measure.h"
#include "e2e/bench/pd/pd_process.h"
#include "lib/base/check.h"
#include "lib/env/posix/open_files.h"
#include "lib/env/random.h"
#include "lib/http/client.h"
#include "lib/rpc/stream_client.h"
#include "lib/rpc/typed.h"

namespace tikv::bench {
namespace {

using Steady = std::chrono::steady_clock;
using namespace std::chrono_literals;

double SecondsSince(Steady::time_point begin) {
  return std::chrono::duration<double>(Steady::now() - begin).count();
}

template <class F>
void Await(const char* what, F done, Steady::duration pause = 20ms) {
  for (const auto begin = Steady::now(); !done(); std::this_thread::sleep_for(pause)) {
    CHECK_LT(SecondsSince(begin), 300) << "waiting for " << what;
  }
}

// Calls `step` with 0, 1, 2... once per `period` on a thread of its own, until it is destroyed.
template <class F>
std::jthread Every(Steady::duration period, F step) {
  return std::jthread([period, step](const std::stop_token& stop) mutable {
    auto next = Steady::now();
    for (uint64_t n = 0; !stop.stop_requested(); ++n) {
      step(n);
      next += period;
      while (Steady::now() < next && !stop.stop_requested()) {
        std::this_thread::sleep_until(std::min(next, Steady::now() + 50ms));
      }
    }
  });
}

class Receiver : public rpc::ClientStreamHandler {
 public:
  explicit Receiver(std::function<void(std::string_view)> on_message)
      : on_message_(std::move(on_message)) {}
  void OnMessage(std::string_view message) override { on_message_(message); }
  void OnClosed(const absl::Status& status) override {
    CHECK(absl::IsCancelled(status)) << "PD ended a stream: " << status;
  }

 private:
  const std::function<void(std::string_view)> on_message_;
};

// Unary calls and HTTP requests to one PD.  Thread-safe.
class PdCalls {
 public:
  // Waits until PD leads.
  explicit PdCalls(std::string address)
      : address_(std::move(address)), channel_(channels_.Get(address_)) {
    Await("a leader", [this] { return !Get("/pd/api/v2/regions/health").empty(); });
    cluster_id_ = Call<pdpb::GetMembersResponse>("GetMembers", pdpb::GetMembersRequest())
                      .header()
                      .cluster_id();
  }

  const std::string& address() const { return address_; }
  uint64_t cluster_id() const { return cluster_id_; }

  template <class Response, class Request>
  Response Call(const std::string& method, Request request) {
    request.mutable_header()->set_cluster_id(cluster_id_);
    const auto bytes = channel_->UnaryAndWait("/pdpb.PD/" + method, request.SerializeAsString(),
                                              {.timeout = 60s, .wait_for_ready = true});
    CHECK(bytes.ok()) << method << ": " << bytes.status();
    Response response;
    CHECK(response.ParseFromString(*bytes) && !response.header().has_error())
        << method << ": " << response.header().error().message();
    return response;
  }

  // Does not wait for the answer.
  void SendHeartbeat(pdpb::StoreHeartbeatRequest request) {
    request.mutable_header()->set_cluster_id(cluster_id_);
    channel_->Unary("/pdpb.PD/StoreHeartbeat", request.SerializeAsString(), {.timeout = 10s},
                    [](absl::StatusOr<std::string>) {});
  }

  // "" unless the status is 200.
  std::string Get(const std::string& path) {
    auto response = http_.Fetch({.url = "http://" + address_ + path, .timeout = 60s});
    return response.ok() && response->status == 200 ? std::move(response->body) : "";
  }

  void AwaitGauge(const char* name, size_t value) {
    const std::string line = fmt::format("\n{} {}\n", name, value);
    Await(
        name, [&] { return Get("/metrics").find(line) != std::string::npos; }, 2s);
  }

  void AwaitRegions(size_t regions) {
    const std::string count = fmt::format("\"count\":{},", regions);
    Await("all regions",
          [&] { return Get("/pd/api/v1/regions/count").find(count) != std::string::npos; });
  }

 private:
  const std::string address_;
  rpc::GrpcChannelPool channels_;
  const std::shared_ptr<rpc::Channel> channel_;
  http::Client http_;
  uint64_t cluster_id_ = 0;
};

void Register(const Fleet& fleet, PdCalls* pd) {
  pdpb::BootstrapRequest bootstrap;
  *bootstrap.mutable_store() = Fleet::StoreMeta(1);
  *bootstrap.mutable_region() = Fleet::FirstRegion();
  pd->Call<pdpb::BootstrapResponse>("Bootstrap", bootstrap);
  for (uint64_t store = 1; store <= fleet.stores(); ++store) {
    pdpb::PutStoreRequest put;
    *put.mutable_store() = Fleet::StoreMeta(store);
    pd->Call<pdpb::PutStoreResponse>("PutStore", put);
  }
}

// The fleet's stores, each with a connection of its own.  They send a store heartbeat
// every ten seconds and carry out orders at once.  Thread-safe.
class Stores {
 public:
  Stores(Fleet* fleet, PdCalls* pd) : fleet_(fleet), pd_(pd), led_(fleet->stores() + 1) {
    streams_.emplace_back();
    for (uint64_t store = 1; store <= fleet->stores(); ++store) {
      Beat(store);
      streams_.push_back(client_.Open(
          pd->address(), "/pdpb.PD/RegionHeartbeat", {},
          std::make_unique<Receiver>([this](std::string_view order) { Obey(order); })));
    }
    for (size_t i = 0; i < fleet->regions(); ++i) led_[fleet->LeaderOf(i)].push_back(i);
    beats_ = Every(Steady::duration(10s) / fleet->stores(),
                   [this](uint64_t n) { Beat(1 + n % fleet_->stores()); });
  }

  // Every region reports once, as it does to a new leader.
  void ReportAll() {
    constexpr size_t kChunk = 256;
    const size_t most = std::ranges::max(led_, {}, &std::vector<size_t>::size).size();
    for (size_t first = 0; first < most; first += kChunk) {
      for (size_t store = 1; store < led_.size(); ++store) Report(store, first, first + kChunk);
    }
  }

  // Every region reports once per `period`.  A store sends what is due ten times a second.
  std::jthread ReportEvery(std::chrono::seconds period) {
    constexpr uint64_t kGroups = 50;
    return Every(Steady::duration(100ms) / kGroups, [this, period](uint64_t n) {
      const uint64_t ticks = 10 * period.count(), tick = n / kGroups % ticks;
      for (size_t store = 1 + n % kGroups; store < led_.size(); store += kGroups) {
        Report(store, led_[store].size() * tick / ticks, led_[store].size() * (tick + 1) / ticks);
      }
    });
  }

  void Kill(uint64_t store) {
    std::unique_lock lock(mu_);
    for (const size_t region : fleet_->Kill(store)) Queue(region);
    lock.unlock();
    streams_[store]->Cancel();
    for (size_t other = 1; other < streams_.size(); ++other) streams_[other]->Flush();
  }

 private:
  void Beat(uint64_t store) {
    std::unique_lock lock(mu_);
    if (!fleet_->alive(store)) return;
    auto request = fleet_->StoreHeartbeat(store, std::time(nullptr));
    lock.unlock();
    pd_->SendHeartbeat(std::move(request));
  }

  // Regions `first` to `end` of those that the store led at the start.
  void Report(uint64_t store, size_t first, size_t end) {
    std::vector<uint64_t> leaders;
    {
      std::lock_guard lock(mu_);
      for (size_t i = first; i < std::min(end, led_[store].size()); ++i) {
        const uint64_t leader = Queue(led_[store][i]);
        if (std::ranges::find(leaders, leader) == leaders.end()) leaders.push_back(leader);
      }
    }
    for (const uint64_t leader : leaders) streams_[leader]->Flush();
  }

  void Obey(std::string_view bytes) {
    pdpb::RegionHeartbeatResponse order;
    CHECK(order.ParseFromArray(bytes.data(), static_cast<int>(bytes.size())));
    // The last report of a former leader may arrive after the first of the new one.
    if (order.header().error().message().starts_with("region is stale")) return;
    std::unique_lock lock(mu_);
    if (fleet_->Obey(order) == Fleet::Outcome::kIgnored) return;
    fleet_->FinishCopy(Fleet::RegionOf(order));
    const uint64_t leader = Queue(Fleet::RegionOf(order));
    lock.unlock();
    streams_[leader]->Flush();
  }

  // Returns the store that reports.  REQUIRES: mu_ is held.
  uint64_t Queue(size_t region) {
    fleet_->FillHeartbeat(region, std::time(nullptr), &heartbeat_);
    heartbeat_.mutable_header()->set_cluster_id(pd_->cluster_id());
    std::string framed = rpc::SerializeFramed(heartbeat_);
    const uint64_t leader = fleet_->LeaderOf(region);
    CHECK(streams_[leader]->Queue(&framed)) << "PD does not keep up with store " << leader;
    return leader;
  }

  std::mutex mu_;  // Guards the fleet and `heartbeat_`.
  Fleet* const fleet_;
  pdpb::RegionHeartbeatRequest heartbeat_;
  PdCalls* const pd_;
  std::vector<std::vector<size_t>> led_;                       // By store.
  std::vector<std::shared_ptr<rpc::OutgoingStream>> streams_;  // By store.
  // Its thread uses all of the above.  It is patient, so that a stall is measured and not fatal.
  rpc::Http2StreamClient client_{rpc::StreamClientOptions{.keepalive_timeout = 60s}};
  std::jthread beats_;
};

// Times requests on one stream.  It sends on schedule, whether or not earlier ones were answered.
class Probe {
 public:
  Probe(const std::string& address, const std::string& method)
      : stream_(
            client_.Open(address, "/pdpb.PD/" + method, {},
                         std::make_unique<Receiver>([this](std::string_view) { Answered(); }))) {}

  void Send(const google::protobuf::MessageLite& request) {
    {
      std::lock_guard lock(mu_);
      sent_.push_back(Steady::now());
    }
    CHECK(stream_->Send(request.SerializeAsString()));
  }

  // Waits for the outstanding answers, and starts over.
  std::string TakeSummary() {
    Await("answers", [this] {
      std::lock_guard lock(mu_);
      return sent_.empty();
    });
    std::lock_guard lock(mu_);
    std::vector<double> ms = std::exchange(ms_, {});
    CHECK(!ms.empty());
    std::sort(ms.begin(), ms.end());
    return fmt::format("p50 {:.2f} ms, p99 {:.2f} ms, p99.9 {:.2f} ms", ms[ms.size() / 2],
                       ms[ms.size() * 99 / 100], ms[ms.size() * 999 / 1'000]);
  }

 private:
  void Answered() {
    std::lock_guard lock(mu_);
    ms_.push_back(SecondsSince(sent_.front()) * 1'000);
    sent_.pop_front();
  }

  std::mutex mu_;  // Guards the next two.
  std::deque<Steady::time_point> sent_;
  std::vector<double> ms_;
  rpc::Http2StreamClient client_;
  const std::shared_ptr<rpc::OutgoingStream> stream_;
};

// What Prometheus and the operator ask for.
std::jthread Monitor(PdCalls* pd) {
  return Every(15s, [pd](uint64_t) {
    for (const char* path : {"/metrics", "/pd/api/v1/stores", "/pd/api/v2/regions/health"}) {
      CHECK(!pd->Get(path).empty()) << path;
    }
  });
}

void PrintLatencies(const char* title, const Fleet& fleet, const PdCalls& pd, int seconds) {
  Probe lookups(pd.address(), "QueryRegion"), timestamps(pd.address(), "Tso");
  Random random(1, "probes");
  {
    const std::jthread sender = Every(1ms, [&](uint64_t n) {
      if (n % 2 == 0) {
        pdpb::QueryRegionRequest lookup;
        lookup.mutable_header()->set_cluster_id(pd.cluster_id());
        lookup.add_keys(fleet.KeyAt(random.Uniform(fleet.regions())));
        return lookups.Send(lookup);
      }
      pdpb::TsoRequest timestamp;
      timestamp.mutable_header()->set_cluster_id(pd.cluster_id());
      timestamp.set_count(1);
      timestamps.Send(timestamp);
    });
    std::this_thread::sleep_for(std::chrono::seconds(seconds));
  }
  fmt::print("  {}:\n    lookups     {}\n    timestamps  {}\n", title, lookups.TakeSummary(),
             timestamps.TakeSummary());
}

void PrintCpu(const char* title, const PdProcess& process, int seconds) {
  const double before = process.CpuSeconds();
  const auto begin = Steady::now();
  std::this_thread::sleep_for(std::chrono::seconds(seconds));
  fmt::print("  {}: {:.1f} % of a core\n", title,
             100 * (process.CpuSeconds() - before) / SecondsSince(begin));
}

void PrintMemory(const PdProcess& process, size_t regions) {
  fmt::print("  memory: {:.0f} MB resident, {:.0f} MB at the peak, {:.0f} bytes per region\n",
             process.ResidentBytes() / 1e6, process.PeakBytes() / 1e6,
             process.ResidentBytes() / static_cast<double>(regions));
}

void AwaitSaved(PdCalls* pd) { pd->AwaitGauge("pd_region_cache_unflushed", 0); }

void PrintFirstReports(const PdProcess& process, size_t regions, PdCalls* pd, Stores* stores) {
  const double before = process.CpuSeconds();
  const auto begin = Steady::now();
  stores->ReportAll();
  pd->AwaitRegions(regions);
  fmt::print("  a leader without saved regions routes every key after {:.1f} s ({:.2f} s of CPU)\n",
             SecondsSince(begin), process.CpuSeconds() - before);
}

void PrintRestart(PdProcess* process, size_t regions) {
  process->Kill();
  const auto begin = Steady::now();
  process->Start();
  PdCalls pd(process->address());
  const double serves = SecondsSince(begin);
  pd.AwaitRegions(regions);
  fmt::print(
      "  restarted, it serves after {:.1f} s and routes every key after {:.1f} s ({:.2f} s of "
      "CPU)\n",
      serves, SecondsSince(begin), process->CpuSeconds());
}

}  // namespace

void MeasureServing(const Options& options) {
  fmt::print("serving: {} stores, {} regions\n", options.stores, options.regions);
  RaiseOpenFilesLimit();
  PdProcess process(options.pd_server, kLocationLabels);
  Fleet fleet(options.stores, options.regions);
  {
    PdCalls pd(process.address());
    Register(fleet, &pd);
    Stores stores(&fleet, &pd);
    PrintFirstReports(process, options.regions, &pd, &stores);
    AwaitSaved(&pd);
    PrintLatencies("without region heartbeats", fleet, pd, std::max(1, options.seconds / 4));
    const std::jthread reports = stores.ReportEvery(60s);
    PrintCpu("every region reports once a minute", process, std::max(1, options.seconds / 2));
    const std::jthread monitor = Monitor(&pd);
    PrintLatencies("with those heartbeats, and /metrics every 15 s", fleet, pd, options.seconds);
    PrintMemory(process, options.regions);
  }
  PrintRestart(&process, options.regions);
}

void MeasureFailover(const Options& options) {
  fmt::print("failover: 3 members, {} stores, {} regions\n", options.stores, options.regions);
  RaiseOpenFilesLimit();
  PdProcess first(options.pd_server, kLocationLabels);
  Fleet fleet(options.stores, options.regions);
  std::deque<PdProcess> followers;
  std::deque<PdCalls> calls;
  {
    PdCalls pd(first.address());
    Register(fleet, &pd);
    Stores stores(&fleet, &pd);
    PrintFirstReports(first, options.regions, &pd, &stores);
    const auto begin = Steady::now();
    const std::string config =
        fmt::format("join = \"http://{}\"\n{}", first.address(), kLocationLabels);
    for (int i = 0; i < 2; ++i)
      calls.emplace_back(followers.emplace_back(options.pd_server, config).address());
    AwaitSaved(&pd);
    PrintLatencies("after two followers have joined", fleet, pd, options.seconds);
    for (PdCalls& follower : calls)
      follower.AwaitGauge("pd_region_cache_mirrored", options.regions);
    fmt::print("  they have copied the regions within {:.0f} s\n", SecondsSince(begin));
  }
  const auto begin = Steady::now();
  first.Kill();
  auto leader = calls.end();
  Await("a new leader", [&] {
    leader = std::ranges::find_if(calls, [](PdCalls& pd) {
      return pd.Get("/metrics").find("\netcd_server_is_leader 1\n") != std::string::npos;
    });
    return leader != calls.end();
  });
  const double serves = SecondsSince(begin);
  Stores stores(&fleet, &*leader);
  const std::jthread reports([&] { stores.ReportAll(); });
  leader->AwaitRegions(options.regions);
  fmt::print(
      "  the leader is killed: another serves after {:.1f} s and routes every key after {:.1f} s\n",
      serves, SecondsSince(begin));
}

void MeasureIdle(const Options& options) {
  constexpr size_t kRegions = 100'000;
  fmt::print("idle: 3 stores, {} regions, /metrics every 15 s\n", kRegions);
  // The merge checker's worst case: every region is small enough, but no two fit together.
  PdProcess process(options.pd_server,
                    std::string(kLocationLabels) +
                        "[schedule]\nmax-store-down-time = \"20s\"\n"
                        "max-merge-region-size = 256\nsplit-merge-interval = \"1s\"\n");
  Fleet fleet(3, kRegions);
  PdCalls pd(process.address());
  Register(fleet, &pd);
  Stores stores(&fleet, &pd);
  PrintFirstReports(process, kRegions, &pd, &stores);
  AwaitSaved(&pd);
  const std::jthread monitor = Monitor(&pd);
  {
    const std::jthread reports = stores.ReportEvery(60s);
    PrintCpu("every region reports once a minute", process, options.seconds);
  }
  const std::jthread reports = stores.ReportEvery(600s);
  PrintCpu("once in ten minutes", process, options.seconds);
  stores.Kill(3);
  std::this_thread::sleep_for(22s);
  PrintCpu("the same with one store down", process, options.seconds);
  PrintMemory(process, kRegions);
}

}  // namespace tikv::bench
