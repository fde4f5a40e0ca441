// Keyspaces of a Cluster.
#include <fmt/format.h>

#include <algorithm>

#include "lib/base/status.h"
#include "lib/env/clock.h"
#include "lib/env/executor.h"
#include "lib/pdchannel/pd_recovery.h"
#include "pd/cluster/cluster.h"
#include "pd/core/gc_config.h"

namespace tikv::pd {
namespace {

std::vector<std::string> MissingKeyspaces(const ClusterState& state,
                                          const KeyspaceOptions& options) {
  std::vector<std::string> names = options.pre_alloc;
  std::erase_if(names, [&](const std::string& name) { return state.keyspaces.ByName(name).ok(); });
  return names;
}

}  // namespace

void Cluster::NoteApiV2() {
  std::lock_guard lock(mu_);
  if (term_ == 0 || !state_.markers.insert(kApiV2Marker).second) return;
  state_.patrol.Hurry();
  // Should the write fail, the marker is taken back, and the next store heartbeat sets it again.
  writer_.Write(term_, {meta::Op::Put(keys_->Marker(kApiV2Marker), "true")}, nullptr);
}

meta::Op Cluster::KeyspaceOp(const Keyspace& keyspace) const {
  return meta::Op::Put(keys_->Keyspace(keyspace.id()), keyspace.SerializeAsString());
}

void Cluster::CreatePreallocatedKeyspaces() {
  const std::vector<std::string> missing = MissingKeyspaces(state_, host_.keyspace);
  if (!missing.empty() && state_.markers.contains(pdchannel::kKeyspacesLostMarker)) {
    return Warn(
        {fmt::format("keyspace.pre-alloc does not create {} after a recovery of PD, because they "
                     "may have data: create each with its old id through /pd/api/v2/keyspaces/id",
                     fmt::join(missing, ", "))});
  }
  if (state_.markers.erase(pdchannel::kKeyspacesLostMarker) > 0) {
    writer_.Write(term_, {meta::Op::Delete(keys_->Marker(pdchannel::kKeyspacesLostMarker))},
                  nullptr);
  }
  for (const std::string& name : missing) {
    const absl::StatusOr<Keyspace> created = state_.keyspaces.Create(name, {}, NowMs() / 1000);
    if (created.ok()) {
      writer_.Write(term_, {KeyspaceOp(*created)}, nullptr);
    } else if (!absl::IsAlreadyExists(created.status()) && host_.report) {
      host_.report("keyspace.pre-alloc: cannot create " + name, Message(created.status()));
    }
  }
}

void Cluster::ChangeKeyspace(const std::function<absl::StatusOr<Keyspace>(KeyspaceTable&)>& change,
                             Callback<absl::StatusOr<Keyspace>> done) {
  auto changed = std::make_shared<Keyspace>();
  Change(
      [&](ClusterState& state) -> absl::StatusOr<std::vector<meta::Op>> {
        ASSIGN_OR_RETURN(*changed, change(state.keyspaces));
        if (HasOwnSafePoints(*changed))
          state.keyspace_gc[changed->id()].RaiseTo(state.history_start);
        for (const std::string& bound : KeyspaceBounds(changed->id())) {
          state.patrol.RequestSplitAt(state.regions, bound);
        }
        state.patrol.Hurry();
        std::vector<meta::Op> ops = {KeyspaceOp(*changed)};
        if (MissingKeyspaces(state, host_.keyspace).empty() &&
            state.markers.erase(pdchannel::kKeyspacesLostMarker) > 0) {
          ops.push_back(meta::Op::Delete(keys_->Marker(pdchannel::kKeyspacesLostMarker)));
        }
        return ops;
      },
      [changed, done = std::move(done)](absl::Status s) mutable {
        s.ok() ? std::move(done)(std::move(*changed)) : std::move(done)(std::move(s));
      });
}

void Cluster::AwaitKeyspaceRegions(uint32_t id, Duration timeout, Callback<bool> done) {
  const bool split = With([id](ClusterState& s) {
    return !s.api_v2() || std::ranges::all_of(KeyspaceBounds(id), [&](const std::string& bound) {
      const RegionPtr region = s.regions.ByKey(bound);
      return region != nullptr && region->start() == bound;
    });
  });
  if (split || timeout <= Duration::zero() || !serving()) return std::move(done)(split);
  const Duration pause = std::min(timeout, host_.keyspace.check_region_split_interval);
  host_.executor->PostAfter(pause,
                            [this, id, left = timeout - pause, done = std::move(done)]() mutable {
                              AwaitKeyspaceRegions(id, left, std::move(done));
                            });
}

}  // namespace tikv::pd
