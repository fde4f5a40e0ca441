// PressureGauge: how far compaction is behind.  Included by this folder only.
#pragma once

#include <rocksdb/db.h>

#include <array>
#include <span>
#include <vector>

#include "lib/base/mutex.h"
#include "lib/engine/rocks/rocks_engine.h"

namespace tikv::engine {

// Thread-safe.
class PressureGauge {
 public:
  void Configure(const RocksOptions& options);
  // See RocksKvEngine::WritePressure.  `handles` is indexed by Cf.
  double Measure(rocksdb::DB* db, std::span<rocksdb::ColumnFamilyHandle* const> handles);
  // What the latest measurements found.
  void AddTo(std::vector<EngineStat>* stats) const;

 private:
  struct Family {
    RocksCfOptions options;
    double level0_average = 0;  // Moving, over measurements.
    double pressure = 0;
  };

  mutable Mutex mutex_;
  std::array<Family, kCfCount> families_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace tikv::engine
