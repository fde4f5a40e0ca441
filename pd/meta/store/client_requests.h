// ClientRequests: keeps clients' reads and changes from holding up PD's own work, and one another.
#pragma once

#include <absl/status/statusor.h>

#include <atomic>
#include <functional>
#include <memory>
#include <set>
#include <string>

#include "pd/meta/errors.h"
#include "pd/meta/mvcc/work_budget.h"
#include "pd/meta/replica/replica.h"
#include "pd/meta/store/fair_queue.h"

namespace tikv::pd::meta {

// Who asks.
struct Client {
  std::string tenant;                   // "" unless access control restricts it.
  std::function<Duration()> time_left;  // Until it gives up; null: that is not known.
};

// A request's work is not known beforehand, so each is first tried with a small budget.  If that
// runs out, the attempt has had no effect, and the request waits for its turn among the large ones.
// Thread-safe.  The arguments outlive it, and the strand and the pool are stopped before it goes.
class ClientRequests {
 public:
  static constexpr size_t kMaxTenantChanges = 8;  // Under way at once.
  static constexpr size_t kMaxTenantReplyBytes = size_t{64} << 20;
  static constexpr size_t kMaxReplyBytes = size_t{256} << 20;

  ClientRequests(Replica* replica, Executor* strand, TaskRunner* pool,
                 const std::atomic<int>* cluster_format)
      : replica_(*replica),
        cluster_format_(*cluster_format),
        small_changes_(strand, SIZE_MAX, kMaxTenantChanges),
        large_changes_(strand, 1, 1),
        large_reads_(pool, 2, 1) {}

  // As Replica::Submit.  A revocation or a range deletion that is too large for one command takes
  // several, and the response is never Unfinished.  Any other such change gets ErrTooMuchWork.
  // Below kWorkLimitFormat, commands have no limit.
  void Change(Client client, CommandType type, const google::protobuf::MessageLite& request,
              Callback<absl::StatusOr<Response>> done);
  // Revokes the lease while this member leads in `term`, unless it is doing so.  On the strand.
  void Expire(int64_t lease, uint64_t term);

  // Runs `read`, which takes a WorkBudget*, on the caller's thread.  If that is not enough, it runs
  // again on the pool, and so does `done`.  `request_bytes` is the memory that `read` holds.
  template <class Result, class Function>
  void Read(const Client& client, size_t request_bytes, Function read,
            Callback<absl::StatusOr<Result>> done);

 private:
  struct PendingChange;
  using ChangePtr = std::shared_ptr<PendingChange>;

  void Begin(const ChangePtr& change);
  FairQueue* QueueOf(const PendingChange& change);  // Null: it need not wait.
  void Enqueue(const ChangePtr& change);
  void Propose(const ChangePtr& change);
  void OnAnswer(const ChangePtr& change, absl::StatusOr<Response> response);

  Replica& replica_;
  const std::atomic<int>& cluster_format_;
  FairQueue small_changes_, large_changes_, large_reads_;
  std::set<int64_t> expiring_;  // The strand's own.
};

template <class Result, class Function>
void ClientRequests::Read(const Client& client, size_t request_bytes, Function read,
                          Callback<absl::StatusOr<Result>> done) {
  constexpr int64_t kInlineUnits = 512;
  WorkBudget small(kInlineUnits);
  absl::StatusOr<Result> result = read(&small);
  if (!small.stopped_at()) return std::move(done)(std::move(result));
  auto answer = std::make_shared<decltype(done)>(std::move(done));
  auto job = [this, client, read = std::move(read), answer] {
    WorkBudget large(WorkBudget::kUnlimited, 0,
                     client.tenant.empty() ? kMaxReplyBytes : kMaxTenantReplyBytes);
    const bool wanted = !client.time_left || client.time_left() > Duration::zero();
    std::move (*answer)(wanted ? read(&large) : ErrTimeout());
    large_reads_.Finish(client.tenant);
  };
  if (!large_reads_.Add(client.tenant, request_bytes, std::move(job))) {
    std::move (*answer)(ErrTooManyRequests());
  }
}

}  // namespace tikv::pd::meta
