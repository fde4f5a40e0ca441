#include "client/txn/inspect.h"

#include "client/driver/typed_task.h"
#include "client/txn/errors.h"
#include "client/txn/store_call.h"

namespace tikv::client {
namespace {

class LockScan : public std::enable_shared_from_this<LockScan> {
 public:
  LockScan(TxnContext* context, KeyRange range, uint64_t max_ts, uint32_t limit,
           Callback<absl::StatusOr<std::vector<kvrpcpb::LockInfo>>> done)
      : context_(context),
        left_(std::move(range)),
        max_ts_(max_ts),
        limit_(limit),
        done_(std::move(done)) {}

  void Send() {
    if (left_.empty() || locks_.size() >= limit_) return Finish();
    asked_ = std::min(limit_ - locks_.size(), context_->tuning.batch_keys);
    const auto build = [this](const Region& region, StoreRequest* out) {
      part_ = left_.Within(region.range());
      kvrpcpb::ScanLockRequest* request = out->mutable_scanlock();
      request->set_start_key(part_.start);
      request->set_end_key(part_.end);
      request->set_max_version(max_ts_);
      request->set_limit(static_cast<uint32_t>(asked_));
    };
    CallStore(context_, {.key = left_.start, .build = build},
              [self = shared_from_this()](const absl::StatusOr<StoreResponse>& response) {
                if (!response.ok()) return std::move(self->done_)(response.status());
                self->OnResponse(response->scanlock());
              });
  }

 private:
  void OnResponse(const kvrpcpb::ScanLockResponse& response) {
    if (response.has_error()) return std::move(done_)(StatusOf(response.error(), *context_->codec));
    for (const kvrpcpb::LockInfo& lock : response.locks()) {
      if (lock.shared_lock_infos().empty()) locks_.push_back(lock);
      for (const kvrpcpb::LockInfo& holder : lock.shared_lock_infos()) {
        locks_.emplace_back(holder).set_lock_type(kvrpcpb::SharedLock);
      }
    }
    if (static_cast<size_t>(response.locks_size()) < asked_) {
      return left_.Skip(part_) ? Send() : Finish();
    }
    left_.start = locks_.back().key() + '\0';
    Send();
  }

  void Finish() {
    locks_.resize(std::min(locks_.size(), limit_));
    std::move(done_)(std::move(locks_));
  }

  TxnContext* const context_;
  KeyRange left_;
  const uint64_t max_ts_;
  const size_t limit_;
  Callback<absl::StatusOr<std::vector<kvrpcpb::LockInfo>>> done_;
  std::vector<kvrpcpb::LockInfo> locks_;
  KeyRange part_;     // Of the request in flight,
  size_t asked_ = 0;  // and its limit.
};

}  // namespace

void InspectKey(TxnContext* context, const std::string& key,
                Callback<absl::StatusOr<kvrpcpb::MvccInfo>> done) {
  if (absl::Status status = CheckKey(key); !status.ok()) return std::move(done)(status);
  kvrpcpb::MvccGetByKeyRequest request;
  request.set_key(context->codec->Key(key));
  std::make_shared<PointTask<MvccGetByKeyMethod>>(
      context->driver, request.key(), context->driver->clock->Now() + context->timeout, request,
      [done = std::move(done)](absl::StatusOr<kvrpcpb::MvccGetByKeyResponse> response) mutable {
        if (!response.ok()) return std::move(done)(response.status());
        std::move(done)(std::move(*response->mutable_info()));
      })
      ->Start();
}

void ListLocks(TxnContext* context, const std::string& start, const std::string& end,
               uint64_t max_ts, uint32_t limit,
               Callback<absl::StatusOr<std::vector<kvrpcpb::LockInfo>>> done) {
  KeyRange range{context->codec->Key(start), context->codec->RangeEnd(end)};
  std::make_shared<LockScan>(context, std::move(range), max_ts, limit, std::move(done))->Send();
}

}  // namespace tikv::client
