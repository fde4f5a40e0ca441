#include "pd/service/http/register.h"

#include "lib/metrics/metrics.h"
#include "pd/service/http/api.h"
#include "pd/service/http/metrics.h"

namespace tikv::pd {
namespace {

class Services : public HttpServices {
 public:
  Services(const HttpContext& context, http::Router* router) : api_(context, router) {
    RegisterMemberRoutes(api_);
    RegisterStoreRoutes(api_);
    RegisterRegionRoutes(api_);
    RegisterRegionActionRoutes(api_);
    RegisterStatisticRoutes(api_);
    RegisterHotspotRoutes(api_);
    RegisterSchedulerRoutes(api_);
    RegisterOperatorRoutes(api_);
    RegisterConfigRoutes(api_);
    RegisterRuleRoutes(api_);
    RegisterRuleChangeRoutes(api_);
    RegisterLabelRoutes(api_);
    RegisterAdminRoutes(api_);
    RegisterHistoryRoutes(api_);
    RegisterRecoveryRoutes(api_);
    RegisterFormatRoutes(api_);
    RegisterStopRoutes(api_);
    RegisterGcRoutes(api_);
    RegisterProbeRoutes(api_);
    RegisterKeyspaceRoutes(api_);
    RegisterMaintenanceRoutes(api_);
    RegisterResourceManagerRoutes(api_);
    if (context.registry == nullptr) return;
    RegisterMetrics(context.cluster, context.registry);
    metrics::Family<metrics::Histogram>& seconds = context.registry->AddHistogramFamily(
        "pd_service_audit_handling_seconds", "Duration of REST API requests.",
        {"service", "method"}, {0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10});
    router->Observe(
        context.cluster->host().clock,
        [&seconds](const std::string& method, const std::string& pattern, Duration took) {
          seconds.With({pattern, method}).Observe(std::chrono::duration<double>(took).count());
        });
    api_.Route("GET", "/metrics", Served::kHere, [](Api& api, const CallPtr& call) {
      call->Raw(200, "text/plain; version=0.0.4; charset=utf-8", api.context().registry->Text());
    });
  }

 private:
  Api api_;
};

}  // namespace

std::unique_ptr<HttpServices> RegisterHttpRoutes(const HttpContext& context, http::Router* router) {
  router->HandleRest([](http::Request, http::Responder responder) {
    responder.Send(http::Response::Text(404, "404 page not found\n"));
  });
  // The router does not mind a slash at the end; the original does.
  router->Intercept([](http::Request& request, std::unique_ptr<http::Responder>& responder) {
    const std::string_view path =
        std::string_view(request.target).substr(0, request.target.find('?'));
    if (!path.starts_with("/pd/api/") || !path.ends_with('/')) return false;
    responder->Send(http::Response::Text(404, "404 page not found\n"));
    return true;
  });
  return std::make_unique<Services>(context, router);
}

}  // namespace tikv::pd
