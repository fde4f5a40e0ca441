#include "lib/rpc/request_dispatcher.h"

#include "lib/base/bytes.h"
#include "lib/base/status.h"
#include "lib/rpc/connection.h"
#include "lib/rpc/members_only.h"
#include "lib/rpc/server_state.h"

namespace tikv::rpc {
namespace {

// What one connection inflates in one turn; about half a millisecond of work.
constexpr size_t kSliceBytes = 128 << 10;

// With the texts of gRPC in Go, which clients know: the service or only the method is missing.
absl::Status UnknownPath(const ServerState& server, std::string_view path) {
  const size_t slash = path.rfind('/');
  if (slash == std::string_view::npos || slash == 0) {
    return Unimplemented("malformed method name: {}", path);
  }
  const std::string_view service = path.substr(1, slash - 1);
  const std::string_view prefix = path.substr(0, slash + 1);
  for (const auto& [known, method] : server.methods) {
    if (std::string_view(known).starts_with(prefix)) {
      return Unimplemented("unknown method {} for service {}", path.substr(slash + 1), service);
    }
  }
  return Unimplemented("unknown service {}", service);
}

// A stream may rest there for as long as it likes.
bool BetweenMessages(const Call& call) {
  return call.handler != nullptr && call.reader.AtBoundary() && call.backlog.empty() &&
         !call.inflating;
}

void NotifyIfFed(Call& call) {
  if (!std::exchange(call.fed, false)) return;
  if (call.session != nullptr && call.handler != nullptr) call.handler->OnCaughtUp();
}

void FreeRequest(Call& call) {
  call.reader.Clear();
  Free(&call.owned);
  Free(&call.backlog);
  call.inflating.reset();
}

}  // namespace

RequestDispatcher::RequestDispatcher(ServerState& server, Connection& connection,
                                     ResponseWriter& responses)
    : server_(server),
      limits_(server.options.limits),
      stats_(server.stats),
      connection_(connection),
      responses_(responses),
      output_(responses.budget()),
      flow_(server) {}

void RequestDispatcher::StartCall(Call& call) {
  call.method = server_.Find(call.path);
  if (call.method == nullptr) {
    stats_.unknown_method.fetch_add(1, std::memory_order_relaxed);
    return Refuse(call, UnknownPath(server_, call.path));
  }
  if (call.method->observer != nullptr) call.method->observer->OnBegin();
  if (const auto& members = call.method->member_names; !members.empty()) {
    absl::Status allowed = CheckMember(members, call.caller->certificate_name, call.path);
    call.needs_check = !allowed.ok() && call.method->check_others != nullptr;
    if (!allowed.ok() && !call.needs_check) return Refuse(call, std::move(allowed));
  }
  if (server_.abandoned.load(std::memory_order_relaxed) >= limits_.max_abandoned_calls) {
    stats_.abandoned_limit.fetch_add(1, std::memory_order_relaxed);
    return Refuse(call, Unavailable("too many cancelled calls are still running"));
  }
  if (call.deadline_ns != 0) connection_.loop().timers().Set(&call, call.deadline_ns);
  if (call.method->unary) {
    if (call.half_closed) Refuse(call, Internal("the request has no message"));
    return;
  }
  std::unique_ptr<StreamHandler> handler =
      call.method->stream(ServerStream(CallRef(&call)), CallContext(CallRef(&call)));
  if (handler == nullptr) {
    call.discard = true;
    if (!call.answered)
      responses_.Abort(call, Internal("the server has no handler for the stream"));
    return;
  }
  call.handler = std::move(handler);
  if (call.half_closed) DeliverHalfClose(call);
}

void RequestDispatcher::Refuse(Call& call, absl::Status status) {
  call.discard = true;
  call.has_request = false;
  call.stall_since_ns = 0;
  NotifyIfFed(call);  // What was asked before is answered.
  responses_.Abort(call, std::move(status));
}

void RequestDispatcher::OnData(Call& call, std::string_view bytes) {
  if (call.discard || call.ended) {
    nghttp2_session_consume_stream(session_, call.stream_id, bytes.size());
    return;
  }
  call.unconsumed += bytes.size();
  call.stall_bytes += bytes.size();
  call.handler != nullptr ? FeedStream(call, bytes) : FeedUnary(call, bytes);
}

void RequestDispatcher::OnEndStream(Call& call) {
  if (call.discard || call.ended) return;
  if (call.inflating) return;  // OnInflated goes on from here.
  if (call.handler != nullptr) {
    if (call.backlog.empty()) DeliverHalfClose(call);
    return;
  }
  if (!call.has_request) {
    stats_.bad_request.fetch_add(1, std::memory_order_relaxed);
    return Refuse(call, Internal("the request ends within a message"));
  }
  output_.Exceeded(call) ? Park(call) : RunUnary(call);
}

size_t RequestDispatcher::MaxMessageBytes(const Call& call) const {
  return std::min(limits_.max_message_bytes, call.method->max_message_bytes);
}

void RequestDispatcher::FeedUnary(Call& call, std::string_view bytes) {
  if (call.inflating) {
    return Refuse(call, Internal("a unary request has more than one message"));
  }
  absl::StatusOr<size_t> taken =
      call.reader.Feed(bytes, MaxMessageBytes(call),
                       [&](std::string_view message, std::string* owned, bool compressed) {
                         return PassMessage(call, message, owned, compressed);
                       });
  if (!taken.ok()) {
    stats_.message_limit.fetch_add(1, std::memory_order_relaxed);
    return Refuse(call, taken.status());
  }
  if (*taken < bytes.size() && call.inflating) {
    return Refuse(call, Internal("a unary request has more than one message"));
  }
  NoteIncomplete(call);
}

void RequestDispatcher::FeedStream(Call& call, std::string_view bytes) {
  if (!call.paused && !call.parked && call.backlog.empty() && output_.Exceeded(call)) Park(call);
  if (call.paused || call.parked || call.inflating || !call.backlog.empty()) {
    call.backlog.append(bytes);
    return NoteIncomplete(call);
  }
  call.delivering = true;
  absl::StatusOr<size_t> taken =
      call.reader.Feed(bytes, MaxMessageBytes(call),
                       [&](std::string_view message, std::string* owned, bool compressed) {
                         return PassMessage(call, message, owned, compressed) && !call.paused;
                       });
  call.delivering = false;
  if (!taken.ok()) {
    stats_.message_limit.fetch_add(1, std::memory_order_relaxed);
    return Refuse(call, taken.status());
  }
  if (call.discard || call.ended) return;
  if (*taken < bytes.size()) call.backlog.assign(bytes.substr(*taken));
  ReturnCredit(call);
  if (!BetweenMessages(call)) return NoteIncomplete(call);
  call.stall_since_ns = 0;
  flow_.Discharge(call);
}

// A complete message.  False: the call wants no more.
bool RequestDispatcher::PassMessage(Call& call, std::string_view message, std::string* owned,
                                    bool compressed) {
  if (call.method->observer != nullptr) call.method->observer->OnReceived();
  ReleaseGrant(call);
  call.message_compressed = compressed;
  std::string inflated;
  if (compressed) {
    std::string whole = owned != nullptr ? std::move(*owned) : std::string(message);
    if (!Inflate(call, std::move(whole), &inflated)) return false;
    message = inflated;
    owned = &inflated;
  }
  if (call.handler != nullptr) {
    DeliverMessage(call, message);
    return !call.ended && !call.discard;
  }
  if (call.has_request) {
    Refuse(call, Internal("a unary request has more than one message"));
    return false;
  }
  call.has_request = true;
  if (owned != nullptr) {
    call.owned = std::move(*owned);
    message = call.owned;
  }
  call.request = message;
  return true;
}

void RequestDispatcher::DeliverMessage(Call& call, std::string_view message) {
  if (!std::exchange(call.fed, true)) fed_.emplace_back(&call);
  connection_.RequestFlush();
  call.handler->OnMessage(message);
  // Until it gets headers, gRPC C++ keeps what it has sent for a retry, at some 600 bytes a
  // message.
  constexpr int kMaxUnanswered = 16;
  if (!call.headers_sent && !call.ended && ++call.unanswered == kMaxUnanswered) {
    ServerStream(CallRef(&call)).SendInitialMetadata({});
  }
}

void RequestDispatcher::NotifyCaughtUp() {
  std::vector<CallRef> fed;
  fed.swap(fed_);
  for (CallRef& call : fed) NotifyIfFed(*call.get());
  fed.clear();
  if (fed_.empty()) fed_.swap(fed);  // Keeps the allocation.
}

void RequestDispatcher::RunUnary(Call& call) {
  call.has_request = false;
  call.stall_since_ns = 0;
  flow_.Discharge(call);
  if (call.answered) return;  // Its deadline came first.
  call.dispatched = true;
  const bool owned = !call.owned.empty() && call.request.data() == call.owned.data();
  UnaryCall unary(CallRef(&call), call.request, owned ? &call.owned : nullptr);
  absl::Status allowed =
      call.needs_check ? call.method->check_others(call.request) : absl::OkStatus();
  if (allowed.ok()) {
    call.method->unary(unary, RawResponder(CallRef(&call)));
  } else {
    RawResponder(CallRef(&call)).Fail(std::move(allowed));
  }
  call.request = {};
  Free(&call.owned);
}

void RequestDispatcher::DeliverHalfClose(Call& call) {
  if (call.half_close_told || call.ended) return;
  if (!call.reader.AtBoundary()) {
    stats_.bad_request.fetch_add(1, std::memory_order_relaxed);
    return Refuse(call, Internal("the stream ends within a message"));
  }
  call.half_close_told = true;
  NotifyIfFed(call);
  if (!call.ended) call.handler->OnHalfClose();
}

void RequestDispatcher::DeliverBacklog(Call& call) {
  if (call.delivering) return;  // Resumed from within OnMessage: the loop above goes on.
  call.delivering = true;
  while (call.backlog_at < call.backlog.size() && !call.paused && !call.inflating && !call.ended &&
         !call.discard) {
    if (output_.Exceeded(call)) {
      Park(call);
      break;
    }
    absl::StatusOr<size_t> taken = call.reader.Feed(
        std::string_view(call.backlog).substr(call.backlog_at), MaxMessageBytes(call),
        [&](std::string_view message, std::string* owned, bool compressed) {
          return PassMessage(call, message, owned, compressed) && !call.paused &&
                 !output_.Exceeded(call);
        });
    if (!taken.ok()) {
      Refuse(call, taken.status());
      break;
    }
    call.backlog_at += *taken;
  }
  call.delivering = false;
  if (call.backlog_at < call.backlog.size() && !call.ended && !call.discard) return;
  Free(&call.backlog);
  call.backlog_at = 0;
  if (call.inflating) return;
  flow_.Discharge(call);
  if (call.ended || call.discard) return;
  ReturnCredit(call);
  if (!call.reader.AtBoundary()) {
    NoteIncomplete(call);
    if (!call.half_closed) return;
  } else {
    call.stall_since_ns = 0;
  }
  if (call.half_closed) DeliverHalfClose(call);
}

void RequestDispatcher::Resume(Call& call) {
  if (!std::exchange(call.paused, false)) return;
  if (call.handler != nullptr && !call.parked && !call.backlog.empty()) DeliverBacklog(call);
}

void RequestDispatcher::CheckStall(Call& call, Tick& tick) {
  constexpr size_t kStallBytes = 16 << 10;  // With this much in a window it is slow, not stalled.
  if (call.stall_since_ns == 0 || call.ended) return;
  const bool ours = call.paused || call.parked || call.wants_grant || call.inflating;
  if (!ours && call.stall_bytes < kStallBytes &&
      tick.Expired(call.stall_since_ns, limits_.body_stall_timeout)) {
    stats_.stall_timeouts.fetch_add(1, std::memory_order_relaxed);
    return Refuse(call, DeadlineExceeded("the request stalled"));
  }
  if (tick.now_ns - call.stall_since_ns >= Nanos(limits_.body_stall_timeout)) {
    call.stall_since_ns = tick.now_ns;
    call.stall_bytes = 0;
  }
  tick.RepeatBy(call.stall_since_ns + Nanos(limits_.body_stall_timeout));
}

void RequestDispatcher::OnStreamClosed(Call& call) {
  ReleaseGrant(call);
  flow_.Discharge(call);
  FreeRequest(call);
}

void RequestDispatcher::Clear() {
  unstable_.clear();
  fed_.clear();
  parked_.clear();
  inflating_.Clear();
  flow_.ClearQueue();
}

// --- Waiting requests.

void RequestDispatcher::ResumeWaiting() {
  UnparkCalls();
  InflateSlice();
  StashRequests();
}

void RequestDispatcher::Park(Call& call) {
  if (call.parked) return;
  call.parked = true;
  stats_.parked.fetch_add(1, std::memory_order_relaxed);
  parked_.emplace_back(&call);
  NoteIncomplete(call);
}

void RequestDispatcher::UnparkCalls() {
  const bool shared_has_room = output_.SharedHasRoom();
  if (parked_.empty() || (!shared_has_room && output_.own_calls() == 0)) return;
  std::vector<CallRef> left;
  for (CallRef& call : std::exchange(parked_, {})) {
    if (!Unpark(*call.get(), shared_has_room)) left.push_back(std::move(call));
  }
  // Calls that were parked again meanwhile queue up behind those that had no turn.
  for (CallRef& call : parked_) left.push_back(std::move(call));
  parked_ = std::move(left);
}

// False when the call has to stay parked.
bool RequestDispatcher::Unpark(Call& call, bool shared_has_room) {
  if (call.session == nullptr) return true;
  const bool has_room = call.own_budget ? output_.OwnHasRoom(call) : shared_has_room;
  if (!has_room || output_.Exceeded(call)) return false;
  call.parked = false;
  if (call.discard || call.ended) return true;
  call.handler != nullptr ? DeliverBacklog(call) : RunUnary(call);
  return true;
}

// --- Memory that requests hold from one read to the next.

void RequestDispatcher::NoteIncomplete(Call& call) {
  if (call.unstable) return;
  call.unstable = true;
  unstable_.emplace_back(&call);
  connection_.RequestFlush();
}

void RequestDispatcher::StashRequests() {
  for (CallRef& ref : unstable_) {
    Call& call = *ref.get();
    call.unstable = false;
    if (call.session == nullptr || call.discard || call.ended || call.dispatched) continue;
    if (BetweenMessages(call)) continue;  // A later frame of the same read has finished it.
    if (call.has_request && call.request.data() != call.owned.data()) {
      call.owned.assign(call.request);
      call.request = call.owned;
    }
    if (call.stall_since_ns == 0) {
      call.stall_since_ns = connection_.loop().now_ns();
      call.stall_bytes = 0;
      connection_.ScheduleTick(Nanos(limits_.body_stall_timeout));
    }
    flow_.RequestGrant(call);
    if (call.granted) CreditGranted(call);
    if (!call.granted && !call.discard) Charge(call);
  }
  unstable_.clear();
}

void RequestDispatcher::Charge(Call& call) {
  if (flow_.Charge(call)) return;
  FreeRequest(call);
  RefuseOverLimit(call);
}

void RequestDispatcher::RefuseOverLimit(Call& call) {
  stats_.message_limit.fetch_add(1, std::memory_order_relaxed);
  call.reader.Clear();
  Free(&call.backlog);
  Refuse(call, ResourceExhausted("too many bytes of unfinished requests"));
}

void RequestDispatcher::ReturnCredit(Call& call) {
  const size_t credit = FlowControl::TakeCredit(call);
  if (credit > 0) nghttp2_session_consume_stream(session_, call.stream_id, credit);
}

void RequestDispatcher::CreditGranted(Call& call) {
  if (flow_.ChargeGranted(call)) return ReturnCredit(call);
  ReleaseGrant(call);
  RefuseOverLimit(call);
}

void RequestDispatcher::ReleaseGrant(Call& call) {
  if (!flow_.ReleaseGrant(call)) return;
  while (const CallRef next = flow_.GrantNext()) {
    CreditGranted(*next.get());
    connection_.RequestFlush();
  }
}

// --- Compressed messages.  A large one takes several turns, so that its neighbours wait for a
// slice and not for all of it.

// True: `out` is the message.  False: it is refused, or will come to OnInflated.
bool RequestDispatcher::Inflate(Call& call, std::string message, std::string* out) {
  if (!call.gzip) {
    Refuse(call, Internal("compressed message without grpc-encoding"));
    return false;
  }
  call.inflating = std::make_unique<Inflater>(
      std::move(message), InflateLimits{MaxMessageBytes(call), limits_.max_inflate_ratio});
  absl::StatusOr<bool> done = call.inflating->Step(kSliceBytes);
  if (!done.ok()) {
    OnBadCompression(call, done.status());
    return false;
  }
  if (*done) {
    *out = std::exchange(call.inflating, nullptr)->TakeOutput();
    return true;
  }
  inflating_.Push(CallRef(&call));
  NoteIncomplete(call);
  connection_.RequestFlush();
  return false;
}

void RequestDispatcher::OnBadCompression(Call& call, const absl::Status& status) {
  if (absl::IsResourceExhausted(status)) {
    stats_.inflate_limit.fetch_add(1, std::memory_order_relaxed);
  }
  call.inflating.reset();
  Refuse(call, status);
}

// One slice of the oldest message: one at a time, because all that are begun hold memory.
void RequestDispatcher::InflateSlice() {
  auto wanted = [](Call& c) {
    return c.session != nullptr && c.inflating && !c.discard && !c.ended && !c.answered;
  };
  while (!inflating_.empty() && !wanted(*inflating_.front().get())) {
    inflating_.front()->inflating.reset();
    inflating_.Pop();
  }
  if (inflating_.empty()) return;
  connection_.RequestFlush();
  CallRef ref = inflating_.front();
  Call& call = *ref.get();
  absl::StatusOr<bool> done = call.inflating->Step(kSliceBytes);
  if (done.ok() && !*done) {
    return Charge(call);
  }
  inflating_.Pop();
  if (!done.ok()) return OnBadCompression(call, done.status());
  OnInflated(call, std::exchange(call.inflating, nullptr)->TakeOutput());
}

void RequestDispatcher::OnInflated(Call& call, std::string message) {
  if (call.handler == nullptr) {
    call.owned = std::move(message);
    call.request = call.owned;
    call.has_request = true;
    if (!call.half_closed) return NoteIncomplete(call);
    return output_.Exceeded(call) ? Park(call) : RunUnary(call);
  }
  flow_.Discharge(call);
  call.message_compressed = true;
  call.delivering = true;
  DeliverMessage(call, message);
  call.delivering = false;
  if (!call.paused && !call.parked && !call.ended && !call.discard) DeliverBacklog(call);
}

}  // namespace tikv::rpc
