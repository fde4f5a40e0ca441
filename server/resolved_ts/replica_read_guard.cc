#include "server/resolved_ts/replica_read_guard.h"

#include <algorithm>

#include "server/codec/keys.h"
#include "server/codec/timestamp.h"

namespace tikv::server {
namespace {

std::string_view WithoutTimestamp(std::string_view key) {
  return key.substr(0, key.size() - std::min(key.size(), kTimestampBytes));
}

// Besides GC, only a rollback deletes a write record, and then puts its own on the same key.
bool DeletesVersions(std::string_view commands) {
  while (const std::optional<WriteOperation> op = WriteOperation::Take(&commands)) {
    if (op->cf != engine::Cf::kWrite || op->kind != WriteOperation::kDelete) continue;
    const std::optional<WriteOperation> next = WriteOperation::Take(&commands);
    if (!next.has_value() || next->cf != engine::Cf::kWrite || next->kind != WriteOperation::kPut ||
        WithoutTimestamp(next->data_key) != WithoutTimestamp(op->data_key)) {
      return true;
    }
  }
  return false;
}

}  // namespace

bool CollectsGarbage(const CommittedCommands& commands) {
  return commands.kind == CommandKind::kGc ||
         (commands.kind == CommandKind::kUnknown && DeletesVersions(commands.encoded));
}

ReplicaReadGuard::ReplicaReadGuard(RegionFeed* regions, TxnStorage* storage) : storage_(*storage) {
  regions->Subscribe(this);
  regions->SetReadFencer(this);
}

void ReplicaReadGuard::BeforeApply(const CommittedCommands& commands) {
  if (CollectsGarbage(commands)) storage_.safe_points().OnCollecting(commands.region);
}

void ReplicaReadGuard::Fence(RegionId region, ReadFence fence, Callback<bool> done) {
  storage_.Fence(region, std::move(fence), std::move(done));
}

}  // namespace tikv::server
