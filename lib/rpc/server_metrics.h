// What a server counts, for /metrics.
#pragma once

#include <cstdint>
#include <span>
#include <string>

#include "lib/metrics/metrics.h"
#include "lib/rpc/options.h"

namespace tikv::rpc {

class Server;

// One of ServerStats under its exported name.
struct NamedStat {
  double Of(const ServerStats& stats) const {
    return static_cast<double>((stats.*field).load(std::memory_order_relaxed));
  }

  const char* name;
  ServerStats::Counter ServerStats::*field;
  const char* help = nullptr;
};
std::span<const NamedStat> GaugeStats();
// What the server's limits and checks have turned away.
std::span<const NamedStat> RefusalStats();

// Has the registry show the server's statistics as <prefix>_..., as long as this object lives:
// gauges, bytes and requests each under a name of their own, whatever else happened as
// <prefix>_events_total{type="..."}.
class ServerMetrics {
 public:
  // Both must outlive this object.
  ServerMetrics(const Server* server, std::string prefix, metrics::Labels labels,
                metrics::Registry* registry);
  ~ServerMetrics();
  ServerMetrics(const ServerMetrics&) = delete;
  ServerMetrics& operator=(const ServerMetrics&) = delete;

 private:
  metrics::Registry* const registry_;
  const uint64_t collector_;
};

// Exports <prefix>_certificate_{start,expiry}_timestamp_seconds of the certificates that a new
// connection would get; nothing without TLS, or once the server is gone.  The registry must not be
// read during the server's first Listen.
void ExportCertificates(const Server& server, const std::string& prefix,
                        metrics::Registry* registry);

}  // namespace tikv::rpc
