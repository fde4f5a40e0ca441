#include "client/txn/resolve_range.h"

#include <map>
#include <memory>
#include <optional>

#include "client/txn/inspect.h"
#include "client/txn/lock_resolver.h"

namespace tikv::client {
namespace {

constexpr uint32_t kPage = 1024;
using Locks = std::vector<kvrpcpb::LockInfo>;

class RangeResolver : public std::enable_shared_from_this<RangeResolver> {
 public:
  RangeResolver(TxnContext* context, std::string start, std::string end, uint64_t max_ts,
                Callback<absl::Status> done)
      : context_(context),
        next_(std::move(start)),
        end_(std::move(end)),
        max_ts_(max_ts),
        done_(std::move(done)) {}

  void Continue() {
    if (!page_.empty()) return ResolveOldest();
    if (!next_) return std::move(done_)(status_);
    const std::string start = *std::exchange(next_, std::nullopt);
    ListLocks(context_, start, end_, max_ts_, kPage,
              [self = shared_from_this()](absl::StatusOr<Locks> locks) {
                self->status_.Update(locks.status());
                if (locks.ok()) self->TakePage(*std::move(locks));
                self->Continue();
              });
  }

 private:
  void TakePage(Locks locks) {
    if (locks.size() == kPage) next_ = context_->codec->User(locks.back().key()) + '\0';
    for (kvrpcpb::LockInfo& lock : locks) page_[lock.lock_version()].push_back(std::move(lock));
  }

  void ResolveOldest() {
    Locks locks = std::move(page_.extract(page_.begin()).mapped());
    const bool worth_a_sweep = locks.size() >= kPage / 2;  // Which reads all locks of the region.
    context_->resolver->Resolve(
        std::move(locks), {.whole_region = worth_a_sweep, .observer = true},
        [self = shared_from_this()](const absl::StatusOr<Resolution>& resolved) {
          self->status_.Update(resolved.status());
          self->Continue();
        });
  }

  TxnContext* const context_;
  std::optional<std::string> next_;  // Where the next page starts.
  const std::string end_;
  const uint64_t max_ts_;
  Callback<absl::Status> done_;
  std::map<uint64_t, Locks> page_;  // By start timestamp.
  absl::Status status_;
};

}  // namespace

void ResolveRange(TxnContext* context, std::string start, std::string end, uint64_t max_ts,
                  Callback<absl::Status> done) {
  std::make_shared<RangeResolver>(context, std::move(start), std::move(end), max_ts,
                                  std::move(done))
      ->Continue();
}

}  // namespace tikv::client
