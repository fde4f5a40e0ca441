// The cluster format: showing it, holding it back and releasing it.
#include "pd/cluster/format.h"

#include "lib/base/cluster_format.h"
#include "lib/base/status.h"
#include "pd/service/http/api.h"

namespace tikv::pd {
namespace {

void ShowFormat(Api& api, const CallPtr& call) {
  const std::vector<meta::Member> members = api.meta().Members();
  call->Reply(api.cluster().With([&](const ClusterState& s) -> Json {
    return {{"format", s.format},
            {"usable", s.usable_format()},
            {"newest", kCurrentFormat},
            {"held", IsFormatHeld(s, members)},
            {"blockers", FormatBlockers(s, members)}};
  }));
}

void HoldFormat(Api& api, const CallPtr& call) {
  api.cluster().Change(
      [&](ClusterState& s) {
        s.markers.insert(kFormatHoldMarker);
        return std::vector{meta::Op::Put(api.cluster().keys().Marker(kFormatHoldMarker), "")};
      },
      call->Then("The cluster format is held."));
}

void ReleaseFormat(Api& api, const CallPtr& call) {
  for (const meta::Member& member : api.meta().Members()) {
    if (!MemberHoldsFormat(member.git_hash)) continue;
    return call->Message(fmt::format("PD member {} has hold-cluster-format in its configuration: "
                                     "remove the key and restart it",
                                     member.name),
                         409);
  }
  api.cluster().Change(
      [&](ClusterState& s) {
        s.markers.erase(kFormatHoldMarker);
        return std::vector{meta::Op::Delete(api.cluster().keys().Marker(kFormatHoldMarker))};
      },
      call->Then(
          "The hold is released. The format rises once every server understands a newer one."));
}

}  // namespace

void RegisterFormatRoutes(Api& api) {
  api.Route("GET", "cluster/format", Served::kCluster, ShowFormat);
  api.Route("POST", "cluster/format/hold", Served::kCluster, HoldFormat);
  api.Route("DELETE", "cluster/format/hold", Served::kCluster, ReleaseFormat);
}

}  // namespace tikv::pd
