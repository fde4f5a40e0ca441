#include "lib/rpc/server_metrics.h"

#include "lib/rpc/server.h"
#include "lib/rpc/server_state.h"

namespace tikv::rpc {
namespace {

constexpr NamedStat kGauges[] = {
    {"connections", &ServerStats::connections, "Open connections."},
    {"streams", &ServerStats::streams, "Open streams."},
    {"calls", &ServerStats::calls, "Calls whose handler has not finished."},
    {"unfinished_bytes", &ServerStats::unfinished_bytes,
     "Bytes received but not yet passed to a handler."},
    {"output_bytes", &ServerStats::output_bytes, "Bytes queued for clients."},
};
constexpr NamedStat kTotals[] = {
    {"requests_total", &ServerStats::requests, "Calls started."},
    {"received_bytes_total", &ServerStats::bytes_in, "Bytes received."},
    {"sent_bytes_total", &ServerStats::bytes_out, "Bytes sent."},
};
// What options.h says about each.
constexpr NamedStat kEvents[] = {
    {"accepted", &ServerStats::accepted},
    {"gave_up", &ServerStats::gave_up},
    {"http_handed_over", &ServerStats::http_handed_over},
    {"sent_away", &ServerStats::sent_away},
    {"certificate_ended", &ServerStats::certificate_ended},
    {"tls_reloads", &ServerStats::tls_reloads},
    {"deadline_exceeded", &ServerStats::deadline_exceeded},
    {"cancelled", &ServerStats::cancelled},
    {"parked", &ServerStats::parked},
};
constexpr NamedStat kRefusals[] = {
    {"accept_errors", &ServerStats::accept_errors},
    {"refused_connections", &ServerStats::refused_connections},
    {"evicted_idle", &ServerStats::evicted_idle},
    {"unknown_protocol", &ServerStats::unknown_protocol},
    {"tls_errors", &ServerStats::tls_errors},
    {"tls_reload_errors", &ServerStats::tls_reload_errors},
    {"protocol_errors", &ServerStats::protocol_errors},
    {"header_limit", &ServerStats::header_limit},
    {"continuation_limit", &ServerStats::continuation_limit},
    {"reset_flood", &ServerStats::reset_flood},
    {"control_flood", &ServerStats::control_flood},
    {"message_limit", &ServerStats::message_limit},
    {"inflate_limit", &ServerStats::inflate_limit},
    {"unknown_encoding", &ServerStats::unknown_encoding},
    {"decode_errors", &ServerStats::decode_errors},
    {"unknown_method", &ServerStats::unknown_method},
    {"bad_request", &ServerStats::bad_request},
    {"abandoned_limit", &ServerStats::abandoned_limit},
    {"output_limit", &ServerStats::output_limit},
    {"handshake_timeouts", &ServerStats::handshake_timeouts},
    {"stall_timeouts", &ServerStats::stall_timeouts},
    {"idle_timeouts", &ServerStats::idle_timeouts},
    {"keepalive_timeouts", &ServerStats::keepalive_timeouts},
    {"dropped_responders", &ServerStats::dropped_responders},
};
static_assert(std::size(kGauges) + std::size(kTotals) + std::size(kEvents) + std::size(kRefusals) ==
              sizeof(ServerStats) / sizeof(ServerStats::Counter));

void Collect(const ServerStats& stats, const std::string& prefix, const metrics::Labels& labels,
             metrics::Samples* out) {
  for (const NamedStat& n : kGauges) out->AddGauge(prefix + n.name, n.help, labels, n.Of(stats));
  for (const NamedStat& n : kTotals) out->AddCounter(prefix + n.name, n.help, labels, n.Of(stats));
  const auto add_event = [&](const NamedStat& n) {
    metrics::Labels typed = labels;
    typed.emplace_back("type", n.name);
    out->AddCounter(prefix + "events_total", "Connection events of the gRPC server.",
                    std::move(typed), n.Of(stats));
  };
  for (const NamedStat& n : kEvents) add_event(n);
  for (const NamedStat& n : kRefusals) add_event(n);
}

void CollectValidity(const tls::ValidityPeriod& period, const std::string& prefix, const char* type,
                     metrics::Samples* out) {
  out->AddGauge(prefix + "_certificate_start_timestamp_seconds",
                "Unix time from which the certificate in use is valid.", {{"type", type}},
                static_cast<double>(period.start));
  out->AddGauge(prefix + "_certificate_expiry_timestamp_seconds",
                "Unix time at which the certificate in use expires.", {{"type", type}},
                static_cast<double>(period.expiry));
}

}  // namespace

std::span<const NamedStat> GaugeStats() { return kGauges; }
std::span<const NamedStat> RefusalStats() { return kRefusals; }

ServerMetrics::ServerMetrics(const Server* server, std::string prefix, metrics::Labels labels,
                             metrics::Registry* registry)
    : registry_(registry),
      collector_(registry->AddCollector([server, prefix = std::move(prefix) + "_",
                                         labels = std::move(labels)](metrics::Samples* out) {
        Collect(server->stats(), prefix, labels, out);
      })) {}

ServerMetrics::~ServerMetrics() { registry_->RemoveCollector(collector_); }

void ExportCertificates(const Server& server, const std::string& prefix,
                        metrics::Registry* registry) {
  registry->AddCollector([weak = std::weak_ptr(server.state()), prefix](metrics::Samples* out) {
    const std::shared_ptr<ServerState> state = weak.lock();
    if (state == nullptr || state->tls == nullptr) return;
    const tls::CertificateValidity validity = state->CurrentTls()->validity();
    CollectValidity(validity.certificate, prefix, "cert", out);
    if (validity.authority) CollectValidity(*validity.authority, prefix, "ca", out);
  });
}

}  // namespace tikv::rpc
