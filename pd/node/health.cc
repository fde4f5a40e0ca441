#include "pd/node/health.h"

#include "lib/base/status.h"
#include "lib/rpc/typed.h"
#include "proto/health.pb.h"

namespace tikv::pd {
namespace {

using namespace grpc::health::v1;

HealthCheckResponse Serving() {
  HealthCheckResponse response;
  response.set_status(HealthCheckResponse::SERVING);
  return response;
}

}  // namespace

void RegisterHealth(rpc::Server* server) {
  rpc::Unary<HealthCheckRequest, HealthCheckResponse>(
      *server, "/grpc.health.v1.Health/Check",
      [](const HealthCheckRequest& request, const rpc::CallContext&,
         rpc::Responder<HealthCheckResponse> responder) {
        if (!request.service().empty()) return responder.Fail(NotFound("unknown service"));
        responder.Reply(Serving());
      });
  // The status never changes, so one message is all; the stream stays open.
  rpc::EachMessage<HealthCheckRequest, HealthCheckResponse>(
      *server, "/grpc.health.v1.Health/Watch", rpc::AtHalfClose::kStayOpen,
      [](const HealthCheckRequest& request, const auto& stream) {
        HealthCheckResponse response = Serving();
        if (!request.service().empty()) response.set_status(HealthCheckResponse::SERVICE_UNKNOWN);
        stream.Send(response);
      });
}

}  // namespace tikv::pd
