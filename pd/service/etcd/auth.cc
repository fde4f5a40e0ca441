// etcdserverpb.Auth, which is off and stays off.
#include "lib/base/status.h"
#include "pd/meta/errors.h"
#include "pd/service/etcd/context.h"
#include "proto/etcdauthpb.pb.h"

namespace tikv::pd::etcd {
namespace {

using namespace etcdserverpb;

template <class Request>
void RefuseAuth(EtcdContext* context, const std::string& method, absl::Status status) {
  rpc::Unary<Request, AuthStatusResponse>(*context->server, "/etcdserverpb.Auth/" + method,
                                          [status](const Request&, const rpc::CallContext&,
                                                   auto responder) { responder.Fail(status); });
}

template <class Request, class Response>
void AnswerEmpty(EtcdContext*, const Request&, Reply<Response> reply) {
  std::move(reply)(Response());
}

}  // namespace

void RegisterAuth(EtcdContext* context) {
  const std::string path = "/etcdserverpb.Auth/";
  Serve(context, path + "AuthStatus", {}, AnswerEmpty<AuthStatusRequest, AuthStatusResponse>);
  Serve(context, path + "AuthDisable", {}, AnswerEmpty<AuthDisableRequest, AuthDisableResponse>);
  Serve(context, path + "UserList", {}, AnswerEmpty<AuthUserListRequest, AuthUserListResponse>);
  Serve(context, path + "RoleList", {}, AnswerEmpty<AuthRoleListRequest, AuthRoleListResponse>);

  RefuseAuth<AuthEnableRequest>(context, "AuthEnable",
                                FailedPrecondition("etcdserver: root user does not exist"));
  RefuseAuth<AuthenticateRequest>(context, "Authenticate", meta::ErrAuthNotEnabled());
  const absl::Status no_user = FailedPrecondition("etcdserver: user name not found");
  const absl::Status no_role = FailedPrecondition("etcdserver: role name not found");
  RefuseAuth<AuthUserGetRequest>(context, "UserGet", no_user);
  RefuseAuth<AuthUserDeleteRequest>(context, "UserDelete", no_user);
  RefuseAuth<AuthUserChangePasswordRequest>(context, "UserChangePassword", no_user);
  RefuseAuth<AuthUserGrantRoleRequest>(context, "UserGrantRole", no_user);
  RefuseAuth<AuthUserRevokeRoleRequest>(context, "UserRevokeRole", no_user);
  RefuseAuth<AuthRoleGetRequest>(context, "RoleGet", no_role);
  RefuseAuth<AuthRoleDeleteRequest>(context, "RoleDelete", no_role);
  RefuseAuth<AuthRoleGrantPermissionRequest>(context, "RoleGrantPermission", no_role);
  RefuseAuth<AuthRoleRevokePermissionRequest>(context, "RoleRevokePermission", no_role);
  const absl::Status off = meta::ErrAuthNotEnabled();
  RefuseAuth<AuthUserAddRequest>(context, "UserAdd", off);
  RefuseAuth<AuthRoleAddRequest>(context, "RoleAdd", off);
}

}  // namespace tikv::pd::etcd
