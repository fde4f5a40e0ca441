#include "server/control/saved_epoch.h"

#include "lib/base/status.h"
#include "lib/engine/write_batch.h"
#include "proto/extension_fields.h"
#include "server/codec/keys.h"

namespace tikv::server {

SavedEpoch::SavedEpoch(engine::KvEngine* engine) : engine_(engine) {
  // PD's next reply replaces a record that cannot be read.
  if (!engine->Get(engine::Cf::kRaft, kEpochKey, &record_).value_or(false)) record_.clear();
}

void SavedEpoch::AddTo(pdpb::StoreHeartbeatRequest* heartbeat) const {
  if (replicapb::EpochFields fields; fields.ParseFromString(record_)) Extend(heartbeat, fields);
}

absl::Status SavedEpoch::Follow(const pdpb::StoreHeartbeatResponse& reply) {
  std::string record = ExtensionOf<replicapb::EpochFields>(reply).SerializeAsString();
  if (record.empty() || record == record_) return absl::OkStatus();
  engine::WriteBatch batch;
  batch.Put(engine::Cf::kRaft, kEpochKey, record);
  RETURN_IF_ERROR(engine_->Write(&batch, {.sync = true}));
  record_ = std::move(record);
  return absl::OkStatus();
}

}  // namespace tikv::server
