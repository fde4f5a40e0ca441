#include "pd/gc/lock_removal.h"

#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "lib/base/memcomparable.h"
#include "proto/extension_fields.h"

namespace tikv::pd {
namespace {

constexpr size_t kMaxRemovalBatch = 2'048;
// A store reports more keys than this of a transaction that has more.
constexpr size_t kMaxNamedKeys = 15;

bool HasOutcome(const DueRemoval& removal) {
  return removal.verdict.state() == protocol::LockDecision::State::kEnded;
}

// Kept alive by its call.
class LockRemoval : public std::enable_shared_from_this<LockRemoval> {
 public:
  LockRemoval(RegionCaller caller, std::vector<DueRemoval> batch, Callback<absl::Status> done)
      : caller_(std::move(caller)), batch_(std::move(batch)), done_(std::move(done)) {
    for (size_t i = 0; i < batch_.size(); ++i) {
      for (const std::string& key : batch_[i].visit.keys) keys_.emplace(key, i);
    }
  }

  void Next() {
    while (!keys_.empty()) {
      const auto route = caller_.locate(EncodeMemcomparable(keys_.begin()->first));
      Keys here;
      do {
        here.insert(keys_.extract(keys_.begin()));
      } while (route.ok() && !keys_.empty() &&
               route->region->Contains(EncodeMemcomparable(keys_.begin()->first)));
      if (route.ok()) return HasOutcome(batch_[0]) ? Resolve(*route, here) : Unlock(*route, here);
      status_.Update(route.status());
    }
    std::move(done_)(status_);
  }

 private:
  using Keys = std::multimap<std::string, size_t>;  // With their places in the batch.

  void Resolve(const RegionRoute& route, const Keys& keys) {
    kvrpcpb::ResolveLockRequest request;
    std::set<size_t> named;
    for (const auto& [key, i] : keys) {
      if (!named.insert(i).second) continue;
      const DueRemoval& removal = batch_[i];
      kvrpcpb::TxnInfo* txn = request.add_txn_infos();
      txn->set_txn(removal.visit.key.txn.start_ts);
      txn->set_status(removal.verdict.commit_ts());
      AddPrimaryHash(txn, removal.visit.key.txn.primary_hash);
    }
    Send<kvrpcpb::ResolveLockResponse>(route, "KvResolveLock", std::move(request));
  }

  // This request takes one transaction, so a small one names its keys instead of a sweep.
  void Unlock(const RegionRoute& route, const Keys& keys) {
    const OldTransactions::Visit& visit = batch_[0].visit;
    kvrpcpb::PessimisticRollbackRequest request;
    request.set_start_version(visit.key.txn.start_ts);
    request.set_for_update_ts(visit.for_update_ts);
    AddPrimaryHash(&request, visit.key.txn.primary_hash);
    if (visit.keys.size() <= kMaxNamedKeys) {
      for (const auto& [key, i] : keys) request.add_keys(key);
    }
    Send<kvrpcpb::PessimisticRollbackResponse>(route, "KVPessimisticRollback", std::move(request));
  }

  template <class Response, class Request>
  void Send(const RegionRoute& route, const char* method, Request request) {
    caller_.Call<Response>(route, method, std::move(request),
                           [self = shared_from_this()](const absl::StatusOr<Response>& response) {
                             self->status_.Update(StatusOfResponse(response));
                             self->Next();
                           });
  }

  const RegionCaller caller_;
  const std::vector<DueRemoval> batch_;
  Keys keys_;  // Whose regions have yet to be swept.
  Callback<absl::Status> done_;
  absl::Status status_;
};

}  // namespace

std::vector<DueRemoval> TakeRemovalBatch(std::deque<DueRemoval>* due) {
  std::vector<DueRemoval> batch;
  if (!HasOutcome(due->front())) {
    batch.push_back(std::move(due->front()));
    due->pop_front();
    return batch;
  }
  for (DueRemoval& removal : std::exchange(*due, {})) {
    if (HasOutcome(removal) && batch.size() < kMaxRemovalBatch) {
      batch.push_back(std::move(removal));
    } else {
      due->push_back(std::move(removal));
    }
  }
  return batch;
}

void RemoveLocks(RegionCaller caller, std::vector<DueRemoval> batch, Callback<absl::Status> done) {
  std::make_shared<LockRemoval>(std::move(caller), std::move(batch), std::move(done))->Next();
}

}  // namespace tikv::pd
