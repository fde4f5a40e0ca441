// One BatchCommands stream: many requests in a message, replies in any order and grouping.
#pragma once

#include <algorithm>
#include <atomic>
#include <memory>
#include <mutex>
#include <optional>

#include "lib/env/clock.h"
#include "lib/env/executor.h"
#include "lib/rpc/typed.h"
#include "proto/tikvpb.pb.h"
#include "server/admission/admission_controller.h"
#include "server/admission/send_backlog.h"
#include "server/coprocessor/endpoint.h"
#include "server/service/call_recorder.h"
#include "server/service/health_feedback.h"
#include "server/service/load_sampling.h"
#include "server/service/method.h"
#include "server/service/raw_commands.h"
#include "server/service/request_gate.h"
#include "server/service/tenant_calls.h"
#include "server/service/txn_commands.h"

namespace tikv::server {

// What all streams of a store share; the ports outlive the streams.
struct BatchDependencies {
  const RequestGate* gate = nullptr;
  RawCommands* raw = nullptr;
  TxnCommands* txn = nullptr;
  HealthFeedbackSource* health = nullptr;
  CallObserver* observer = nullptr;
  CallRecorder* recorder = nullptr;
  Clock* clock = nullptr;
  // Where replies that completed on other threads are gathered and encoded.
  Executor* completions = nullptr;
  // Strands whose completions leave once they are through with what they have queued: the Raft
  // shards, for which waking another thread costs more than the encoding.
  std::vector<Executor*> rounds;
  AdmissionController* admission = nullptr;  // Null: TikvService uses one of its own.
  copr::Endpoint* coprocessor = nullptr;
  LoadSampler* load = nullptr;                  // Null: load is not measured.
  const TenantDependencies* tenants = nullptr;  // Null: everybody may do everything.
};

// Checks the request's API version and passes it to the coprocessor.
void RunCoprocessor(const BatchDependencies& deps, const coprocessor::Request& request,
                    RequestTrace* trace, Callback<coprocessor::Response> done);

// `done`, but charged to the quota first and put off for as long as that says.  `call` must live
// until `done` has run.
template <class Response>
Callback<Response> Throttled(const BatchDependencies& deps, size_t request_bytes, CallTrace* call,
                             Callback<Response> done) {
  return [admission = deps.admission, clock = deps.clock, timers = deps.completions, request_bytes,
          call, done = std::move(done)](Response response) mutable {
    const RequestTrace& stages = call->stages;
    const bool read = kMethods[static_cast<size_t>(call->method)].work == MethodWork::kRead;
    const bool wrote = stages.write.proposed != MonotonicTime();
    call->throttled =
        admission->ChargeQuota({.cpu = std::max(stages.read_end - stages.read_begin, Duration(0)),
                                .write_bytes = wrote ? request_bytes : 0,
                                .read_bytes = read ? response.ByteSizeLong() : 0},
                               clock->Now());
    if (call->throttled == Duration(0)) return std::move(done)(std::move(response));
    timers->PostAfter(call->throttled,
                      [done = std::move(done), response = std::move(response)]() mutable {
                        std::move(done)(std::move(response));
                      });
  };
}

// Whether a request may sweep a whole region, and so needs RequestTrace::cancelled.
template <class Request>
inline constexpr bool kMaySweep = std::is_same_v<Request, kvrpcpb::ResolveLockRequest> ||
                                  std::is_same_v<Request, kvrpcpb::PessimisticRollbackRequest>;

// Hands a request to the API that it is of; as RawCommands::Run.
template <class Response, class Request>
void RunCommand(const BatchDependencies& deps, Request&& request, CallTrace* call,
                Callback<Response> done) {
  const bool limited = deps.admission->has_quota();
  if (limited) done = Throttled(deps, request.ByteSizeLong(), call, std::move(done));
  const MonotonicTime begin = call->stages.begin;
  if (const uint32_t weight = deps.load == nullptr ? 0 : deps.load->Pick(begin)) {
    done = Sampled(deps.load, call->method, weight, request, std::move(done));
  }
  RequestTrace* trace = &call->stages;
  if constexpr (requires { PlanOf(request); }) {
    deps.txn->Run(std::forward<Request>(request), trace, std::move(done));
  } else if constexpr (std::is_same_v<std::remove_cvref_t<Request>, coprocessor::Request>) {
    RunCoprocessor(deps, request, trace, std::move(done));
  } else if constexpr (std::is_same_v<std::remove_cvref_t<Request>, kvrpcpb::RawScanRequest>) {
    call->scan_only.empty()
        ? deps.raw->Run(request, trace, std::move(done))
        : deps.raw->ScanWithin(request, call->scan_only, trace, std::move(done));
  } else {
    deps.raw->Run(request, trace, std::move(done));
  }
  if (!limited) return;
  // The reply may have left already, so later requests wait for the time spent on this thread.
  const MonotonicTime now = deps.clock->Now();
  deps.admission->ChargeQuota({.cpu = now - begin}, now);
}

// As RunCommand, if and when `gate` lets the request through.  `deps` must live as long as `done`.
template <class Response, class Request>
void RunGated(const BatchDependencies& deps, std::optional<TenantGate>& gate, Request&& request,
              CallTrace* call, Callback<Response> done) {
  const auto run = [&deps, call](auto& admitted, Callback<Response> answer) {
    RunCommand<Response>(deps, static_cast<Request&&>(admitted), call, std::move(answer));
  };
  if (!gate || AdmitTenantCall(&*gate, deps.clock, request, call, &done, run)) {
    run(request, std::move(done));
  }
}

inline KeyError NotSupported(std::string_view command) {
  return Abort(command, "not supported by this store");
}

// Tells everybody who counts that a call has its answer.  `client()`: who asked, for records.
template <class Client>
void Conclude(const BatchDependencies& deps, const CallTrace& call, Client client) {
  const MonotonicTime end = deps.clock->Now();
  const Duration took = end - call.stages.begin;
  const WriteStages& write = call.stages.write;
  deps.observer->OnCall(call.method, took, call.stages);
  if (const Duration waited = call.Waited(end); waited > Duration(0)) {
    deps.admission->OnWaited(WaitStage::kWork, waited, end, write.persisted - write.logged);
  }
  if (deps.recorder->Wants(took)) deps.recorder->Record(call, end, client());
}

// Replies of one stream on their way out.  Thread-safe; shared with the requests under way, which
// may outlive the stream.  While messages that came together are dispatched, replies only gather;
// they leave together in the end.  Later ones leave together when the strand that gathers them gets
// to it.
class BatchReplies : public std::enable_shared_from_this<BatchReplies> {
 public:
  using Message = tikvpb::BatchCommandsResponse;
  BatchReplies(rpc::TypedStream<Message> stream, const BatchDependencies& deps)
      : stream_(std::move(stream)), deps_(deps) {}

  // Around the dispatch of a message of `commands` requests, and after the last of those that came
  // together; on the stream's loop.
  void BeginMessage(size_t commands);
  void EndMessage();
  void EndMessages();
  // Asks the admission controller about the stream's next message.
  bool AdmitMessage();
  // Refuses a message, and lets others come for a while before the next is looked at.
  void SendRefusal(std::string message, Duration gather);
  // For how long the client wants the answer to its last request; 0: it did not say.
  void SetPatience(uint64_t ms) {
    constexpr uint64_t kDayMs = 86'400'000;
    patience_ms_.store(std::min(ms, kDayMs), std::memory_order_relaxed);
  }

  // `fill` puts the reply into its slot, under the lock.
  template <class Fill>
  void Add(uint64_t id, size_t bytes, Fill fill) {
    bool full = false;
    bool schedule = false;
    {
      std::lock_guard lock(mutex_);
      if (finished_) return;
      if (pending_.responses_size() == 0) pending_since_ = deps_.clock->Now();
      pending_.add_request_ids(id);
      fill(pending_.add_responses());
      pending_bytes_ += bytes;
      full = pending_bytes_ >= kFlushBytes;
      schedule = !dispatching_ && !scheduled_ && !full;
      if (schedule) {
        scheduled_ = true;
        scheduled_at_ = deps_.clock->Now();
      }
    }
    if (full) return Flush();
    if (schedule) {
      const auto here = std::ranges::find_if(deps_.rounds, &Executor::InThread);
      (here != deps_.rounds.end() ? *here : deps_.completions)->Post([self = shared_from_this()] {
        self->Unschedule();
        self->Flush();
      });
    }
  }

  // Answers GetHealthFeedback, in its slot and on the enclosing message, where client-go looks.
  void AddHealthFeedback(uint64_t id);

  const BatchDependencies& deps() const { return deps_; }
  // Bytes of replies that the client had yet to take when some were last sent.
  const std::atomic<size_t>& unread() const { return unread_; }
  // The client's address.
  std::string peer() const { return std::string(stream_.context().peer()); }

  // Whether replies are dropped.
  bool finished() {
    const std::lock_guard lock(mutex_);
    return finished_;
  }

  void HalfClose();  // Ends the stream once everything is answered.
  void Fail(absl::Status status);
  void OnDrained();
  void Abandon();  // The stream is gone: replies to come are dropped.

 private:
  static constexpr size_t kFlushBytes = size_t{4} << 20;
  // Larger answers do not wait for those to the next message: what waits here is not yet counted as
  // output of the connection, which may have many streams.
  static constexpr size_t kGatherBytes = size_t{64} << 10;

  void Unschedule();
  void Flush();
  void SetInFlight(size_t requests);  // REQUIRES: mutex_ held.
  void AttachHealth(Message* message);

  const rpc::TypedStream<Message> stream_;
  const BatchDependencies deps_;

  std::atomic<size_t> unread_{0};
  std::atomic<uint64_t> patience_ms_{0};
  std::mutex send_mutex_;  // Orders sends with the decision to finish; taken before mutex_.
  std::mutex mutex_;
  // Guarded by mutex_.
  Message pending_;
  size_t pending_bytes_ = 0;
  MonotonicTime pending_since_;
  size_t in_flight_ = 0;  // Requests whose replies were not sent yet.
  SendBacklog backlog_;
  bool dispatching_ = false;
  bool scheduled_ = false;
  MonotonicTime scheduled_at_;
  bool half_closed_ = false;
  bool finished_ = false;
  bool paused_ = false;
  MonotonicTime next_health_{INT64_MIN};
};

// The receiving side.  It parses messages itself, so that it can refuse one unparsed, and move the
// requests out of the others.
class BatchStream : public rpc::StreamHandler {
 public:
  // For how long the messages that came together may keep the event loop.  Their remaining reads go
  // to the pool, because Raft's messages and other clients are waiting.
  static constexpr Duration kInlineBudget = std::chrono::milliseconds(10);

  BatchStream(rpc::ServerStream stream, const BatchDependencies& deps);

  void OnMessage(std::string_view bytes) override;
  void OnCaughtUp() override;
  void OnHalfClose() override;
  void OnDrained() override;
  void OnClosed(const absl::Status& reason) override;

 private:
  using Request = tikvpb::BatchCommandsRequest::Request;
  using Reply = tikvpb::BatchCommandsResponse::Response;

  // False if the message is admitted, or has to be parsed to be answered.
  bool RefuseUnparsed(std::string_view bytes);
  void RefreshGate();
  // These return OK, or why the stream must end.
  absl::Status DispatchMessage();
  absl::Status Dispatch(Request* request, uint64_t id);
  template <class Response, class Command, class Slot>
  absl::Status Run(Method method, Command* command, uint64_t id, Slot slot);
  template <class Command, class Slot>
  absl::Status Refuse(std::string_view name, const Command& command, uint64_t id, Slot slot);
  void RunEmpty(const tikvpb::BatchCommandsEmptyRequest& command, uint64_t id);

  const BatchDependencies deps_;
  const rpc::ServerStream stream_;
  const std::shared_ptr<BatchReplies> replies_;
  tikvpb::BatchCommandsRequest message_;         // Reused: its allocations are worth keeping.
  std::optional<MonotonicTime> dispatch_began_;  // Of the messages that came together.
  std::optional<TenantGate> gate_;               // If the client needs one.
  uint64_t gate_stamp_ = 0;                      // Of the rights and limits that `gate_` goes by.
};

}  // namespace tikv::server
