#include "server/service/safe_ts_service.h"

#include <nlohmann/json.hpp>

#include "lib/base/bytes.h"
#include "lib/rpc/typed.h"

namespace tikv::server {

void RegisterSafeTs(rpc::Server* server, const Resolver* resolver) {
  rpc::Unary<kvrpcpb::StoreSafeTSRequest, kvrpcpb::StoreSafeTSResponse>(
      *server, "/tikvpb.Tikv/GetStoreSafeTS",
      [resolver](const kvrpcpb::StoreSafeTSRequest&, const rpc::CallContext&,
                 rpc::Responder<kvrpcpb::StoreSafeTSResponse> responder) {
        kvrpcpb::StoreSafeTSResponse response;
        response.set_safe_ts(resolver->safe_ts());
        responder.Reply(response);
      });
}

// An answer visits all replicas on the resolver's thread, so only a few may wait.
void RegisterSafeTs(http::Router* router, Resolver* resolver) {
  const auto waiting = std::make_shared<std::atomic<int>>(0);
  router->Handle(
      "GET", "/safe-ts", [resolver, waiting](const http::Request&, http::Responder responder) {
        constexpr int kMaxWaiting = 8;
        if (*waiting >= kMaxWaiting) {
          return responder.Send(http::Response::Text(503, "too many requests for /safe-ts\n"));
        }
        ++*waiting;
        resolver->Explain(
            [waiting, responder = std::move(responder)](const SafeTsStatus& status) mutable {
              --*waiting;
              nlohmann::json out = {{"safe_ts", status.safe_ts},
                                    {"closed_ts", status.closed_ts},
                                    {"held_by", status.held_by}};
              if (status.region != RegionId()) out["slowest_region_id"] = status.region.value;
              if (status.lock_ts != 0) {
                out["lock"] = {{"start_ts", status.lock_ts},
                               {"key", Hex(status.lock_key)},
                               {"primary", Hex(status.lock_primary)}};
              }
              responder.Send(http::Response::Json(
                  200, out.dump(2, ' ', false, nlohmann::json::error_handler_t::replace)));
            });
      });
}

}  // namespace tikv::server
