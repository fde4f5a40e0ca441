// debugpb.Debug: a look at one store's data and regions, for operators' tools.
#pragma once

#include <atomic>
#include <cstddef>
#include <functional>
#include <string>

#include "lib/base/strong_id.h"
#include "lib/engine/engine.h"
#include "lib/env/executor.h"
#include "lib/rpc/typed.h"
#include "proto/debugpb.pb.h"
#include "server/port/region_admin.h"
#include "server/storage/raw/raw_codec.h"

namespace tikv::server {

// What DebugService looks at; all must outlive it.
struct DebugDependencies {
  engine::KvEngine* engine = nullptr;
  RegionAdmin* admin = nullptr;
  TaskRunner* background = nullptr;   // May block: disk reads.
  TaskRunner* compactions = nullptr;  // May block for hours.
  StoreId store;
  ClusterId cluster;
  ApiVersion api = ApiVersion::kV1;
  std::function<std::string()> metrics;              // Prometheus text.
  std::function<absl::Status()> rewrite_blob_files;  // Empty if the engine has none.
};

// Errors are plain gRPC statuses (NOT_FOUND, INVALID_ARGUMENT), as its callers do not retry.  Must
// outlive the server it registers with.  Calls that it does not register answer UNIMPLEMENTED.
class DebugService {
 public:
  explicit DebugService(DebugDependencies deps) : deps_(std::move(deps)) {}
  void Register(rpc::Server* server);

 private:
  template <class Response, class... Inputs>
  using Work = absl::StatusOr<Response> (*)(const DebugDependencies&, const Inputs&...);

  // Answers the method `name` with `work`, which may block.
  template <class Request, class Response>
  void ServeOn(TaskRunner* runner, rpc::Server* server, std::string_view name,
               Work<Response, Request> work);
  // The same in the background, if the request's region is here.
  template <class Request, class Response>
  void ServeForRegion(rpc::Server* server, std::string_view name,
                      Work<Response, Request, metapb::Region> work);
  void RegisterRegions(rpc::Server* server);
  void RegisterStore(rpc::Server* server);

  template <class Response>
  bool TakePlace(rpc::Responder<Response>* responder);
  template <class Response, class Answer>
  void Describe(uint64_t region, rpc::Responder<Response> responder, Answer answer);

  const DebugDependencies deps_;
  std::atomic<size_t> waiting_{0};  // For the raft thread.
};

}  // namespace tikv::server
