// tikvpb.Tikv: the calls of clients.  Those between stores are registered by raftstore.
#pragma once

#include <atomic>
#include <optional>

#include "lib/base/strong_id.h"
#include "lib/rpc/server.h"
#include "server/port/region_admin.h"
#include "server/service/batch_stream.h"

namespace tikv::server {

// Decodes, dispatches, encodes; decides nothing.  Must outlive the server it registers with.
// Calls that it does not register answer UNIMPLEMENTED.
class TikvService {
 public:
  // The ports must outlive the service.
  TikvService(const BatchDependencies& deps, RegionAdmin* admin) : deps_(deps), admin_(admin) {
    if (deps_.admission == nullptr) deps_.admission = &own_admission_.emplace();
  }

  void Register(rpc::Server* server);
  const AdmissionController& admission() const { return *deps_.admission; }

 private:
  using SplitDone = Callback<kvrpcpb::SplitRegionResponse>;

  template <class Request, class Response>
  void Serve(rpc::Server* server, std::string_view name, Method method);
  void RegisterRaw(rpc::Server* server);
  void RegisterTxn(rpc::Server* server);
  void RegisterRegionCalls(rpc::Server* server);
  void SplitRegion(const kvrpcpb::SplitRegionRequest& request,
                   rpc::Responder<kvrpcpb::SplitRegionResponse> responder);
  void RunSplit(const kvrpcpb::SplitRegionRequest& request, SplitDone done);

  // Why a call that came by itself fails as a whole.
  absl::Status CheckCall(Method method, const kvrpcpb::Context& request);
  // Calls that come by themselves count as one stream.
  void CountUnary(bool more);

  std::optional<AdmissionController> own_admission_;  // When none is given.
  std::atomic<size_t> unary_calls_{0};                // Under way.
  BatchDependencies deps_;
  RegionAdmin* const admin_;
};

}  // namespace tikv::server
