// KeyKindRegistry: which kinds of keys the cluster holds (protocol/key_kinds.h).
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "pd/cluster/access_registry.h"
#include "pd/cluster/label_registry.h"
#include "pd/cluster/markers.h"
#include "pd/cluster/rule_registry.h"

namespace tikv::pd {

// Thread-safe.  Each kind is a marker, and stays until it is forgotten by request.  Nothing is
// recorded below kKeyKindsFormat, since older stores would neither round their split keys nor serve
// a raw grant whose bounds are rounded.
class KeyKindRegistry {
 public:
  KeyKindRegistry(Leadership* leader, Markers* markers, Checkers* checkers, RuleRegistry* rules,
                  LabelRegistry* labels, AccessRegistry* access)
      : leader_(leader),
        markers_(markers),
        checkers_(checkers),
        rules_(rules),
        labels_(labels),
        access_(access) {}

  // Records or forgets `kinds`.  FailedPrecondition if the cluster format is too old.
  void Set(uint32_t kinds, bool held, Callback<absl::Status> done);
  // Stores repeat what they have seen in every heartbeat, which also fills a rebuilt PD.
  void OnStoreHeartbeat(const LockedState& state, uint32_t kinds);

 private:
  void Apply(const LockedState& state, uint32_t kinds, bool held, MetaOps* ops);

  Leadership* const leader_;
  Markers* const markers_;
  Checkers* const checkers_;
  RuleRegistry* const rules_;
  LabelRegistry* const labels_;
  AccessRegistry* const access_;
};

// A sentence for each kind of thing that does not work as usual because boundaries must be
// decodable.
std::vector<std::string> KeyKindWarnings(const ClusterState& state);

}  // namespace tikv::pd
