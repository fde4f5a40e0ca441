#include "pd/service/etcd/register.h"

#include <nlohmann/json.hpp>

#include "pd/service/etcd/context.h"

namespace tikv::pd::etcd {
namespace {

void RegisterProbes(EtcdContext* context, http::Router& router) {
  router.Handle("GET", "/version", [context](http::Request, http::Responder responder) {
    const std::string minor = context->version.substr(0, context->version.rfind('.')) + ".0";
    const nlohmann::json body = {{"etcdserver", context->version}, {"etcdcluster", minor}};
    responder.Send(http::Response::Json(200, body.dump()));
  });
  router.Handle("GET", "/health", [context](http::Request, http::Responder responder) {
    const auto& view = context->store->replica().view();
    nlohmann::json body = {{"health", "true"}, {"reason", ""}};
    if (view.leader == 0) body = {{"health", "false"}, {"reason", "RAFT NO LEADER"}};
    if (view.no_space) body = {{"health", "false"}, {"reason", "ALARM NOSPACE"}};
    responder.Send(http::Response::Json(body["health"] == "true" ? 200 : 503, body.dump()));
  });
}

}  // namespace

std::shared_ptr<EtcdContext> RegisterEtcdServices(const EtcdOptions& options, rpc::Server* server,
                                                  http::Router* router) {
  std::shared_ptr<EtcdContext> context(new EtcdContext{options, server, router});
  context->random = std::make_unique<Random>(options.seed, "etcd-ids");
  RegisterKv(context.get());
  RegisterWatch(context.get());
  RegisterLease(context.get());
  RegisterCluster(context.get());
  RegisterMaintenance(context.get());
  RegisterAuth(context.get());
  RegisterElection(context.get());
  RegisterLock(context.get());
  RegisterProbes(context.get(), *router);
  return context;
}

}  // namespace tikv::pd::etcd
