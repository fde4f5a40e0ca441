#include "lib/metrics/metrics.h"
#include "pd/service/http/api.h"

namespace tikv::pd {

std::unique_ptr<Api> RegisterHttpRoutes(const HttpContext& context, http::Router* router) {
  // The router does not mind a slash at the end; the original does.
  router->Intercept([](const http::Request& request) -> std::optional<http::Response> {
    if (!request.path.starts_with("/pd/api/") || !request.path.ends_with('/')) return std::nullopt;
    return http::Response::Text(404, "404 page not found\n");
  });
  auto routes = std::make_unique<Api>(context, router);
  RegisterMemberRoutes(*routes);
  RegisterStoreRoutes(*routes);
  RegisterRegionRoutes(*routes);
  RegisterRegionActionRoutes(*routes);
  RegisterStatisticRoutes(*routes);
  RegisterHotspotRoutes(*routes);
  RegisterSchedulerRoutes(*routes);
  RegisterOperatorRoutes(*routes);
  RegisterConfigRoutes(*routes);
  RegisterRuleRoutes(*routes);
  RegisterRuleChangeRoutes(*routes);
  RegisterLabelRoutes(*routes);
  RegisterAdminRoutes(*routes);
  RegisterRecoveryRoutes(*routes);
  RegisterFormatRoutes(*routes);
  RegisterKeyKindRoutes(*routes);
  RegisterStopRoutes(*routes);
  RegisterGcRoutes(*routes);
  RegisterLockRoutes(*routes);
  RegisterBackupRoutes(*routes);
  RegisterProbeRoutes(*routes);
  RegisterKeyspaceRoutes(*routes);
  RegisterAccessRoutes(*routes);
  RegisterMaintenanceRoutes(*routes);
  RegisterResourceManagerRoutes(*routes);
  if (context.registry == nullptr) return routes;
  RegisterMetrics(context.cluster, context.registry);
  metrics::Family<metrics::Histogram>& seconds = context.registry->AddHistogramFamily(
      "pd_service_audit_handling_seconds", "Duration of REST API requests.", {"service", "method"},
      {0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10});
  router->Observe(context.cluster->host().clock,
                  [&seconds](const std::string& method, const std::string& pattern, Duration took) {
                    seconds.With({pattern, method}).Observe(took);
                  });
  routes->Route("GET", "/metrics", Served::kHere, [](Api& api, const CallPtr& call) {
    call->Raw(200, "text/plain; version=0.0.4; charset=utf-8", api.context().registry->Text());
  });
  return routes;
}

}  // namespace tikv::pd
