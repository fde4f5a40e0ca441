// Listeners: the gRPC, status and probe addresses, with their services.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "lib/diagnostics/diagnostics_service.h"
#include "lib/http/probe_server.h"
#include "server/metrics/transport_load.h"
#include "server/node/bulk_data.h"
#include "server/node/tenancy.h"
#include "server/service/debug_service.h"
#include "server/service/forwarder.h"
#include "server/service/health_service.h"

namespace tikv::server {

// For the main thread.  Drain and Stop may also follow a start that failed or never began.
class Listeners {
 public:
  Listeners(StorageApis* apis, BulkData* bulk, Tenancy* tenancy)
      : process_(apis->process),
        threads_(apis->threads),
        engines_(apis->engines),
        replication_(apis->replication),
        apis_(*apis),
        bulk_(*bulk),
        tenancy_(*tenancy) {}

  // Creates the servers.  `arguments` are separated by NUL.
  // REQUIRES: the storage APIs have started.
  void Register(std::string arguments);
  absl::Status Listen();
  void SetServing(bool serving) { health_.SetServing(serving); }
  // Tells clients to go elsewhere, and gives their calls a moment to end.
  void Drain();
  void Stop();

 private:
  rpc::ServerOptions GrpcOptions();
  void RegisterGrpc();
  void RegisterStatus(std::string arguments);
  absl::Status ServeProbes();
  void SampleLoad();

  Process& process_;
  Threads& threads_;
  Engines& engines_;
  Replication& replication_;
  StorageApis& apis_;
  BulkData& bulk_;
  Tenancy& tenancy_;
  std::optional<TikvService> tikv_service_;
  HealthService health_;
  std::optional<Forwarder> forwarder_;
  std::optional<DebugService> debug_;
  std::optional<diagnostics::DiagnosticsService> diagnostics_;
  std::optional<StatusService> status_service_;
  http::Router router_;
  std::optional<TransportLoad> transport_load_;
  std::unique_ptr<rpc::Server> server_;
  std::unique_ptr<http::Server> status_server_;
  http::Router probe_routes_;  // Unlike router_, it does not ask for the client's name.
  std::optional<http::ProbeServer> probe_server_;
};

}  // namespace tikv::server
