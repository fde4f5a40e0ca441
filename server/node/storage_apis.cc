#include "server/node/storage_apis.h"

#include <algorithm>

#include "server/backup/raw_keys.h"
#include "server/coprocessor/types/eval_context.h"
#include "server/coprocessor/types/sql_mode.h"
#include "server/metrics/store_metrics.h"

namespace tikv::server {
namespace {

size_t RequestMemoryLimit(const NodeConfig& config) {
  return std::min<uint64_t>(StorageLimits().max_result_bytes, config.memory_limit() / 16);
}

void ConfigureCoprocessor(const NodeConfig& config, copr::EndpointSettings* settings) {
  settings->memory_limit = RequestMemoryLimit(config);
  const std::string& mode = config.coprocessor.sql_mode;  // Validated.
  const bool stated = mode != CoprocessorConfig().sql_mode;
  settings->sql_mode =
      copr::ParseSqlMode(mode).value() | (stated ? 0 : copr::Session::kGuessedMode);
  settings->week_format = static_cast<int>(config.coprocessor.default_week_format);
}

}  // namespace

void StorageApis::Start() {
  health_feedback.emplace(replication.identity.store, &process.clock);
  StartGate();
  StorageLimits limits;
  limits.max_key_bytes = process.config.storage.max_key_size;
  limits.max_result_bytes = RequestMemoryLimit(process.config);
  reads.emplace(replication.regions.get(), &threads.reads, &process.clock, limits,
                &process.admission);
  raw_storage.emplace(replication.identity.api, replication.regions.get(), &*reads, &process.clock);
  raw_commands.emplace(&*gate, &*raw_storage);
  StartTransactions();
  coprocessor.emplace(copr::EndpointDependencies{
      &transactions->storage, &*reads, &threads.reads, &process.clock, &process.metrics,
      EntropySeed(), std::bind_front(&RegionAdmin::SplitRegion, replication.regions.get())});
  coprocessor->SetThreads(process.config.readpool.unified.max_thread_count);
  ConfigureCoprocessor(process.config, &coprocessor->settings());
  process.live_config.Observe([this](const NodeConfig& config) {
    ConfigureCoprocessor(config, &coprocessor->settings());
    return absl::OkStatus();
  });
}

void StorageApis::StartGate() {
  KeyKindPolicy kinds;
  if (process.config.storage.key_kinds == "raw") kinds.refused = protocol::kTxnKeys;
  if (process.config.storage.key_kinds == "txn") kinds.refused = protocol::kRawKeys;
  if (replication.identity.api == ApiVersion::kV1) {
    kinds.seen = replication.reporter->key_kinds();
    threads.compactions.Post([this, seen = kinds.seen] {
      if (const absl::Status s = SurveyKeyKinds(*engines.kv, seen); !s.ok()) {
        LOG_WARN(process.log, "cannot find out which kinds of keys this store has", {"error", s});
      }
    });
  }
  gate.emplace(replication.identity.cluster, replication.identity.api, &process.clock, kinds);
}

void StorageApis::StartTransactions() {
  const bool has_transactions = replication.identity.api != ApiVersion::kV1Ttl;
  const bool closes_timestamps = has_transactions && process.config.resolved_ts.enable;
  transactions.emplace(TransactionsDependencies{
      replication.regions.get(), &*reads, &*gate, &*replication.pd, &replication.streams,
      &process.clock, &threads.completions, &process.metrics, process.log,
      replication.identity.store, engines.kv.get(), &threads.resolver,
      [this] { return replication.reporter->cluster_format(); }, replication.identity.api,
      &threads.gc, engines.kv->write_files(), closes_timestamps, &threads.feed,
      &threads.feed_scans});
  ConfigureTransactions(process.config);
  if (has_transactions) transactions->gc_worker.Start();
  if (closes_timestamps) transactions->resolver.Start();
  process.AddCollector([this](metrics::Samples* samples) {
    CollectTransactions(&transactions->storage, samples);
    transactions->resolver.Collect(samples);
    CollectDisks(engines.disks->Measure(), samples);
    process.directory.CollectEncryption(samples);
    CollectRejections(process.admission, samples);
  });
}

void StorageApis::ConfigureTransactions(const NodeConfig& config) {
  TxnSettings& settings = transactions->storage.settings();
  settings.max_write_bytes = config.raftstore.raft_entry_max_size.bytes;
  settings.wake_up_delay = config.pessimistic_txn.wake_up_delay_duration;
  ResolverSettings& resolver = transactions->resolver.settings();
  resolver.interval = config.resolved_ts.advance_ts_interval;
  resolver.report_interval = config.raftstore.pd_report_min_resolved_ts_interval;
  transactions->feed.SetMemoryQuota(
      std::min(config.cdc.sink_memory_quota.bytes, config.memory_limit() / 8));
  GcSettings& gc = transactions->gc_worker.settings();
  gc.batch_keys = config.gc.batch_keys;
  gc.max_write_bytes_per_sec = config.gc.max_write_bytes_per_sec.bytes;
  transactions->SetMaxLockWait(config.pessimistic_txn.wait_for_lock_timeout);
  settings.memory_locks = config.pessimistic_txn.pipelined && config.pessimistic_txn.in_memory;
}

void StorageApis::ResizeReadPool(const NodeConfig& config) {
  const ReadPoolConfig::Unified& pool = config.readpool.unified;
  threads.reads.Resize(pool.max_thread_count, pool.max_thread_count * pool.max_tasks_per_worker);
  process.admission.SetReadThreads(pool.max_thread_count);
  coprocessor->SetThreads(pool.max_thread_count);
}

void StorageApis::DropWaiters() {
  if (coprocessor) coprocessor->DropSuspended();
  if (!transactions) return;
  transactions->storage.safe_points().DropWaiters();
  transactions->feed.Shutdown();
}

// The protocol has no fields for these, so they travel as named numbers.
void StorageApis::ReportHistory(pdpb::StoreStats* stats) {
  const auto add = [stats](std::string name, uint64_t value) {
    if (value == 0) return;
    pdpb::RecordPair* pair = stats->add_op_latencies();
    pair->set_key(std::move(name));
    pair->set_value(value);
  };
  add("versions_without_gc", transactions->gc_worker.versions_without_gc());
  for (const auto& [region, keys] : reads->skipped_keys().Worst(process.clock.Now()))
    add(fmt::format("skipped_keys/{}", region.value), keys);
}

void StorageApis::CollectHistory(metrics::Samples* samples) {
  for (const auto& [region, keys] : reads->skipped_keys().Worst(process.clock.Now())) {
    samples->AddGauge(
        "tikv_storage_skipped_deleted_keys",
        "Deleted keys that scans stepped over in a minute, for the five worst regions.",
        {{"region_id", std::to_string(region.value)}}, static_cast<double>(keys));
  }
}

}  // namespace tikv::server
