#include "server/coprocessor/endpoint.h"

#include <algorithm>

#include "server/coprocessor/region_task.h"

namespace tikv::copr {
namespace {

using server::RegionError;
using server::StorageError;

// Each holds a snapshot and its partial result.
constexpr size_t kMaxSuspended = 1024;
constexpr int kMaxBatchedTasks = 256;
constexpr size_t kMaxReplyBytes = size_t{1} << 30;

// Gets a task its snapshot.  Storage first waits for the commits that the read has to see.
class SnapshotCommand final : public server::Command {
 public:
  SnapshotCommand(std::unique_ptr<RegionTask> task, server::RequestBounds range,
                  Callback<std::unique_ptr<RegionTask>> suspend)
      : task_(std::move(task)),
        plan_{.range = range,
              .read_ts = task_->spec().request->start_ts(),
              .history_ts = task_->spec().request->start_ts()},
        suspend_(std::move(suspend)) {}

  const server::Plan& plan() const override { return plan_; }
  server::Refusal Run(server::Scope* scope) override {
    task_->SetSnapshot(scope->reader.view());
    return {};
  }
  // A range is always read on the pool, which is therefore where this runs.
  void Finish() override {
    if (task_->RunSlice()) std::move(suspend_)(std::move(task_));
  }
  void Refuse(server::KeyError error) override { task_->Refuse("other", error.abort()); }
  void Fail(StorageError error) override { task_->Fail(std::move(error)); }

 private:
  std::unique_ptr<RegionTask> task_;
  const server::Plan plan_;
  Callback<std::unique_ptr<RegionTask>> suspend_;
};

coprocessor::StoreBatchTaskResponse AsBatched(uint64_t task_id, coprocessor::Response response) {
  coprocessor::StoreBatchTaskResponse batched;
  batched.set_task_id(task_id);
  batched.set_data(std::move(*response.mutable_data()));
  batched.set_other_error(response.other_error());
  batched.set_allocated_region_error(response.release_region_error());
  batched.set_allocated_locked(response.release_locked());
  batched.set_allocated_exec_details_v2(response.release_exec_details_v2());
  return batched;
}

}  // namespace

// One call: the request's own region, then those of its batched tasks, one after the other.
struct Endpoint::Call {
  server::RequestHeader header;
  coprocessor::Request request;
  Callback<coprocessor::Response> done;
  coprocessor::Response response;
  size_t reply_bytes = 0;
};

Endpoint::Endpoint(EndpointDependencies deps)
    : deps_(std::move(deps)),
      settings_{deps_.reads->limits().max_result_bytes, Session::kDefaultSqlMode, 0},
      metrics_(std::make_unique<RequestMetrics>(deps_.metrics)),
      next_seed_(deps_.random_seed) {}

Endpoint::~Endpoint() = default;

void Endpoint::Run(const server::RequestHeader& header, coprocessor::Request request,
                   Callback<coprocessor::Response> done) {
  auto call = std::make_shared<Call>(Call{header, std::move(request), std::move(done)});
  RunRegion(call, header, call->request.ranges(), [this, call](coprocessor::Response response) {
    call->reply_bytes = response.data().size();
    call->response = std::move(response);
    RunBatchedTasks(call);
  });
}

// TiDB sends a task again, on its own, if the reply leaves it out.
void Endpoint::RunBatchedTasks(std::shared_ptr<Call> call) {
  const int next = call->response.batch_responses_size();
  if (next == std::min(call->request.tasks_size(), kMaxBatchedTasks) ||
      call->response.has_region_error() || call->reply_bytes > settings_.memory_limit / 4) {
    return std::move(call->done)(std::move(call->response));
  }
  const coprocessor::StoreBatchTask& task = call->request.tasks(next);
  server::RequestHeader header = call->header;
  header.region = RegionId(task.region_id());
  header.peer = PeerId(task.peer().id());
  header.store = StoreId(task.peer().store_id());
  header.conf_ver = task.region_epoch().conf_ver();
  header.version = task.region_epoch().version();
  header.term = 0;
  header.begin = deps_.clock->Now();
  header.trace = nullptr;
  RunRegion(call, header, task.ranges(),
            [this, call, id = task.task_id()](coprocessor::Response response) {
              call->reply_bytes += response.data().size();
              *call->response.add_batch_responses() = AsBatched(id, std::move(response));
              RunBatchedTasks(call);
            });
}

void Endpoint::RunRegion(std::shared_ptr<Call> call, const server::RequestHeader& header,
                         const google::protobuf::RepeatedPtrField<coprocessor::KeyRange>& ranges,
                         Callback<coprocessor::Response> done) {
  const size_t memory = settings_.memory_limit;
  RegionTask::Spec spec{
      .request = &call->request,
      .header = header,
      .options = {deps_.clock, next_seed_++, memory, std::min(4 * memory, kMaxReplyBytes)},
      .reads = deps_.reads,
      .known = &deps_.storage->known(),
      .metrics = metrics_.get(),
      .cpu = call->header.trace != nullptr ? &call->header.trace->cpu : nullptr,
  };
  spec.options.sql_mode = settings_.sql_mode;
  spec.options.week_format = settings_.week_format;
  spec.done = [this, header, done = std::move(done)](coprocessor::Response response,
                                                     const std::string& split_key) mutable {
    if (split_key.empty() || !deps_.split) return std::move(done)(std::move(response));
    SplitForRetry(header, split_key, std::move(response), std::move(done));
  };
  // The reply to a batched task has no field that says where a page ends.
  if (&ranges == &call->request.ranges()) spec.options.page_rows = call->request.paging_size();
  server::RequestBounds covered;
  for (const coprocessor::KeyRange& range : ranges) {
    const std::string_view start = range.start();
    const std::string_view end = range.end();
    if (!end.empty() && start >= end) continue;
    const bool first = spec.ranges.empty();
    if (first || start < covered.lower) covered.lower = start;
    if (first || end.empty() || (!covered.upper.empty() && end > covered.upper))
      covered.upper = end;
    spec.ranges.push_back({start, end});
  }
  spec.span = server::KeySpan::OfPlain(covered.lower, covered.upper);
  deps_.storage->Run(header, std::make_unique<SnapshotCommand>(
                                 std::make_unique<RegionTask>(std::move(spec)), covered,
                                 std::bind_front(&Endpoint::Suspend, this)));
}

// After a region error, the client sends the request again to each part.  From a follower, the
// error is NotLeader, which takes the request to the replica that can split.
void Endpoint::SplitForRetry(server::RequestHeader header, std::string_view key,
                             coprocessor::Response failure,
                             Callback<coprocessor::Response> done) const {
  header.replica_read = header.stale_read = false;
  header.trace = nullptr;
  auto reply = [failure = std::move(failure),
                done = std::move(done)](server::SplitResult split) mutable {
    RegionError error =
        split.error
            ? std::move(split.error)
            : RegionError::EpochNotMatch(
                  "the region was too large for the request, and has been split", split.regions);
    const errorpb::Error& kind = error.proto();
    if (!kind.has_epoch_not_match() && !kind.has_not_leader() && !kind.has_server_is_busy()) {
      return std::move(done)(std::move(failure));
    }
    coprocessor::Response retry;
    retry.set_allocated_region_error(error.Release());
    std::move(done)(std::move(retry));
  };
  deps_.split(header, {server::TxnKey(key).encoded}, std::move(reply));
}

void Endpoint::SetThreads(size_t threads) {
  const std::lock_guard lock(mutex_);
  threads_ = std::max<size_t>(threads, 1);
}

void Endpoint::DropSuspended() {
  const std::lock_guard lock(mutex_);
  suspended_.clear();
}

void Endpoint::Suspend(std::unique_ptr<RegionTask> task) {
  std::unique_lock lock(mutex_);
  if (suspended_.size() >= kMaxSuspended) {
    lock.unlock();
    return task->Fail(deps_.reads->admission().Reject(server::Overload::kCoprocessorQueue));
  }
  suspended_.push_back(std::move(task));
  if (resuming_ >= threads_) return;
  ++resuming_;
  lock.unlock();
  deps_.read_pool->Post([this] { ResumeOne(); });
}

// Round robin.  It posts itself again rather than loop, to let the pool's other reads go first.
void Endpoint::ResumeOne() {
  std::unique_lock lock(mutex_);
  if (!suspended_.empty()) {
    std::unique_ptr<RegionTask> task = std::move(suspended_.front());
    suspended_.pop_front();
    lock.unlock();
    if (!task->RunSlice()) task.reset();
    lock.lock();
    if (task != nullptr) suspended_.push_back(std::move(task));
  }
  if (suspended_.empty() || resuming_ > threads_) {
    --resuming_;
    return;
  }
  lock.unlock();
  deps_.read_pool->Post([this] { ResumeOne(); });
}

}  // namespace tikv::copr
