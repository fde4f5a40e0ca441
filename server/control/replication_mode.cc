#include "server/control/replication_mode.h"

#include <algorithm>

#include "lib/base/status.h"
#include "proto/extension_fields.h"

namespace tikv::server {
namespace {

CommitRule RuleOf(const replication_modepb::DRAutoSync& status, MonotonicTime sent) {
  const Duration timeout = std::chrono::seconds(status.wait_sync_timeout_hint());
  const auto sites = ExtensionOf<replicapb::DrAutoSyncFields>(status);
  CommitRule rule{
      .mode = CommitRule::Mode::kSync,
      .state_id = status.state_id(),
      .primary_stores = {status.available_stores().begin(), status.available_stores().end()},
      .dr_stores = {sites.dr_stores().begin(), sites.dr_stores().end()},
      .wait_timeout = timeout,
      .expires = sent + timeout};
  if (status.state() == replication_modepb::ASYNC) rule.mode = CommitRule::Mode::kAsync;
  if (status.state() == replication_modepb::SYNC_RECOVER) rule.mode = CommitRule::Mode::kRecovering;
  std::ranges::sort(rule.primary_stores);
  std::ranges::sort(rule.dr_stores);
  return rule;
}

}  // namespace

ReplicationMode::ReplicationMode(FileSystem* files, const std::string& data_dir)
    : files_(files), marker_(JoinPath(data_dir, "dr-auto-sync")), marked_(files->Exists(marker_)) {
  if (marked_) rule_.mode = CommitRule::Mode::kSync;
}

absl::Status ReplicationMode::Update(const replication_modepb::ReplicationStatus& status,
                                     MonotonicTime sent) {
  if (sent < last_sent_) return absl::OkStatus();  // A later answer has overtaken it.
  last_sent_ = sent;
  const bool on = status.mode() == replication_modepb::DR_AUTO_SYNC;
  rule_ = on ? RuleOf(status.dr_auto_sync(), sent) : CommitRule();
  if (marked_ == on) return absl::OkStatus();
  RETURN_IF_ERROR(on ? WriteFileAtomic(files_, marker_, "") : RemoveAll(files_, marker_));
  marked_ = on;
  return absl::OkStatus();
}

void ReplicationMode::Acknowledge(pdpb::StoreHeartbeatRequest* heartbeat) const {
  if (!marked_ || !dr_auto_sync()) return;
  heartbeat->mutable_dr_autosync_status()->set_state_id(rule_.state_id);
}

}  // namespace tikv::server
