#include "server/raftstore/pipeline/milestones.h"

#include "lib/base/bytes.h"
#include "lib/base/check.h"
#include "lib/base/status.h"
#include "lib/engine/write_batch.h"
#include "server/codec/keys.h"
#include "server/raftstore/pipeline/records.h"

namespace tikv::server {
namespace {

// Writer 0 uses the names of format 1, which had no other.
std::string OfWriter(std::string_view name, size_t writer) {
  std::string key(name);
  if (writer != 0) key.push_back(static_cast<char>(writer));
  return key;
}

uint64_t NumberIn(std::string_view record) { return record.size() == 8 ? GetBig64(record) : 0; }

}  // namespace

absl::StatusOr<Milestones> Milestones::Load(size_t writer, const engine::Reader& engine,
                                            const raftlog::RaftLog& log) {
  CHECK_LT(writer, kMaxWriters);
  std::string value;
  ASSIGN_OR_RETURN(const bool found,
                   engine.Get(engine::Cf::kRaft, OfWriter(kMilestoneKey, writer), &value));
  const uint64_t stored = found ? NumberIn(value) : 0;
  const uint64_t known =
      NumberIn(log.Get(kNoGroup, OfWriter(kMilestoneRecord, writer)).value_or(""));
  if (stored >= known) return Milestones(writer, stored);
  return DataLoss(
      "the engine has lost synced data (sync sequence numbers {} to {}): the disk is damaged, and "
      "this store must be replaced",
      stored + 1, known);
}

void Milestones::Add(engine::WriteBatch* batch, raftlog::LogBatch* record) {
  std::string number;
  PutBig64(&number, ++last_);
  batch->Put(engine::Cf::kRaft, OfWriter(kMilestoneKey, writer_), number);
  record->Put(kNoGroup, OfWriter(kMilestoneRecord, writer_), number);
}

}  // namespace tikv::server
