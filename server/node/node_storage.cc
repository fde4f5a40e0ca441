// The node's storage: the raw and the transactional API over its regions.
#include <algorithm>

#include "lib/env/posix/clock.h"
#include "server/coprocessor/types/sql_mode.h"
#include "server/node/node_impl.h"

namespace tikv::server {
namespace {

size_t RequestMemoryLimit(const NodeConfig& config) {
  return std::min<uint64_t>(StorageLimits().max_result_bytes, config.memory_limit() / 16);
}

void ConfigureCoprocessor(const NodeConfig& config, copr::EndpointSettings* settings) {
  settings->memory_limit = RequestMemoryLimit(config);
  settings->sql_mode = copr::ParseSqlMode(config.coprocessor.sql_mode).value();  // Validated.
  settings->week_format = static_cast<int>(config.coprocessor.default_week_format);
}

}  // namespace

void Node::Impl::StartStorage() {
  StorageLimits limits;
  limits.max_key_bytes = config_.storage.max_key_size;
  limits.max_result_bytes = RequestMemoryLimit(config_);
  reads_.emplace(regions_.get(), &read_pool_, &clock_, limits, &admission_);
  raw_storage_.emplace(identity_.api, regions_.get(), &*reads_, &clock_);
  raw_commands_.emplace(&*gate_, &*raw_storage_);
  StartTransactions();
  coprocessor_.emplace(copr::EndpointDependencies{
      &transactions_->storage, &*reads_, &read_pool_, &clock_, &metrics_, EntropySeed(),
      std::bind_front(&RegionAdmin::SplitRegion, regions_.get())});
  coprocessor_->SetThreads(config_.readpool.unified.max_thread_count);
  ConfigureCoprocessor(config_, &coprocessor_->settings());
  live_config_.Observe([this](const NodeConfig& config) {
    ConfigureCoprocessor(config, &coprocessor_->settings());
    return absl::OkStatus();
  });
}

void Node::Impl::StartTransactions() {
  transactions_.emplace(
      TransactionsDependencies{regions_.get(), &*reads_, &*gate_, &*pd_, &streams_, &clock_,
                               &completions_, &metrics_, log_, identity_.store, engine_.get(),
                               &resolver_strand_, [this] { return reporter_->cluster_format(); },
                               identity_.api, &gc_strand_, engine_->write_files()});
  ConfigureTransactions(config_);
  if (identity_.api != ApiVersion::kV1Ttl) {
    transactions_->gc_worker.Start();
    if (config_.resolved_ts.enable) transactions_->resolver.Start();
  }
  txn_metrics_ = metrics_.AddCollector([this](metrics::Samples* samples) {
    for (const char* name : {"tikv_scheduler_contex_total", "tikv_scheduler_running_commands"}) {
      samples->AddGauge(name, "Transaction commands in progress.", {},
                        static_cast<double>(transactions_->storage.running()));
    }
    samples->AddGauge("tikv_concurrency_manager_max_ts", "Timestamp of the newest read.", {},
                      static_cast<double>(transactions_->storage.max_ts()));
    samples->AddGauge("tikv_scheduler_writing_bytes",
                      "Bytes being written by transaction commands.", {},
                      static_cast<double>(transactions_->storage.writing_bytes()));
    samples->AddGauge("tikv_pessimistic_lock_memory_size", "Bytes of pessimistic locks in memory.",
                      {}, static_cast<double>(transactions_->storage.memory_lock_bytes()));
    transactions_->resolver.Collect(samples);
    CollectDisks(MeasureDisks(), samples);
    CollectEncryption(samples);
    CollectRejections(samples);
  });
}

void Node::Impl::CollectEncryption(metrics::Samples* samples) {
  samples->AddGauge("tikv_encryption_is_initialized", "Whether the store has data keys.", {},
                    keys_ == nullptr ? 0 : 1);
  if (keys_ == nullptr) return;
  samples->AddGauge("tikv_encryption_data_key_storage_total", "Data keys.", {},
                    static_cast<double>(keys_->size()));
  if (const auto file = ReadFile(&files_, JoinPath(config_.storage.data_dir, "key.dict"));
      file.ok()) {
    samples->AddGauge("tikv_encryption_meta_file_size_bytes", "Size of the file of data keys.",
                      {{"name", "key_dictionary"}}, static_cast<double>(file->size()));
  }
}

void Node::Impl::ConfigureTransactions(const NodeConfig& config) {
  TxnSettings& settings = transactions_->storage.settings();
  settings.max_write_bytes = config.raftstore.raft_entry_max_size.bytes;
  settings.wake_up_delay = config.pessimistic_txn.wake_up_delay_duration;
  ResolverSettings& resolver = transactions_->resolver.settings();
  resolver.interval = config.resolved_ts.advance_ts_interval;
  resolver.report_interval = config.raftstore.pd_report_min_resolved_ts_interval;
  GcSettings& gc = transactions_->gc_worker.settings();
  gc.batch_keys = config.gc.batch_keys;
  gc.max_write_bytes_per_sec = config.gc.max_write_bytes_per_sec.bytes;
  transactions_->SetMaxLockWait(config.pessimistic_txn.wait_for_lock_timeout);
  settings.memory_locks = config.pessimistic_txn.pipelined && config.pessimistic_txn.in_memory;
}

}  // namespace tikv::server
