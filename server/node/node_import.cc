// The node's bulk import: staging directory, importer and ImportSST service.
#include <algorithm>
#include <functional>

#include "lib/base/status.h"
#include "server/node/node_impl.h"
#include "server/service/import_service.h"

namespace tikv::server {

void Node::Impl::RegisterImport() {
  const auto space = files_.Space(config_.storage.data_dir);
  uint64_t capacity = space.ok() ? space->capacity : 0;
  if (config_.raftstore.capacity.bytes != 0) capacity = config_.raftstore.capacity.bytes;
  // TiDB stages up to 1 GiB per file.
  const uint64_t max_staged_bytes = std::max<uint64_t>(capacity / 10, uint64_t{2} << 30);
  staging_.emplace(&*data_files_, &clock_, ImportDir(),
                   StagingLimits{.max_bytes = max_staged_bytes});
  peer_cleaner_.emplace(identity_.store, regions_.get(), &*pd_, &channels_);

  const auto writer_options = [this] {
    return ImportWriterOptions{
        .api = identity_.api,
        .max_key_bytes = config_.storage.max_key_size,
        .max_entry_bytes = live_config_.Get()->raftstore.raft_entry_max_size.bytes};
  };
  const auto tables = [this]() -> TableFactory {
    if (reporter_->cluster_format() < kIngestFormat) return nullptr;
    return std::bind_front(&engine::RocksKvEngine::NewSstStream, engine_.get());
  };
  importer_.emplace(ImporterDependencies{
      &*staging_, regions_.get(), &clock_, &import_pool_, &completions_, writer_options,
      std::bind_front(&PeerCleaner::Clear, &*peer_cleaner_), tables, &range_changes_});
  importer_->StartExpiry();
  RegisterImportService(
      server_.get(),
      {.importer = &*importer_,
       .gate = &*gate_,
       .engine = regions_.get(),
       .regions = regions_.get(),
       .admission = &admission_,
       .clock = &clock_,
       .pool = &import_pool_,
       .metrics = ImportMetrics(&metrics_),
       .disk_full = [this] { return disk_usage_ != DiskUsage::kNormal; },
       .max_batch_bytes = config_.raftstore.raft_entry_max_size.bytes + (size_t{8} << 20)});
}

std::string Node::Impl::ImportDir() const {
  return JoinPath(config_.storage.data_dir, "import-staging");
}

}  // namespace tikv::server
