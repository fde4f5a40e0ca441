#include "server/metrics/rpc_metrics.h"

#include "lib/rpc/method_observer.h"
#include "lib/rpc/server.h"
#include "lib/rpc/server_metrics.h"

namespace tikv::server {
namespace {

constexpr rpc::NamedStat kTraffic[] = {
    {"accepted", &rpc::ServerStats::accepted},
    {"requests", &rpc::ServerStats::requests},
    {"bytes_in", &rpc::ServerStats::bytes_in},
    {"bytes_out", &rpc::ServerStats::bytes_out},
    {"parked", &rpc::ServerStats::parked},
    {"cancelled", &rpc::ServerStats::cancelled},
    {"deadline_exceeded", &rpc::ServerStats::deadline_exceeded},
    {"tls_reloads", &rpc::ServerStats::tls_reloads},
};

class ImportCallObserver final : public rpc::MethodObserver {
 public:
  ImportCallObserver(std::string_view label, metrics::Registry* registry)
      : label_(label),
        running_(registry->AddGauge("tikv_import_rpc_count", "Import calls in progress.",
                                    {"type", label})),
        seconds_(registry->AddHistogramFamily("tikv_import_rpc_duration",
                                              "Duration of import calls.", {"request", "result"},
                                              metrics::ExponentialBounds(0.01, 2, 20))) {}

  void OnBegin() override { running_.Add(1); }
  void OnReceived() override {}
  void OnSent() override {}
  void OnEnd(absl::StatusCode code, std::chrono::nanoseconds took) override {
    running_.Add(-1);
    seconds_.With({label_, code == absl::StatusCode::kOk ? "ok" : "error"}).Observe(took);
  }

 private:
  const std::string label_;
  metrics::Gauge& running_;
  metrics::Family<metrics::Histogram>& seconds_;
};

}  // namespace

void CollectRpcServer(const rpc::Server& server, metrics::Samples* samples) {
  const rpc::ServerStats& stats = server.stats();
  for (const rpc::NamedStat& gauge : rpc::GaugeStats()) {
    samples->AddGauge("tikv_grpc_server_state",
                      "Current connections, calls and buffers of the gRPC server.",
                      {{"type", gauge.name}}, gauge.Of(stats));
  }
  for (const rpc::NamedStat& counter : kTraffic) {
    samples->AddCounter("tikv_grpc_server_traffic_total",
                        "Requests and bytes handled by the gRPC server.", {{"type", counter.name}},
                        counter.Of(stats));
  }
  for (const rpc::NamedStat& counter : rpc::RefusalStats()) {
    samples->AddCounter("tikv_grpc_server_refused_total",
                        "Rejections by the gRPC server's limits and checks.",
                        {{"reason", counter.name}}, counter.Of(stats));
  }
}

void ObserveImportCalls(rpc::Server* server, metrics::Registry* registry) {
  const std::map<std::string, std::string_view> labels = {
      {"/import_sstpb.ImportSST/Download", "download"},
      {"/import_sstpb.ImportSST/Write", "write"},
      {"/import_sstpb.ImportSST/RawWrite", "raw_write"},
      {"/import_sstpb.ImportSST/Ingest", "ingest"},
      {"/import_sstpb.ImportSST/MultiIngest", "multi-ingest"}};
  rpc::ObserveMethods(server, [&](const std::string& path, bool) {
    const auto label = labels.find(path);
    return label == labels.end() ? nullptr
                                 : std::make_unique<ImportCallObserver>(label->second, registry);
  });
}

}  // namespace tikv::server
