// What the etcd services share.
#pragma once

#include <absl/status/statusor.h>

#include <atomic>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "lib/access/authorizer.h"
#include "lib/base/callback.h"
#include "lib/base/cluster_format.h"
#include "lib/env/executor.h"
#include "lib/env/random.h"
#include "lib/http/router.h"
#include "lib/rpc/members_only.h"
#include "lib/rpc/typed.h"
#include "pd/meta/bound.h"
#include "pd/meta/store/replicated_store.h"
#include "pd/service/etcd/register.h"

namespace tikv::pd::etcd {

// Each change that a range may hold is compared with all watches of ranges.
inline constexpr size_t kMaxWatches = 100'000;

// Thread-safe.  Everything outlives the servers.
struct EtcdContext : EtcdOptions {
  rpc::Server* server = nullptr;
  http::Router* router = nullptr;
  std::mutex random_mutex;
  std::unique_ptr<Random> random;
  std::atomic<bool> defragmenting{false};
  // Of all streams: their number, and a KiB of a key counts as one more.  Outlives the services,
  // for the store may hold watches until its own end.
  std::shared_ptr<meta::Bound> watches = std::make_shared<meta::Bound>(kMaxWatches);

  uint64_t RandomId() {
    std::lock_guard lock(random_mutex);
    return random->Next() & 0x7fffffffffffffff;
  }
};

// Takes the outcome of one call, once.
template <class Response>
struct Reply {
  template <class Done>
  Reply(Done done) : done(std::move(done)) {}  // NOLINT: any callback is one.

  void operator()(absl::StatusOr<Response> outcome) && { std::move(done)(std::move(outcome)); }

  Callback<absl::StatusOr<Response>> done;
  meta::Client client;
  std::optional<int> caller_format;  // See FormatOfCaller.
  access::Caller caller;             // Its name and address are valid until the method returns.
};

// One unary method, on gRPC and on the JSON gateway.
// Serve completes the response's header.
template <class Request, class Response>
using Method = void (*)(EtcdContext*, const Request&, Reply<Response>);

absl::StatusOr<std::string> MessageToJson(const google::protobuf::Message& message);
absl::Status JsonToMessage(const std::string& json, google::protobuf::Message* message);
// The gateway's body for an error, and its HTTP status.
http::Response JsonError(const absl::Status& status);

// Registers a method; `http_path` may be empty. With `member_names`, only those may call it.
// `check_http` may refuse a request on the gateway, given the caller's common name.
template <class Request, class Response>
void Serve(EtcdContext* context, const std::string& grpc_path, const std::string& http_path,
           Method<Request, Response> method, const std::vector<std::string>& member_names = {},
           absl::Status (*check_http)(EtcdContext*, const Request&, std::string_view) = nullptr) {
  rpc::Unary<Request, Response>(
      *context->server, grpc_path,
      [context, method](const Request& request, const rpc::CallContext& call,
                        rpc::Responder<Response> responder) {
        Reply<Response> reply =
            [context, responder = std::move(responder)](absl::StatusOr<Response> response) mutable {
              if (response.ok()) context->store->FillHeader(response->mutable_header());
              responder.Finish(response);
            };
        reply.client.time_left = [call] {
          return call.cancelled() ? Duration::zero() : call.time_left().value_or(Duration::max());
        };
        reply.caller_format = FormatOfCaller(call.Find("user-agent").value_or(""));
        if (context->authorizer != nullptr) reply.caller = context->authorizer->Identify(call);
        reply.client.tenant = reply.caller.tenant();
        method(context, request, std::move(reply));
      });
  if (!member_names.empty()) rpc::RestrictToMembers(context->server, grpc_path, member_names);
  if (http_path.empty()) return;
  context->router->Handle("POST", http_path, [=](http::Request request, http::Responder responder) {
    Request message;
    absl::Status s = rpc::CheckMember(member_names, request.certificate_name, http_path);
    if (s.ok()) s = JsonToMessage(request.body, &message);
    if (s.ok() && check_http != nullptr) s = check_http(context, message, request.certificate_name);
    if (!s.ok()) return responder.Send(JsonError(s));
    Reply<Response> reply =
        [context, responder = std::move(responder)](absl::StatusOr<Response> response) mutable {
          if (response.ok()) context->store->FillHeader(response->mutable_header());
          absl::StatusOr<std::string> json =
              response.ok() ? MessageToJson(*response) : response.status();
          responder.Send(json.ok() ? http::Response::Json(200, *json) : JsonError(json.status()));
        };
    if (context->authorizer != nullptr) reply.caller = context->authorizer->Identify(request);
    reply.client.tenant = reply.caller.tenant();
    method(context, message, std::move(reply));
  });
}

// Runs `read` once reads here are up to date: on the caller's thread when that is so already, else
// on the pool.  `serializable`: at once.
void ReadWhenReady(EtcdContext* context, bool serializable, Callback<absl::Status> read);

// Answers with what `read` returns once reads are up to date; see ClientRequests::Read.
template <class Response, class Function>
void ServeRead(EtcdContext* context, bool serializable, size_t request_bytes, Function read,
               Reply<Response> reply) {
  ReadWhenReady(context, serializable,
                [context, request_bytes, read = std::move(read),
                 reply = std::move(reply)](absl::Status ready) mutable {
                  if (!ready.ok()) return std::move(reply)(ready);
                  context->store->requests().Read<Response>(reply.client, request_bytes,
                                                            std::move(read), std::move(reply.done));
                });
}

// A change through the log; the response of this type, with its header filled in.
template <class Response>
void Submit(EtcdContext* context, meta::Client client, meta::CommandType type,
            const google::protobuf::MessageLite& request, Callback<absl::StatusOr<Response>> done) {
  context->store->requests().Change(
      std::move(client), type, request,
      [context, done = std::move(done)](absl::StatusOr<meta::Response> response) mutable {
        if (!response.ok()) return std::move(done)(response.status());
        Response typed = std::get<Response>(*std::move(response));
        context->store->FillHeader(typed.mutable_header());
        std::move(done)(std::move(typed));
      });
}
template <class Response>
void Submit(EtcdContext* context, meta::CommandType type,
            const google::protobuf::MessageLite& request, Reply<Response> reply) {
  Submit<Response>(context, std::move(reply.client), type, request, std::move(reply.done));
}

// One file each.
void RegisterKv(EtcdContext* context);
void RegisterWatch(EtcdContext* context);
void RegisterLease(EtcdContext* context);
void RegisterCluster(EtcdContext* context);
void RegisterMaintenance(EtcdContext* context);
void RegisterAuth(EtcdContext* context);
void RegisterElection(EtcdContext* context);
void RegisterLock(EtcdContext* context);

}  // namespace tikv::pd::etcd
