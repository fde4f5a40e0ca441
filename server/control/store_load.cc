#include "server/control/store_load.h"

#include <utility>

#include "lib/base/check.h"

namespace tikv::server {

void StoreLoad::Report(const RaftStoreStats& regions, const ReadFlow& reads,
                       const ServiceMetrics& calls, const AdmissionController& admission,
                       pdpb::StoreStats* stats) {
  size_t next = 0;
  const auto since = [&](uint64_t now) {
    CHECK_LT(next, reported_.size());
    return now - std::exchange(reported_[next++], now);
  };
  stats->set_bytes_written(since(regions.bytes_written));
  stats->set_keys_written(since(regions.keys_written));
  stats->set_is_busy(since(regions.refused + admission.rejected(Overload::kCompaction)) > 0);
  stats->set_bytes_read(since(reads.bytes()));
  stats->set_keys_read(since(reads.keys()));
  stats->set_sending_snap_count(static_cast<uint32_t>(regions.sending_snapshots));
  stats->set_receiving_snap_count(static_cast<uint32_t>(regions.receiving_snapshots));
  stats->set_applying_snap_count(static_cast<uint32_t>(regions.applying_snapshots));
  const auto served = [&](std::initializer_list<Method> methods) {
    uint64_t sum = 0;
    for (const Method method : methods) sum += calls.Served(method);
    return since(sum);
  };
  pdpb::QueryStats* queries = stats->mutable_query_stats();
  queries->set_get(served({Method::kRawGet, Method::kRawBatchGet, Method::kRawGetKeyTtl,
                           Method::kGet, Method::kBatchGet}));
  queries->set_scan(
      served({Method::kRawScan, Method::kRawBatchScan, Method::kRawChecksum, Method::kScan}));
  queries->set_put(served({Method::kRawPut, Method::kRawBatchPut, Method::kRawCompareAndSwap}));
  queries->set_delete_(served({Method::kRawDelete, Method::kRawBatchDelete}));
  queries->set_deleterange(served({Method::kRawDeleteRange, Method::kDeleteRange}));
  queries->set_acquirepessimisticlock(served({Method::kPessimisticLock}));
  queries->set_prewrite(served({Method::kPrewrite}));
  queries->set_commit(served({Method::kCommit}));
  queries->set_rollback(served({Method::kBatchRollback}));
}

static void Announce(const char* name, uint64_t value, pdpb::StoreStats* stats) {
  pdpb::RecordPair* pair = stats->add_op_latencies();
  pair->set_key(name);
  pair->set_value(value);
}

void ReportSplitLimits(const RaftStoreConfig& config, pdpb::StoreStats* stats) {
  Announce("region-max-size", config.region_max_bytes, stats);
  Announce("region-max-keys", config.region_max_keys, stats);
}

void ReportSnapshotRate(uint64_t bytes_per_second, pdpb::StoreStats* stats) {
  Announce("snapshot-rate", bytes_per_second, stats);
}

}  // namespace tikv::server
