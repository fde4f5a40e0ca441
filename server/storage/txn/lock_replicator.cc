#include "server/storage/txn/lock_replicator.h"

#include "proto/errorpb.pb.h"
#include "proto/metapb.pb.h"
#include "server/storage/txn/txn_storage.h"

namespace tikv::server {

// Nobody waits for it: after a failure the locks are due again.
class LockReplicator::Replicate final : public Command {
 public:
  Replicate(MemoryLocks* locks, MemoryLocks::Batch batch)
      : locks_(locks),
        batch_(std::move(batch)),
        plan_{.access = Access::kSettle, .keys = {batch_.keys.begin(), batch_.keys.end()}} {}

  const Plan& plan() const override { return plan_; }
  Refusal Run(Scope* scope) override {
    for (const TxnKey& key : scope->keys) scope->writer.ReplicateMemoryLock(key);
    return {};
  }
  void Finish() override {}
  void Refuse(KeyError) override {}
  void Fail(StorageError error) override {
    if (!error.is_region()) return;
    for (const metapb::Region& now : error.region().proto().epoch_not_match().current_regions()) {
      for (const metapb::Peer& peer : now.peers()) {
        if (peer.store_id() != batch_.header.store.value) continue;
        locks_->Reroute({.id = RegionId(now.id()),
                         .peer = PeerId(peer.id()),
                         .start = now.start_key(),
                         .end = now.end_key(),
                         .conf_ver = now.region_epoch().conf_ver(),
                         .version = now.region_epoch().version()});
      }
    }
  }

 private:
  MemoryLocks* const locks_;
  const MemoryLocks::Batch batch_;
  const Plan plan_;
};

void LockReplicator::Arm() {
  if (armed_ || armed_.exchange(true)) return;
  strand_->PostAfter(kInterval, [this] { OnTimer(); });
}

void LockReplicator::OnTimer() {
  const MonotonicTime now = clock_->Now();
  for (MemoryLocks::Batch& batch : locks_->TakeDue(now)) {
    RequestHeader header = batch.header;
    header.begin = now;
    storage_->Run(header, std::make_unique<Replicate>(locks_, std::move(batch)));
  }
  armed_ = false;  // First, or a lock that is added just now would find the timer armed.
  if (!locks_->empty()) Arm();
}

}  // namespace tikv::server
