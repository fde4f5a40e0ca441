#include "server/raftstore/store/background.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

#include <map>
#include <utility>

#include "lib/base/status.h"
#include "lib/engine/engine.h"
#include "lib/engine/write_batch.h"
#include "server/codec/keys.h"
#include "server/raftstore/apply/applier.h"
#include "server/raftstore/peer/store_metrics.h"

namespace tikv::server {

absl::Status DeleteUserData(engine::KvEngine* engine, const std::string& start,
                            const std::string& end, StoreMetrics* metrics) {
  const MonotonicTime begin = metrics != nullptr ? metrics->Now() : MonotonicTime();
  for (const engine::Cf cf : engine::kDataCfs) {
    RETURN_IF_ERROR(engine->DeleteFilesInRange(cf, DataKey(start), DataEndKey(end)));
  }
  if (metrics != nullptr) metrics->ObserveSince(begin, &metrics->range_clean);
  return absl::OkStatus();
}

absl::Status InstallSnapshot(engine::KvEngine* engine, const InstallTask& task,
                             StoreMetrics* metrics) {
  if (task.had_data) {
    RETURN_IF_ERROR(DeleteUserData(engine, task.old_start, task.old_end, metrics));
  }
  RETURN_IF_ERROR(DeleteUserData(engine, task.region.start_key(), task.region.end_key(), metrics));
  std::map<engine::Cf, std::vector<std::string>> paths;
  for (const auto& [cf, path] : task.files->files) paths[cf].push_back(path);
  for (const auto& [cf, files] : paths) {
    const MonotonicTime begin = metrics != nullptr ? metrics->Now() : MonotonicTime();
    RETURN_IF_ERROR(engine->IngestSst(cf, files));
    if (metrics != nullptr) metrics->ObserveIngestion(engine::CfName(cf), begin);
  }
  engine::WriteBatch batch;
  Applier::SaveLiveRegion(task.region, task.merge.get(), &batch);
  Applier::SaveApplyState(task.region.id(), task.state, &batch);
  return engine->Write(&batch, {.sync = true});
}

replicapb::ReplicaChecksum ComputeChecksum(const ChecksumTask& task,
                                           const engine::CompactionFilterFactory* expiry,
                                           Clock* clock) {
  replicapb::ReplicaChecksum result;
  uint64_t hash = 0;
  const auto add = [&hash](std::string_view bytes) {
    hash = XXH3_64bits_withSeed(bytes.data(), bytes.size(), hash);
  };
  for (const engine::Cf cf : engine::kDataCfs) {
    add(engine::CfName(cf));
    const auto it = task.data->NewIterator(cf, {.lower = DataKey(task.region->start_key()),
                                                .upper = DataEndKey(task.region->end_key()),
                                                .fill_cache = false});
    for (it->SeekToFirst(); it->Valid(); it->Next()) {
      const uint64_t expires_at = expiry == nullptr ? 0 : expiry->ExpiresAt(it->key(), it->value());
      if (expires_at != 0 && expires_at <= task.expiry_horizon) continue;
      add(it->key());
      add(it->value());
      result.set_keys(result.keys() + 1);
    }
    if (absl::IsDataLoss(it->status())) result.set_verdict(replicapb::ReplicaChecksum::UNREADABLE);
    if (!it->status().ok()) return result;
  }
  // By now compactions may have dropped values that the other replicas have counted.
  if (expiry != nullptr && std::cmp_greater(clock->Wall().seconds(), task.expiry_horizon))
    return result;
  result.set_checksum(hash);
  result.set_verdict(replicapb::ReplicaChecksum::EQUAL);
  return result;
}

}  // namespace tikv::server
