#include "pd/gc/lock_inquiry.h"

#include <algorithm>
#include <memory>
#include <vector>

#include "lib/base/memcomparable.h"
#include "pd/cluster/cluster.h"

namespace tikv::pd {
namespace {

using protocol::LockDecision;

// Kept alive by its call.
class Inquiry : public std::enable_shared_from_this<Inquiry> {
 public:
  Inquiry(RegionCaller caller, LockDecision decision, Callback<absl::StatusOr<LockDecision>> done)
      : caller_(std::move(caller)), decision_(std::move(decision)), done_(std::move(done)) {}

  void Advance(size_t next_secondary = 0) {
    if (decision_.state() == LockDecision::State::kCheckPrimary) return CheckPrimary();
    if (decision_.state() == LockDecision::State::kCheckSecondaries) {
      return CheckSecondaries(next_secondary);
    }
    std::move(done_)(std::move(decision_));
  }

 private:
  void CheckPrimary() {
    kvrpcpb::CheckTxnStatusRequest request = decision_.PrimaryRequest();
    const auto route = caller_.locate(EncodeMemcomparable(request.primary_key()));
    if (!route.ok()) return Fail(route.status());
    using Response = kvrpcpb::CheckTxnStatusResponse;
    caller_.Call<Response>(*route, "KvCheckTxnStatus", std::move(request),
                           [self = shared_from_this()](const absl::StatusOr<Response>& response) {
                             const bool understood =
                                 response.ok() && self->decision_.OnPrimary(*response);
                             understood ? self->Advance() : self->Fail(StatusOfResponse(response));
                           });
  }

  void CheckSecondaries(size_t begin) {
    const std::vector<std::string>& keys = decision_.secondaries();
    const auto route = caller_.locate(EncodeMemcomparable(keys[begin]));
    if (!route.ok()) return Fail(route.status());
    const size_t limit = std::min(keys.size(), begin + kMaxSecondariesPerCall);
    size_t end = begin + 1;
    while (end < limit && route->region->Contains(EncodeMemcomparable(keys[end]))) ++end;
    using Response = kvrpcpb::CheckSecondaryLocksResponse;
    caller_.Call<Response>(
        *route, "KvCheckSecondaryLocks", decision_.SecondariesRequest(begin, end),
        [self = shared_from_this(), begin, end](const absl::StatusOr<Response>& response) {
          absl::Status status = StatusOfResponse(response);
          if (status.ok() || (response.ok() && response->error().has_txn_not_found())) {
            status = self->decision_.OnSecondaries(end - begin, *response);
          }
          status.ok() ? self->Advance(end) : self->Fail(status);
        });
  }

  void Fail(const absl::Status& status) { std::move(done_)(status); }

  const RegionCaller caller_;
  LockDecision decision_;
  Callback<absl::StatusOr<LockDecision>> done_;
};

}  // namespace

RegionCaller RegionCaller::Of(Cluster* cluster, rpc::ChannelPool* channels) {
  return {cluster->host().executor, channels, cluster->cluster_id(),
          [cluster](const std::string& key) {
            return cluster->Read([&](const ClusterState& s) { return RouteOf(s, key); });
          }};
}

absl::Status KeyErrorStatus(const kvrpcpb::KeyError& error) {
  const std::string text = error.abort().empty() ? error.ShortDebugString() : error.abort();
  return Aborted("{}", text.substr(0, 256));
}

void Decide(const RegionCaller& caller, LockDecision decision,
            Callback<absl::StatusOr<LockDecision>> done) {
  std::make_shared<Inquiry>(caller, std::move(decision), std::move(done))->Advance();
}

}  // namespace tikv::pd
