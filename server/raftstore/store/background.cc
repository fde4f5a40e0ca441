#include "server/raftstore/store/background.h"

#include <map>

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

}  // namespace tikv::server
