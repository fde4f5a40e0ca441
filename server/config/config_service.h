// debugpb.Debug/ModifyTikvConfig: the online change of one key over gRPC.
#pragma once

#include "lib/env/executor.h"
#include "lib/rpc/server.h"
#include "server/service/status_service.h"

namespace tikv::server {

// As POST /config.  The reply has no place for text, so a change that does not do what it says is
// answered FAILED_PRECONDITION with the reason.  `background` writes the file; both it and `config`
// must outlive the server.
void RegisterModifyConfig(rpc::Server* server, ConfigAccess* config, TaskRunner* background);

}  // namespace tikv::server
