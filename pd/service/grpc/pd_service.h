// PD's gRPC services on one server: which member serves a call, and what is checked first.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <string>

#include "lib/env/executor.h"
#include "lib/rpc/typed.h"
#include "pd/cluster/cluster.h"
#include "pd/service/grpc/forward.h"
#include "pd/service/grpc/region_metrics.h"
#include "pd/service/grpc/reply.h"
#include "proto/pdpb.pb.h"

namespace tikv::pd {

// What must hold before a handler is called.
enum CallRule : unsigned {
  kAnyMember = 0,
  kLeader = 1,          // Unavailable "not leader" on a follower.
  kClusterId = 2,       // FailedPrecondition "mismatch cluster id, ..." for another.
  kBootstrapped = 4,    // Header error NOT_BOOTSTRAPPED before.
  kFollowerReads = 8,   // A follower may serve it when the caller says so.
  kNeverDeferred = 16,  // Stays on the loop even while the cluster's lock is taken.
  kNoOldStores = 32,    // Header error INCOMPATIBLE_VERSION for a store below the cluster format.
  kOrdinary = kLeader | kClusterId | kBootstrapped,
  kRegionRead = kOrdinary | kFollowerReads,
  kRegionLookup = kRegionRead | kNeverDeferred,
};

// FailedPrecondition "mismatch cluster id, need N but got M" unless they are equal.
absl::Status CheckClusterId(uint64_t ours, uint64_t theirs);

// One function per rpc: decodes, asks the cluster, encodes.  Decides nothing.
template <class Request, class Response>
using RpcHandler = void (*)(Cluster*, const Request&, Reply<Response>);

using MetaWatch = std::unique_ptr<meta::WatchHandle>;
// Starts to send changes of the metadata store.  An error ends the stream.
template <class Request>
using WatchStarter = absl::StatusOr<MetaWatch> (*)(Cluster*, const Request&,
                                                   const rpc::ServerStream&);

// Forwards each call, refuses it, or gives it to its handler.  Handlers run on the
// server's loops, or on the cluster's executor if they would have to wait for its lock: a loop that
// waits holds up timestamps and lookups too.
class PdService {
 public:
  using StreamFactory = std::function<std::unique_ptr<rpc::StreamHandler>(rpc::ServerStream)>;

  // Registers all the services below; call it before Server::Listen.  `channels` reaches the other
  // members. Cluster and channels must outlive the service, which must outlive the server's calls.
  // The cluster's host has metrics.
  PdService(Cluster* cluster, rpc::ChannelPool* channels, rpc::Server* server);

  // A method of pdpb.PD.  `rules` is a set of CallRule.
  template <class Request, class Response>
  void Unary(const std::string& name, unsigned rules, RpcHandler<Request, Response> handler) {
    CallCounts counts = (rules & kFollowerReads) != 0 ? metrics_.Of(name) : CallCounts();
    counts.under_way = &concurrency_.Of(name);
    UnaryAt("/pdpb.PD/" + name, rules, handler, counts);
  }
  // A method of any service whose messages have pdpb's headers.
  template <class Request, class Response>
  void UnaryAt(const std::string& path, unsigned rules, RpcHandler<Request, Response> handler,
               CallCounts counts = {});
  // A method without those headers, which only the leader serves.
  template <class Request, class Response>
  void LeaderUnary(const std::string& path,
                   void (*handler)(Cluster*, const Request&, rpc::Responder<Response>));
  // Of `rules`, only kLeader and kFollowerReads apply.
  void Stream(const std::string& path, unsigned rules, StreamFactory make);
  // A stream that only the leader serves.  The watch ends with it.
  template <class Request>
  void Watch(const std::string& path, WatchStarter<Request> start);
  // A method of pdpb.PD that answers UNIMPLEMENTED.
  void Refuse(const std::string& name);

 private:
  // The member that the call is forwarded to; nullopt if it is served here.
  absl::StatusOr<std::optional<std::string>> Destination(unsigned rules,
                                                         const rpc::CallContext& context) const;
  // Parses a request that is served here.  False if the call has been forwarded or answered.
  bool Admit(unsigned rules, rpc::UnaryCall& call, rpc::RawResponder* responder,
             google::protobuf::MessageLite* request) const;
  // Whether a call of this size goes to the executor; if so, it has been counted in `deferred_`.
  bool Defers(unsigned rules, size_t request_bytes);
  absl::Status CheckCallerFormat(const rpc::CallContext& call);

  // pdpb.PD, but for Tso.
  void RegisterMembers();
  void RegisterStores();
  void RegisterRegions();
  void RegisterGc();
  void RegisterBarriers();
  void RegisterStreams();
  // pdpb.PD's Store-, Load- and WatchGlobalConfig: settings below /global/config/ that programs
  // share.
  void RegisterGlobalConfig();
  // keyspacepb.Keyspace: reads, watches and state changes.  Keyspaces are created over HTTP.
  void RegisterKeyspace();
  // meta_storagepb.MetaStorage: a thin view of the metadata store.
  void RegisterMetaStorage();
  // resource_manager.ResourceManager: resource groups and their tokens.
  void RegisterResourceManager();
  // replicapb.Tenants: what stores enforce.
  void RegisterTenantSync();

  Cluster* const cluster_;
  rpc::Server* const server_;
  const Forwarder forwarder_;
  const RegionMetrics metrics_;
  const metrics::ConcurrencyFamily concurrency_;
  std::atomic<size_t> deferred_{0};
};

// Sends what was read of the cluster's state once all that it may show is durable.
template <class Response>
void SendRead(Cluster* cluster, Reply<Response> reply, Response response) {
  cluster->WhenDurable(
      [reply = std::move(reply), response = std::move(response)](absl::Status s) mutable {
        s.ok() ? reply.Send(std::move(response)) : reply.Fail(std::move(s));
      });
}

template <class Request, class Response>
void PdService::UnaryAt(const std::string& path, unsigned rules,
                        RpcHandler<Request, Response> handler, CallCounts counts) {
  server_->RegisterUnary(path, [=, this](rpc::UnaryCall& call, rpc::RawResponder responder) {
    Request request;
    if (!Admit(rules, call, &responder, &request)) return;
    const uint64_t id = cluster_->cluster_id();
    if ((rules & kClusterId) != 0) {
      if (absl::Status s = CheckClusterId(id, request.header().cluster_id()); !s.ok()) {
        return responder.Fail(std::move(s));
      }
    }
    Reply<Response> reply(rpc::Responder<Response>(std::move(responder)), id, counts);
    if ((rules & kBootstrapped) != 0 && !cluster_->bootstrapped()) {
      return reply.HeaderError(pdpb::NOT_BOOTSTRAPPED, "cluster is not bootstrapped");
    }
    if ((rules & kNoOldStores) != 0) {
      if (const absl::Status s = CheckCallerFormat(call.context()); !s.ok()) {
        return reply.Error(s, pdpb::INCOMPATIBLE_VERSION);
      }
    }
    if (!Defers(rules, call.request().size())) return handler(cluster_, request, std::move(reply));
    cluster_->host().executor->Post(
        [this, handler, request = std::move(request), reply = std::move(reply)]() mutable {
          --deferred_;
          if (!cluster_->serving()) return reply.Fail(absl::UnavailableError("not leader"));
          handler(cluster_, request, std::move(reply));
        });
  });
}

template <class Request, class Response>
void PdService::LeaderUnary(const std::string& path,
                            void (*handler)(Cluster*, const Request&, rpc::Responder<Response>)) {
  server_->RegisterUnary(path, [this, handler](rpc::UnaryCall& call, rpc::RawResponder responder) {
    Request request;
    if (!Admit(kLeader, call, &responder, &request)) return;
    handler(cluster_, request, rpc::Responder<Response>(std::move(responder)));
  });
}

// See PdService::Watch.
template <class Request>
class MetaWatchStream : public rpc::StreamHandler {
 public:
  MetaWatchStream(Cluster* cluster, WatchStarter<Request> start, rpc::ServerStream stream)
      : cluster_(cluster), start_(start), stream_(std::move(stream)) {}

  void OnMessage(std::string_view bytes) override {
    Request request;
    const absl::Status s = rpc::ParseMessage(bytes, stream_.context().path(), &request);
    absl::StatusOr<MetaWatch> watch = s.ok() ? start_(cluster_, request, stream_) : s;
    if (!watch.ok()) return stream_.Finish(watch.status());
    watch_ = *std::move(watch);
  }
  void OnHalfClose() override {}
  void OnClosed(const absl::Status&) override { watch_.reset(); }

 private:
  Cluster* const cluster_;
  const WatchStarter<Request> start_;
  const rpc::ServerStream stream_;
  MetaWatch watch_;
};

template <class Request>
void PdService::Watch(const std::string& path, WatchStarter<Request> start) {
  Stream(path, kLeader, [this, start](rpc::ServerStream stream) {
    return std::make_unique<MetaWatchStream<Request>>(cluster_, start, std::move(stream));
  });
}

}  // namespace tikv::pd
