#include "server/config/config_service.h"

#include <memory>

#include "lib/base/status.h"
#include "lib/config/literal.h"
#include "lib/rpc/typed.h"
#include "proto/debugpb.pb.h"

namespace tikv::server {
namespace {

using debugpb::ModifyTikvConfigRequest;
using debugpb::ModifyTikvConfigResponse;

absl::StatusOr<ModifyTikvConfigResponse> ModifyConfig(const ModifyTikvConfigRequest& request,
                                                      ConfigAccess* access) {
  // The name is dotted; `module` is a leftover that TiKV does not read either.
  config::Table change;
  change.emplace_back(request.config_name(), config::Literal{request.config_value()});
  ASSIGN_OR_RETURN(const std::string remarks,
                   access->Change(config::WriteJson(change), /*persist=*/true));
  if (remarks.empty()) return ModifyTikvConfigResponse();
  return FailedPrecondition("accepted, but {}", remarks.substr(0, remarks.size() - 1));
}

}  // namespace

void RegisterModifyConfig(rpc::Server* server, ConfigAccess* config, TaskRunner* background) {
  const std::string path = "/debugpb.Debug/ModifyTikvConfig";
  using Responder = rpc::Responder<ModifyTikvConfigResponse>;
  rpc::Unary<ModifyTikvConfigRequest, ModifyTikvConfigResponse>(
      *server, path,
      [=](const ModifyTikvConfigRequest& request, const rpc::CallContext&, Responder responder) {
        auto shared = std::make_shared<Responder>(std::move(responder));
        if (!background->TryPost([=] { shared->Finish(ModifyConfig(request, config)); })) {
          shared->Fail(ResourceExhausted("too many pending requests"));
        }
      });
  server->LimitMessages(path, 16 << 10);
}

}  // namespace tikv::server
