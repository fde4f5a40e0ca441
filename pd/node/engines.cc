#include "pd/node/engines.h"

#include "lib/base/status.h"

namespace tikv::pd {

absl::StatusOr<std::unique_ptr<engine::KvEngine>> OpenMetaEngine(encryption::KeyRing* keys,
                                                                 engine::RocksKvEngine** opened,
                                                                 const std::string& dir) {
  engine::RocksOptions options;
  options.keys = keys;
  options.dir = dir;
  options.block_cache_bytes = 64 << 20;
  options.background_threads = 2;
  options.max_wal_bytes = 64 << 20;
  for (engine::RocksCfOptions& cf : options.cf) {
    cf.write_buffer_bytes = 16 << 20;
    cf.max_write_buffers = 3;
  }
  ASSIGN_OR_RETURN(auto rocks, engine::OpenRocksEngine(options));
  *opened = rocks.get();
  return rocks;
}

absl::StatusOr<std::unique_ptr<engine::KvEngine>> OpenRegionEngine(encryption::KeyRing* keys,
                                                                   const std::string& dir) {
  engine::RocksOptions options;
  options.keys = keys;
  options.dir = dir;
  options.block_cache_bytes = 8 << 20;
  options.background_threads = 1;
  options.max_wal_bytes = 16 << 20;
  for (engine::RocksCfOptions& cf : options.cf) cf.write_buffer_bytes = 4 << 20;
  return engine::OpenRocksEngine(options);
}

}  // namespace tikv::pd
