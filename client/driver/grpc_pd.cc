#include "client/driver/grpc_pd.h"

#include <absl/strings/escaping.h>

#include "lib/base/status.h"
#include "proto/keyspacepb.pb.h"
#include "proto/pdpb.pb.h"
#include "protocol/reason.h"

namespace tikv::client {
namespace {

// What sorts after every key: the region before it is the last one.
const std::string kAfterAll(16, '\xff');

absl::StatusOr<PdRegion> ToRegion(pdpb::GetRegionResponse response) {
  if (!response.has_region() || response.region().id() == 0) {
    return NotFound("PD currently has no region for this key");
  }
  return PdRegion{std::move(*response.mutable_region()), std::move(*response.mutable_leader())};
}

absl::StatusOr<uint32_t> KeyspaceIdOf(const std::string& name,
                                      const absl::StatusOr<keyspacepb::LoadKeyspaceResponse>& r) {
  const std::string quoted = '"' + absl::CHexEscape(name.substr(0, 100)) + '"';
  if (!r.ok()) return Annotate(r.status(), fmt::format("cannot open keyspace {}", quoted));
  if (r->keyspace().state() != keyspacepb::ENABLED) {
    return protocol::WithReason(
        protocol::Reasons::KEYSPACE_CLOSED,
        FailedPrecondition("keyspace {} is {}", quoted,
                           keyspacepb::KeyspaceState_Name(r->keyspace().state())));
  }
  if (r->keyspace().id() >> 24 != 0) {
    return Internal("PD sent the invalid keyspace id {}", r->keyspace().id());
  }
  return r->keyspace().id();
}

}  // namespace

void LookUpKeyspace(pdchannel::PdChannel& pd, const std::string& name, Duration timeout,
                    Callback<absl::StatusOr<uint32_t>> done) {
  keyspacepb::LoadKeyspaceRequest request;
  request.set_name(name);
  pdchannel::Call<keyspacepb::LoadKeyspaceResponse>(
      pd, "/keyspacepb.Keyspace/LoadKeyspace", std::move(request), timeout,
      [name, done = std::move(done)](const auto& response) mutable {
        std::move(done)(KeyspaceIdOf(name, response));
      });
}

void GrpcPd::GetRegion(std::string key, bool before, Callback<absl::StatusOr<PdRegion>> done) {
  // "The region just before a key": the one that holds the last key below it.  GetPrevRegion gives
  // the one before the key's own region, which is another when the key lies inside a region.
  if (before && key.empty()) key = kAfterAll;
  if (before && !key.empty()) {
    // The greatest key below `key` that PD can be asked for: cut a final zero byte, or step down.
    if (key.back() == '\0') {
      key.pop_back();
    } else {
      key.back() = static_cast<char>(static_cast<uint8_t>(key.back()) - 1);
      key += kAfterAll;
    }
  }
  pdpb::GetRegionRequest request;
  request.set_region_key(std::move(key));
  pdchannel::Call<pdpb::GetRegionResponse>(
      *channel_, "/pdpb.PD/GetRegion", std::move(request), timeout_,
      [done = std::move(done)](absl::StatusOr<pdpb::GetRegionResponse> response) mutable {
        if (!response.ok()) return std::move(done)(response.status());
        std::move(done)(ToRegion(*std::move(response)));
      });
}

void GrpcPd::GetStore(uint64_t id, Callback<absl::StatusOr<metapb::Store>> done) {
  pdpb::GetStoreRequest request;
  request.set_store_id(id);
  pdchannel::Call<pdpb::GetStoreResponse>(
      *channel_, "/pdpb.PD/GetStore", std::move(request), timeout_,
      [done = std::move(done)](absl::StatusOr<pdpb::GetStoreResponse> response) mutable {
        if (!response.ok()) return std::move(done)(response.status());
        std::move(done)(std::move(*response->mutable_store()));
      });
}

}  // namespace tikv::client
