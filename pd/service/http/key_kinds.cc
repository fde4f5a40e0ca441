// The kinds of keys that the cluster holds: showing, recording and forgetting them.
#include "protocol/key_kinds.h"

#include <algorithm>
#include <string>

#include "lib/base/cluster_format.h"
#include "pd/service/http/api.h"

namespace tikv::pd {
namespace {

void ShowKeyKinds(Api& api, const CallPtr& call) {
  call->Reply(api.cluster().Read([](const ClusterState& s) {
    Json json = {{"recorded", s.format >= kKeyKindsFormat},
                 {"raw_boundaries", s.regions.raw_boundaries()},
                 {"warnings", KeyKindWarnings(s)}};
    for (const auto& [kind, name] : protocol::kKeyKindNames) {
      json[std::string(name)] = (s.key_kinds() & kind) != 0;
    }
    return json;
  }));
}

template <bool kHeld>
void SetKeyKind(Api& api, const CallPtr& call) {
  const std::string name = call->Param("kind");
  const auto* known =
      std::ranges::find(protocol::kKeyKindNames, name, &protocol::KeyKindName::name);
  if (known == protocol::kKeyKindNames.end()) {
    return call->Message("the kind must be raw, txn or lookalike", 400);
  }
  api.cluster().key_kinds().Set(
      known->kind, kHeld,
      call->Then(kHeld ? "The kind is recorded."
                       : "The kind is forgotten, until a store reports it again."));
}

}  // namespace

void RegisterKeyKindRoutes(Api& api) {
  api.Route("GET", "cluster/key-kinds", Served::kCluster, ShowKeyKinds);
  api.Route("POST", "cluster/key-kinds/{kind}", Served::kCluster, SetKeyKind<true>);
  api.Route("DELETE", "cluster/key-kinds/{kind}", Served::kCluster, SetKeyKind<false>);
}

}  // namespace tikv::pd
