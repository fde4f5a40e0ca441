// From received bytes to handlers: messages, flow control, quotas.
//
// Credit of a stream goes back to the client when its messages have been handed to the handler, so
// a handler that pauses, or a peer that does not read its answers, stops that client and nobody
// else. A message that does not fit its window would never be complete that way: it needs a grant,
// which lets it have credit as it arrives and counts against a quota.
#include "lib/base/bytes.h"
#include "lib/base/status.h"
#include "lib/rpc/connection.h"
#include "lib/rpc/members_only.h"
#include "lib/rpc/server_state.h"

namespace tikv::rpc {
namespace {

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

}  // namespace

void Connection::StartCall(Call& call) {
  call.method = server_->Find(call.path);
  if (call.method == nullptr) {
    stats_.unknown_method.fetch_add(1, std::memory_order_relaxed);
    return RefuseRequest(call, UnknownPath(*server_, call.path));
  }
  if (call.method->observer != nullptr) call.method->observer->OnBegin();
  if (const auto& members = call.method->member_names; !members.empty()) {
    absl::Status allowed = CheckMember(members, transport_.PeerCommonName(), call.path);
    call.needs_check = !allowed.ok() && call.method->check_others != nullptr;
    if (!allowed.ok() && !call.needs_check) return RefuseRequest(call, std::move(allowed));
  }
  if (server_->abandoned.load(std::memory_order_relaxed) >= limits_.max_abandoned_calls) {
    stats_.abandoned_limit.fetch_add(1, std::memory_order_relaxed);
    return RefuseRequest(call, Unavailable("too many cancelled calls are still running"));
  }
  if (call.deadline_ns != 0) loop_->timers().Set(&call, call.deadline_ns);
  if (call.accepts_gzip) call.compress_from = server_->options.compress_from_bytes;
  if (call.method->unary) {
    if (call.half_closed) RefuseRequest(call, Internal("the request has no message"));
    return;
  }
  std::unique_ptr<StreamHandler> handler =
      call.method->stream(ServerStream(CallRef(&call)), CallContext(CallRef(&call)));
  if (handler == nullptr) {
    call.discard = true;
    if (!call.answered) EndWith(call, Internal("the server has no handler for the stream"));
    return;
  }
  call.handler = std::move(handler);
  if (call.half_closed) TellHalfClose(call);
}

// Answers at once and ignores what else the client sends on this stream.
void Connection::RefuseRequest(Call& call, absl::Status status) {
  call.discard = true;
  call.has_request = false;
  call.stall_since_ns = 0;
  TellCaughtUp(call);  // What was asked before is answered.
  EndWith(call, std::move(status));
}

void Connection::OnData(Call& call, std::string_view bytes) {
  if (call.discard || call.ended) {
    nghttp2_session_consume_stream(session_, call.stream_id, bytes.size());
    return;
  }
  call.unconsumed += bytes.size();
  call.stall_bytes += bytes.size();
  call.handler != nullptr ? FeedStream(call, bytes) : FeedUnary(call, bytes);
}

void Connection::OnEndStream(Call& call) {
  call.half_closed = true;
  if (!call.rules.OnBodyEnd()) OnMalformed(call);
  if (call.malformed) return;
  if (call.http_error != 0 && !call.ended) return AnswerHttp(call);
  if (call.discard || call.ended) return;
  if (call.inflating) return;  // OnInflated goes on from here.
  if (call.handler != nullptr) {
    if (call.backlog.empty()) TellHalfClose(call);
    return;
  }
  if (!call.has_request) {
    stats_.bad_request.fetch_add(1, std::memory_order_relaxed);
    return RefuseRequest(call, Internal("the request ends within a message"));
  }
  Overloaded(call) ? Park(call) : RunUnary(call);
}

size_t Connection::MaxMessageBytes(const Call& call) const {
  return std::min(limits_.max_message_bytes, call.method->max_message_bytes);
}

void Connection::FeedUnary(Call& call, std::string_view bytes) {
  if (call.inflating) {
    return RefuseRequest(call, Internal("a unary request has more than one message"));
  }
  absl::StatusOr<size_t> taken =
      call.reader.Feed(bytes, MaxMessageBytes(call),
                       [&](std::string_view message, std::string* owned, bool compressed) {
                         return PassMessage(call, message, owned, compressed);
                       });
  if (!taken.ok()) {
    stats_.message_limit.fetch_add(1, std::memory_order_relaxed);
    return RefuseRequest(call, taken.status());
  }
  if (*taken < bytes.size() && call.inflating) {
    return RefuseRequest(call, Internal("a unary request has more than one message"));
  }
  NoteIncomplete(call);
}

void Connection::FeedStream(Call& call, std::string_view bytes) {
  if (!call.paused && !call.parked && call.backlog.empty() && Overloaded(call)) Park(call);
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
    return RefuseRequest(call, taken.status());
  }
  if (call.discard || call.ended) return;
  if (*taken < bytes.size()) call.backlog.assign(bytes.substr(*taken));
  ReturnCredit(call);
  if (!BetweenMessages(call)) return NoteIncomplete(call);
  call.stall_since_ns = 0;
  Discharge(call);
}

// A complete message.  False: the call wants no more.
bool Connection::PassMessage(Call& call, std::string_view message, std::string* owned,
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
    TellMessage(call, message);
    return !call.ended && !call.discard;
  }
  if (call.has_request) {
    RefuseRequest(call, Internal("a unary request has more than one message"));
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

void Connection::TellMessage(Call& call, std::string_view message) {
  if (!std::exchange(call.fed, true)) fed_.emplace_back(&call);
  loop_->MarkDirty(this);
  call.handler->OnMessage(message);
}

void Connection::TellCaughtUp(Call& call) {
  if (!std::exchange(call.fed, false)) return;
  if (call.connection == this && call.handler != nullptr) call.handler->OnCaughtUp();
}

void Connection::TellCaughtUp() {
  std::vector<CallRef> fed;
  fed.swap(fed_);
  for (CallRef& call : fed) TellCaughtUp(*call.get());
  fed.clear();
  if (fed_.empty()) fed_.swap(fed);  // Keeps the allocation.
}

void Connection::RunUnary(Call& call) {
  call.has_request = false;
  call.stall_since_ns = 0;
  Discharge(call);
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

void Connection::TellHalfClose(Call& call) {
  if (call.half_close_told || call.ended) return;
  if (!call.reader.AtBoundary()) {
    stats_.bad_request.fetch_add(1, std::memory_order_relaxed);
    return RefuseRequest(call, Internal("the stream ends within a message"));
  }
  call.half_close_told = true;
  TellCaughtUp(call);
  if (!call.ended) call.handler->OnHalfClose();
}

void Connection::DeliverBacklog(Call& call) {
  if (call.delivering) return;  // Resumed from within OnMessage: the loop above goes on.
  call.delivering = true;
  while (call.backlog_at < call.backlog.size() && !call.paused && !call.inflating && !call.ended &&
         !call.discard) {
    if (Overloaded(call)) {
      Park(call);
      break;
    }
    absl::StatusOr<size_t> taken = call.reader.Feed(
        std::string_view(call.backlog).substr(call.backlog_at), MaxMessageBytes(call),
        [&](std::string_view message, std::string* owned, bool compressed) {
          return PassMessage(call, message, owned, compressed) && !call.paused && !Overloaded(call);
        });
    if (!taken.ok()) {
      RefuseRequest(call, taken.status());
      break;
    }
    call.backlog_at += *taken;
  }
  call.delivering = false;
  if (call.backlog_at < call.backlog.size() && !call.ended && !call.discard) return;
  Free(&call.backlog);
  call.backlog_at = 0;
  if (call.inflating) return;
  Discharge(call);
  if (call.ended || call.discard) return;
  ReturnCredit(call);
  if (!call.reader.AtBoundary()) {
    NoteIncomplete(call);
    if (!call.half_closed) return;
  } else {
    call.stall_since_ns = 0;
  }
  if (call.half_closed) TellHalfClose(call);
}

// --- Waiting requests.

// Whether the call's requests must wait for output to be read.  A stream with much output answers
// for that itself and holds nobody else back; all other calls share one budget.
bool Connection::Overloaded(const Call& call) const {
  const size_t queued = call.own_budget ? call.out.bytes() : shared_output_bytes();
  if (queued > limits_.max_output_bytes_per_connection) return true;
  return queued > 0 &&
         stats_.output_bytes.load(std::memory_order_relaxed) > limits_.max_output_bytes;
}

void Connection::Park(Call& call) {
  if (call.parked) return;
  call.parked = true;
  stats_.parked.fetch_add(1, std::memory_order_relaxed);
  parked_.emplace_back(&call);
  NoteIncomplete(call);
}

void Connection::UnparkCalls() {
  const bool shared_has_room = shared_output_bytes() <= limits_.max_output_bytes_per_connection / 2;
  if (parked_.empty() || (!shared_has_room && own_budget_calls_ == 0)) return;
  std::vector<CallRef> left;
  for (CallRef& call : std::exchange(parked_, {})) {
    if (!Unpark(*call.get(), shared_has_room)) left.push_back(std::move(call));
  }
  // Calls that were parked again meanwhile queue up behind those that had no turn.
  for (CallRef& call : parked_) left.push_back(std::move(call));
  parked_ = std::move(left);
}

// False when the call has to stay parked.
bool Connection::Unpark(Call& call, bool shared_has_room) {
  if (call.connection != this) return true;
  const bool has_room = call.own_budget
                            ? call.out.bytes() <= limits_.max_output_bytes_per_connection / 2
                            : shared_has_room;
  if (!has_room || Overloaded(call)) return false;
  call.parked = false;
  if (call.discard || call.ended) return true;
  call.handler != nullptr ? DeliverBacklog(call) : RunUnary(call);
  return true;
}

// --- Memory that requests hold from one read to the next.

void Connection::NoteIncomplete(Call& call) {
  if (call.unstable) return;
  call.unstable = true;
  unstable_.emplace_back(&call);
  loop_->MarkDirty(this);
}

// After each read: what is not finished has to leave the shared read buffer, and is counted.  Also
// before each write: a backlog may have ended in a large message, whose sender waits for credit.
void Connection::StashRequests() {
  for (CallRef& ref : unstable_) {
    Call& call = *ref.get();
    call.unstable = false;
    if (call.connection == nullptr || call.discard || call.ended || call.dispatched) continue;
    if (BetweenMessages(call)) continue;  // A later frame of the same read has finished it.
    if (call.has_request && call.request.data() != call.owned.data()) {
      call.owned.assign(call.request);
      call.request = call.owned;
    }
    if (call.stall_since_ns == 0) {
      call.stall_since_ns = loop_->now_ns();
      call.stall_bytes = 0;
      ScheduleTick(call.stall_since_ns +
                   std::chrono::nanoseconds(limits_.body_stall_timeout).count());
    }
    UpdateGrant(call);
    if (!call.granted && !call.discard) Charge(call, HeldBytes(call));
  }
  unstable_.clear();
}

size_t Connection::HeldBytes(const Call& call) {
  size_t bytes = call.reader.buffered_bytes() + call.owned.size() + call.backlog.size();
  if (call.inflating) bytes += call.inflating->held_bytes();
  return bytes;
}

void Connection::Charge(Call& call, size_t bytes) {
  const size_t others = unfinished_bytes_ - call.charged;
  Discharge(call);
  const uint64_t total = stats_.unfinished_bytes.load(std::memory_order_relaxed);
  // A small request gets in while others fill the server.  What inflates has no window that bounds
  // it.
  constexpr size_t kSmall = 64 << 10;
  const bool alone = others == 0 && (total == 0 || (!call.inflating && bytes <= kSmall));
  if (!alone && (others + bytes > limits_.max_unfinished_bytes_per_connection ||
                 total + bytes > limits_.max_unfinished_bytes)) {
    stats_.message_limit.fetch_add(1, std::memory_order_relaxed);
    call.reader.Clear();
    Free(&call.owned);
    Free(&call.backlog);
    call.inflating.reset();
    return RefuseRequest(call, ResourceExhausted("too many bytes of unfinished requests"));
  }
  call.charged = bytes;
  unfinished_bytes_ += bytes;
  stats_.unfinished_bytes.fetch_add(bytes, std::memory_order_relaxed);
}

void Connection::Discharge(Call& call) {
  if (call.charged == 0) return;
  unfinished_bytes_ -= call.charged;
  stats_.unfinished_bytes.fetch_sub(call.charged, std::memory_order_relaxed);
  call.charged = 0;
}

// Gives back the credit of what was delivered; a granted message gets credit for what it holds too,
// but not for what may wait behind it.
void Connection::ReturnCredit(Call& call) {
  size_t held = call.reader.buffered_bytes() + call.backlog.size();
  if (call.granted) held -= std::min(held, call.grant_bytes);
  if (call.unconsumed <= held) return;
  nghttp2_session_consume_stream(session_, call.stream_id, call.unconsumed - held);
  call.unconsumed = held;
}

void Connection::UpdateGrant(Call& call) {
  if (!call.granted && !call.wants_grant) {
    // nghttp2 renews credit when half of the window is used: up to there a message needs no help.
    if (call.reader.message_bytes() + MessageReader::kPrefixBytes <
        limits_.stream_window_bytes / 2) {
      return;
    }
    if (!TryGrant(call)) {
      call.wants_grant = true;
      grant_queue_.Push(CallRef(&call));
    }
  }
  if (call.granted && CountGranted(call)) ReturnCredit(call);
}

// Among all connections only what has come counts: by their claims alone, a few calls of five bytes
// each could take the room of everybody.
bool Connection::CountGranted(Call& call) {
  const size_t held = HeldBytes(call);
  if (held <= call.grant_counted) return true;
  const size_t more = held - call.grant_counted;
  const uint64_t others =
      server_->granted_bytes.fetch_add(more, std::memory_order_relaxed) - call.grant_counted;
  call.grant_counted = held;
  if (others == 0 || others + held <= limits_.max_unfinished_bytes) return true;
  stats_.message_limit.fetch_add(1, std::memory_order_relaxed);
  ReleaseGrant(call);
  call.reader.Clear();
  Free(&call.backlog);
  RefuseRequest(call, ResourceExhausted("too many bytes of unfinished requests"));
  return false;
}

bool Connection::TryGrant(Call& call) {
  const size_t bytes = call.reader.message_bytes();
  if (granted_bytes_ > 0 && granted_bytes_ + bytes > limits_.max_unfinished_bytes_per_connection) {
    return false;
  }
  call.granted = true;
  call.grant_bytes = bytes;
  granted_bytes_ += bytes;
  Discharge(call);
  return true;
}

void Connection::ReleaseGrant(Call& call) {
  call.wants_grant = false;
  if (!call.granted) return;
  call.granted = false;
  granted_bytes_ -= call.grant_bytes;
  server_->granted_bytes.fetch_sub(std::exchange(call.grant_counted, 0), std::memory_order_relaxed);
  if (over()) return;
  while (!grant_queue_.empty()) {
    CallRef next = grant_queue_.front();
    bool waiting = next->connection == this && next->wants_grant;
    if (waiting && !TryGrant(*next.get())) break;
    grant_queue_.Pop();
    if (!waiting) continue;
    next->wants_grant = false;
    if (!CountGranted(*next.get())) continue;
    ReturnCredit(*next.get());
    loop_->MarkDirty(this);
  }
}

}  // namespace tikv::rpc
