#include "server/storage/txn/lock_replicator.h"

#include "server/storage/txn/txn_storage.h"

namespace tikv::server {

namespace {

// Nobody waits for it: after a failure the locks are due again.
class Replicate final : public Command {
 public:
  explicit Replicate(std::vector<std::string> keys)
      : keys_(std::move(keys)), plan_{.access = Access::kSettle, .keys = KeysOf(keys_)} {}

  const Plan& plan() const override { return plan_; }
  Refusal Run(Scope* scope) override {
    for (const TxnKey& key : scope->keys) scope->writer.ReplicateMemoryLock(key);
    return {};
  }
  void Finish() override {}
  void Refuse(KeyError) override {}
  void Fail(StorageError) override {}

 private:
  const std::vector<std::string> keys_;
  const Plan plan_;
};

}  // namespace

void LockReplicator::Arm() {
  if (armed_ || armed_.exchange(true)) return;
  strand_->PostAfter(kInterval, [this] { OnTimer(); });
}

void LockReplicator::OnTimer() {
  for (MemoryLocks::Batch& batch : locks_->TakeDue(clock_->Now())) {
    storage_->Run(batch.header, std::make_unique<Replicate>(std::move(batch.keys)));
  }
  armed_ = false;  // First, or a lock that is added just now would find the timer armed.
  if (!locks_->empty()) Arm();
}

}  // namespace tikv::server
