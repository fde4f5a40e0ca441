#include "pd/cluster/markers.h"

namespace tikv::pd {

void Markers::Set(const std::string& name, bool marked, Callback<absl::Status> done) {
  leader_->Change(
      [&](const LockedState& state, MetaOps* ops) {
        ops->push_back(marked ? Add(state, name) : Remove(state, name));
        return absl::OkStatus();
      },
      std::move(done));
}

void Markers::SetExternalTimestamp(uint64_t ts, uint64_t now, Callback<absl::Status> done) {
  leader_->Change(
      [&](const LockedState&, MetaOps* ops) {
        if (ts <= external_ts_) {
          return InvalidArgument(
              "the external timestamp {} should be larger than current external timestamp {}", ts,
              external_ts_);
        }
        if (ts > now) {
          return InvalidArgument("the external timestamp {} should not be larger than global ts {}",
                                 ts, now);
        }
        external_ts_ = ts;
        ops->push_back(meta::Op::Put(leader_->keys().ExternalTimestamp(), std::to_string(ts)));
        return absl::OkStatus();
      },
      std::move(done));
}

void Markers::Load(const LockedState&, std::set<std::string> names, uint64_t external_ts) {
  names_ = std::move(names);
  external_ts_ = external_ts;
}

meta::Op Markers::Add(const LockedState&, const std::string& name, const char* value) {
  names_.insert(name);
  return meta::Op::Put(leader_->keys().Marker(name), value);
}

meta::Op Markers::Remove(const LockedState&, const std::string& name) {
  names_.erase(name);
  return meta::Op::Delete(leader_->keys().Marker(name));
}

}  // namespace tikv::pd
