#include "lib/engine/rocks/write_pressure.h"

#include <fmt/core.h>

#include <algorithm>
#include <cmath>
#include <cstdlib>

#include "lib/engine/rocks/options.h"

namespace tikv::engine {

void PressureGauge::Configure(const RocksOptions& options) {
  const MutexLock lock(&mutex_);
  for (size_t i = 0; i < kCfCount; ++i) families_[i].options = options.cf[i];
}

double PressureGauge::Measure(rocksdb::DB* db,
                              std::span<rocksdb::ColumnFamilyHandle* const> handles) {
  constexpr double kAveragedMeasurements = 20;
  double most = 0;
  for (size_t i = 0; i < kCfCount; ++i) {
    std::string files;
    uint64_t pending = 0;
    db->GetProperty(handles[i], rocksdb::DB::Properties::kNumFilesAtLevelPrefix + "0", &files);
    db->GetIntProperty(handles[i], rocksdb::DB::Properties::kEstimatePendingCompactionBytes,
                       &pending);
    const uint64_t level0 = std::strtoull(files.c_str(), nullptr, 10);
    const MutexLock lock(&mutex_);
    Family& family = families_[i];
    family.level0_average +=
        (static_cast<double>(level0) - family.level0_average) / kAveragedMeasurements;
    family.pressure = PressureOf(family.options, level0, pending);
    most = std::max(most, family.pressure);
  }
  return most;
}

void PressureGauge::AddTo(std::vector<EngineStat>* stats) const {
  const MutexLock lock(&mutex_);
  for (const Cf cf : kAllCfs) {
    const Family& family = families_[static_cast<size_t>(cf)];
    stats->emplace_back(fmt::format("level0-average/{}", CfName(cf)),
                        std::lround(family.level0_average));
    stats->emplace_back(fmt::format("refuses-writes/{}", CfName(cf)), family.pressure > 0);
  }
}

}  // namespace tikv::engine
