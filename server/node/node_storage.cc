// The node's storage: the raw and the transactional API over its regions.
#include <algorithm>
#include <functional>

#include "lib/env/posix/clock.h"
#include "server/node/node_impl.h"

namespace tikv::server {

void Node::Impl::StartStorage() {
  StorageLimits limits;
  limits.max_key_bytes = config_.storage.max_key_size;
  limits.max_result_bytes = std::min<uint64_t>(limits.max_result_bytes, memory_limit_ / 16);
  reads_.emplace(regions_.get(), &read_pool_, &clock_, limits);
  reads_->Heed(&memory_guard_);
  raw_storage_.emplace(identity_.api, regions_.get(), &*reads_, &clock_);
  raw_commands_.emplace(&*gate_, &*raw_storage_);
  StartTransactions();
  coprocessor_.emplace(copr::EndpointDependencies{&*txn_storage_, &*reads_, &read_pool_, &clock_,
                                                  &metrics_, EntropySeed()});
  coprocessor_->SetThreads(config_.readpool.unified.max_thread_count);
}

void Node::Impl::StartTransactions() {
  txn_storage_.emplace(TxnDependencies{
      regions_.get(), &*reads_, &clock_, &completions_, &metrics_,
      std::bind_front(&PdClient::Tso, &*pd_),
      [this](const deadlock::DeadlockRequest& request) { detector_->Tell(request); },
      std::bind_front(&PdClient::GetAllStores, &*pd_)});
  detector_.emplace(&*pd_, &streams_, &clock_, &completions_,
                    std::bind_front(&LockWaits::OnDeadlock, &txn_storage_->waits()));
  txn_commands_.emplace(&*gate_, &*txn_storage_, &clock_);
  ConfigureTransactions(config_);
  gc_worker_.emplace(GcDependencies{&*txn_storage_, regions_.get(), &clock_, &completions_,
                                    std::bind_front(&PdClient::GetGcSafePoint, &*pd_), log_},
                     &metrics_);
  if (identity_.api != ApiVersion::kV1Ttl) gc_worker_->Start();
  txn_metrics_ = metrics_.AddCollector([this](metrics::Samples* samples) {
    for (const char* name : {"tikv_scheduler_contex_total", "tikv_scheduler_running_commands"}) {
      samples->AddGauge(name, "Transaction commands in progress.", {},
                        static_cast<double>(txn_storage_->running()));
    }
    samples->AddGauge("tikv_concurrency_manager_max_ts", "Timestamp of the newest read.", {},
                      static_cast<double>(txn_storage_->max_ts()));
    samples->AddGauge("tikv_scheduler_writing_bytes",
                      "Bytes being written by transaction commands.", {},
                      static_cast<double>(txn_storage_->writing_bytes()));
  });
}

void Node::Impl::ConfigureTransactions(const NodeConfig& config) {
  TxnSettings& settings = txn_storage_->settings();
  settings.max_write_bytes = config.raftstore.raft_entry_max_size.bytes;
  settings.max_lock_wait = config.pessimistic_txn.wait_for_lock_timeout;
  settings.wake_up_delay = config.pessimistic_txn.wake_up_delay_duration;
  deadlocks_.SetLongestWait(settings.max_lock_wait);
}

}  // namespace tikv::server
