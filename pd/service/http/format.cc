// The cluster format: showing it, holding it back and releasing it.
#include "pd/cluster/format.h"

#include "lib/base/cluster_format.h"
#include "lib/base/status.h"
#include "pd/service/http/api.h"

namespace tikv::pd {
namespace {

void ShowFormat(Api& api, const CallPtr& call) {
  const std::vector<meta::Member> members = api.meta().Members();
  call->Reply(api.cluster().Read([&](const ClusterState& s) -> Json {
    const FormatView view = FormatView::Of(s, members);
    return {{"format", s.format},
            {"usable", s.usable_format()},
            {"newest", kCurrentFormat},
            {"held", view.Held()},
            {"blockers", view.Blockers()}};
  }));
}

void HoldFormat(Api& api, const CallPtr& call) {
  api.cluster().markers().Set(kFormatHoldMarker, true, call->Then("The cluster format is held."));
}

void ReleaseFormat(Api& api, const CallPtr& call) {
  for (const meta::Member& member : api.meta().Members()) {
    if (!member.HoldsFormat()) continue;
    return call->Message(fmt::format("PD member {} has hold-cluster-format in its configuration: "
                                     "remove the key and restart it",
                                     member.name),
                         409);
  }
  api.cluster().markers().Set(
      kFormatHoldMarker, false,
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
