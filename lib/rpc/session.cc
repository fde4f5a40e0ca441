#include "lib/rpc/session.h"

#include "lib/base/check.h"
#include "lib/base/status.h"
#include "lib/rpc/connection.h"
#include "lib/rpc/header_field.h"
#include "lib/rpc/server_state.h"
#include "lib/rpc/wire.h"

namespace tikv::rpc {
namespace {

// A header list this many times over the limit ends the connection, not only the call.
constexpr size_t kHopelessHeaders = 4;
constexpr int64_t kShortCallNs = 2'000'000'000;  // See max_short_streams.

Call* FindCall(nghttp2_session* session, int32_t stream_id) {
  return static_cast<Call*>(nghttp2_session_get_stream_user_data(session, stream_id));
}

}  // namespace

struct SessionCallbacks {
  static Session& Self(void* user_data) { return *static_cast<Session*>(user_data); }

  static int BeginFrame(nghttp2_session*, const nghttp2_frame_hd* header, void* user_data) {
    return Self(user_data).OnBeginFrame(*header);
  }
  static int BeginHeaders(nghttp2_session*, const nghttp2_frame* frame, void* user_data) {
    if (frame->hd.type == NGHTTP2_HEADERS && frame->headers.cat == NGHTTP2_HCAT_REQUEST) {
      Self(user_data).OnBeginHeaders(frame->hd.stream_id);
    }
    return 0;
  }
  static int Header(nghttp2_session* session, const nghttp2_frame* frame, const uint8_t* name,
                    size_t name_size, const uint8_t* value, size_t value_size, uint8_t,
                    void* user_data) {
    Call* call = FindCall(session, frame->hd.stream_id);
    if (call == nullptr) return 0;
    return Self(user_data).OnHeader(*call, View(name, name_size), View(value, value_size));
  }
  static int FrameReceived(nghttp2_session*, const nghttp2_frame* frame, void* user_data) {
    return Self(user_data).OnFrame(*frame);
  }
  static int InvalidFrame(nghttp2_session*, const nghttp2_frame* frame, int error,
                          void* user_data) {
    Session& self = Self(user_data);
    if (error == NGHTTP2_ERR_REFUSED_STREAM) {  // One more than the client may open.
      self.closed_streams_.OnOpened(frame->hd.stream_id);
      self.closed_streams_.OnClosed(frame->hd.stream_id, /*by_peer=*/false);
      return 0;
    }
    self.stats_.protocol_errors.fetch_add(1, std::memory_order_relaxed);
    return 0;
  }
  static int DataChunk(nghttp2_session* session, uint8_t, int32_t stream_id, const uint8_t* data,
                       size_t size, void* user_data) {
    Session& self = Self(user_data);
    // The connection's window is no brake (one paused stream would stop all); streams' windows and
    // the quotas are.
    nghttp2_session_consume_connection(session, size);
    Call* call = FindCall(session, stream_id);
    if (call == nullptr) {
      nghttp2_session_consume_stream(session, stream_id, size);
    } else {
      if (!call->rules.OnBody(size)) self.OnMalformed(*call);
      self.requests_.OnData(*call, View(data, size));
    }
    return 0;
  }
  static int StreamClosed(nghttp2_session* session, int32_t stream_id, uint32_t, void* user_data) {
    Call* call = FindCall(session, stream_id);
    if (call != nullptr) Self(user_data).OnStreamClosed(*call);
    return 0;
  }
  static int FrameSent(nghttp2_session*, const nghttp2_frame* frame, void* user_data) {
    Self(user_data).OnFrameSent(*frame);
    return 0;
  }
  static int SendData(nghttp2_session*, nghttp2_frame*, const uint8_t* frame_header, size_t size,
                      nghttp2_data_source* source, void* user_data) {
    return Self(user_data).responses_.SendData(*static_cast<Call*>(source->ptr), frame_header,
                                               size);
  }

  static const nghttp2_session_callbacks* Table() {
    static const nghttp2_session_callbacks* table = [] {
      nghttp2_session_callbacks* t = nullptr;
      nghttp2_session_callbacks_new(&t);
      nghttp2_session_callbacks_set_on_begin_frame_callback(t, BeginFrame);
      nghttp2_session_callbacks_set_on_begin_headers_callback(t, BeginHeaders);
      nghttp2_session_callbacks_set_on_header_callback(t, Header);
      nghttp2_session_callbacks_set_on_frame_recv_callback(t, FrameReceived);
      nghttp2_session_callbacks_set_on_invalid_frame_recv_callback(t, InvalidFrame);
      nghttp2_session_callbacks_set_on_data_chunk_recv_callback(t, DataChunk);
      nghttp2_session_callbacks_set_on_stream_close_callback(t, StreamClosed);
      nghttp2_session_callbacks_set_on_frame_send_callback(t, FrameSent);
      nghttp2_session_callbacks_set_send_data_callback(t, SendData);
      return t;
    }();
    return table;
  }
};

Session::Session(std::shared_ptr<ServerState> server, Connection& connection, Timeouts& timeouts,
                 std::shared_ptr<Caller> caller, bool suspect)
    : server_(std::move(server)),
      limits_(server_->options.limits),
      stats_(server_->stats),
      connection_(connection),
      loop_(connection.loop()),
      timeouts_(timeouts),
      caller_(std::move(caller)),
      stream_limit_(std::min(limits_.max_short_streams, limits_.max_concurrent_streams)),
      flood_guard_(limits_, suspect, loop_.now_ns()),
      responses_(*server_, connection, timeouts, *caller_),
      requests_(*server_, connection, responses_) {}

Session::~Session() { CHECK(session_ == nullptr && calls_ == nullptr); }

bool Session::Open(std::string_view preface) {
  nghttp2_option* option = nullptr;
  if (nghttp2_option_new(&option) != 0) return false;
  nghttp2_option_set_no_auto_window_update(option, 1);
  nghttp2_option_set_no_closed_streams(option, 1);
  nghttp2_option_set_no_http_messaging(option, 1);  // RequestRules does it.
  // Our own bucket counts them.
  nghttp2_option_set_stream_reset_rate_limit(option, uint64_t{1} << 60, 0);
  nghttp2_option_set_max_continuations(option, limits_.max_continuation_frames + 1);
  int result = nghttp2_session_server_new2(&session_, SessionCallbacks::Table(), this, option);
  nghttp2_option_del(option);
  if (result != 0) return false;
  requests_.Attach(session_);
  responses_.Attach(session_);
  const nghttp2_settings_entry settings[] = {
      {NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, stream_limit_},
      {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, limits_.stream_window_bytes},
      {NGHTTP2_SETTINGS_MAX_HEADER_LIST_SIZE, static_cast<uint32_t>(limits_.max_header_list_bytes)},
  };
  nghttp2_submit_settings(session_, NGHTTP2_FLAG_NONE, settings, std::size(settings));
  nghttp2_session_set_local_window_size(session_, NGHTTP2_FLAG_NONE, 0,
                                        static_cast<int32_t>(limits_.connection_window_bytes));
  Feed(preface);
  return true;
}

void Session::End() {
  ended_ = true;
  requests_.Clear();
  while (calls_ != nullptr) OnStreamClosed(*calls_);
  responses_.NotifyDrained();  // Only releases them, now that they are closed.
  nghttp2_session_del(std::exchange(session_, nullptr));
}

bool Session::Feed(std::string_view bytes) {
  ssize_t n = nghttp2_session_mem_recv(session_, reinterpret_cast<const uint8_t*>(bytes.data()),
                                       bytes.size());
  if (n == NGHTTP2_ERR_FLOODED) {
    // Answers to its control frames pile up because it does not read.
    TerminateFlood(stats_.control_flood);
  } else if (n < 0) {
    Terminate(NGHTTP2_PROTOCOL_ERROR, stats_.protocol_errors);
  }
  return !terminating_;
}

// nghttp2 passes over DATA on closed streams without telling us, so input
// is cut after the headers of such frames: with everything before them applied, their stream's fate
// is known.
bool Session::Receive(std::string_view bytes, size_t* frames) {
  bool had_reset = false;
  while (!bytes.empty()) {
    int32_t suspect = 0;
    size_t n = frames_.Advance(bytes, [&](const FrameTracker::Header& header) {
      ++*frames;
      had_reset = had_reset || header.type == NGHTTP2_RST_STREAM;
      if (header.type != NGHTTP2_DATA) return false;
      const bool fine = header.stream_id > closed_streams_.last_opened() ||
                        FindCall(session_, header.stream_id) != nullptr;
      if (fine && !had_reset) return false;
      suspect = header.stream_id;
      return true;
    });
    if (!Feed(bytes.substr(0, n))) return false;
    bytes.remove_prefix(n);
    if (suspect != 0 && FindCall(session_, suspect) == nullptr && CheckClosedStream(suspect) != 0)
      return false;
  }
  return true;
}

bool Session::GatherOutput(size_t enough) {
  std::string& buffer = loop_.write_buffer();
  buffer.clear();
  while (buffer.size() < enough) {
    const uint8_t* bytes = nullptr;
    ssize_t n = nghttp2_session_mem_send(session_, &bytes);
    if (n < 0) return false;
    if (n == 0) break;
    buffer.append(reinterpret_cast<const char*>(bytes), static_cast<size_t>(n));
  }
  return true;
}

void Session::Apply(Completion completion) {
  Call& call = *completion.call.get();
  Session* self = call.session;
  if (self == nullptr || self->ended_) return;
  self->HandleCompletion(call, std::move(completion));
  self->connection_.RequestFlush();
}

void Session::HandleCompletion(Call& call, Completion completion) {
  using Kind = Completion::Kind;
  switch (completion.kind) {
    case Kind::kReply:
      call.pending.fetch_add(
          completion.bytes.size() + (completion.framed ? 0 : MessageReader::kPrefixBytes),
          std::memory_order_relaxed);
      responses_.AddMessage(call, std::move(completion.bytes), completion.framed,
                            completion.compressed);
      return responses_.EndCall(call, std::move(completion.end));
    case Kind::kSend:
      return responses_.AddMessage(call, std::move(completion.bytes), completion.framed,
                                   completion.compressed);
    case Kind::kEnd:
      return responses_.EndCall(call, std::move(completion.end));
    case Kind::kInitialMetadata:
      if (call.headers_sent || call.ended) return;
      if (completion.end != nullptr) {
        call.initial_metadata = std::make_unique<Metadata>(std::move(completion.end->trailers));
      }
      return responses_.SubmitHeaders(call);
    case Kind::kPause:
      call.paused = true;
      return;
    case Kind::kResume:
      return requests_.Resume(call);
    case Kind::kOverflow:
      stats_.output_limit.fetch_add(1, std::memory_order_relaxed);
      call.close_reason = ResourceExhausted("the client does not read its stream");
      call.discard = true;
      return responses_.ResetStream(call, NGHTTP2_ENHANCE_YOUR_CALM);
  }
}

void Session::OnTick(Tick& tick) {
  for (Call* call = calls_; call != nullptr; call = call->next) requests_.CheckStall(*call, tick);
  if (limits_.max_short_streams < limits_.max_concurrent_streams) UpdateStreamLimit(tick);
}

// Each call that lasts, such as a watch, makes room for one more.
void Session::UpdateStreamLimit(Tick& tick) {
  uint32_t limit = limits_.max_short_streams;
  for (const Call* call = calls_; call != nullptr; call = call->next) {
    if (call->begun_ns < tick.now_ns - kShortCallNs) ++limit;
  }
  limit = std::min(limit, limits_.max_concurrent_streams);
  const bool many = call_count_ >= limits_.max_short_streams / 2;
  // Less only when there are few, so that none is refused for it.
  if (many ? limit > stream_limit_ : limit != stream_limit_) {
    const nghttp2_settings_entry setting{NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, limit};
    nghttp2_submit_settings(session_, NGHTTP2_FLAG_NONE, &setting, 1);
    connection_.RequestFlush();
    stream_limit_ = limit;
  }
  if (many) tick.RepeatBy(tick.now_ns + kShortCallNs / 4);
}

// Says GOAWAY and has the connection closed once the current input is dealt with.
int Session::Terminate(uint32_t error_code, ServerStats::Counter& counter) {
  if (!terminating_) {
    terminating_ = true;
    counter.fetch_add(1, std::memory_order_relaxed);
    nghttp2_session_terminate_session(session_, error_code);
  }
  return NGHTTP2_ERR_CALLBACK_FAILURE;
}

int Session::TerminateFlood(ServerStats::Counter& counter) {
  server_->flooders.Add(connection_.peer_ip(), loop_.now_ns());
  return Terminate(NGHTTP2_ENHANCE_YOUR_CALM, counter);
}

int Session::ChargeControl() {
  return flood_guard_.AllowControl(loop_.now_ns()) ? 0 : TerminateFlood(stats_.control_flood);
}

int Session::ChargeReset(bool cancelled_by_client) {
  if (cancelled_by_client) flood_guard_.OnCancel(loop_.now_ns());
  return flood_guard_.AllowReset(loop_.now_ns()) ? 0 : TerminateFlood(stats_.reset_flood);
}

int Session::OnBeginFrame(const nghttp2_frame_hd& header) {
  if (header.type == NGHTTP2_CONTINUATION) {
    if (++continuations_ <= limits_.max_continuation_frames) return 0;
    return Terminate(NGHTTP2_ENHANCE_YOUR_CALM, stats_.continuation_limit);
  }
  continuations_ = 0;
  if (header.type != NGHTTP2_HEADERS || FindCall(session_, header.stream_id) != nullptr) return 0;
  return CheckClosedStream(header.stream_id);
}

// What a frame of work on a stream that is not open means.
int Session::CheckClosedStream(int32_t stream_id) {
  switch (closed_streams_.Find(stream_id)) {
    case ClosedStreams::Fate::kClosedByPeer:
      return Terminate(NGHTTP2_STREAM_CLOSED, stats_.protocol_errors);
    case ClosedStreams::Fate::kNeverOpened:
      return Terminate(NGHTTP2_PROTOCOL_ERROR, stats_.protocol_errors);
    case ClosedStreams::Fate::kClosedByUs:
    case ClosedStreams::Fate::kOpenOrForgotten:
      return 0;
  }
  return 0;
}

void Session::OnBeginHeaders(int32_t stream_id) {
  auto* call = new Call(server_, loop_.mailbox(), &loop_, this, stream_id);
  call->caller = caller_;
  call->begun_ns = Loop::SteadyNanos();  // The loop may have woken up long ago.
  Link(call);
  closed_streams_.OnOpened(stream_id);
  nghttp2_session_set_stream_user_data(session_, stream_id, call);
}

int Session::OnHeader(Call& call, std::string_view name, std::string_view value) {
  if (call.headers_done) {
    if (!RequestRules::OnTrailer(name, value)) OnMalformed(call);
    return 0;  // Trailers of the request say nothing to us.
  }
  if (!call.rules.OnHeader(name, value)) call.malformed = true;
  call.header_bytes += name.size() + value.size() + kHeaderOverhead;
  ++call.header_count;
  if (call.header_bytes > limits_.max_header_list_bytes ||
      call.header_count > limits_.max_header_count) {
    if (call.header_bytes > kHopelessHeaders * limits_.max_header_list_bytes) {
      return Terminate(NGHTTP2_ENHANCE_YOUR_CALM, stats_.header_limit);
    }
    return 0;  // Still decoded, for HPACK's sake, but not kept.
  }
  if (name == ":method") {
    call.is_post = value == "POST";
  } else if (name == ":path") {
    call.path = value;
  } else if (name == "content-type") {
    constexpr std::string_view kGrpc = "application/grpc";
    call.is_grpc =
        value.starts_with(kGrpc) &&
        (value.size() == kGrpc.size() || value[kGrpc.size()] == '+' || value[kGrpc.size()] == ';');
  } else if (name == "grpc-timeout") {
    std::optional<int64_t> timeout = ParseTimeout(value);
    if (timeout) {
      call.deadline_ns = call.begun_ns + *timeout;
    } else {
      call.refused = Internal("malformed grpc-timeout");
    }
  } else if (name == "grpc-encoding") {
    call.gzip = value == "gzip";
    if (value != "gzip" && value != "identity") {
      stats_.unknown_encoding.fetch_add(1, std::memory_order_relaxed);
      call.refused = Unimplemented("grpc-encoding {} is not supported", value);
    }
  } else if (name == "grpc-accept-encoding") {
    call.accepts_gzip = value.find("gzip") != std::string_view::npos;
  } else if (!name.starts_with(':') && name != "te") {
    call.metadata.Add(name, value);
  }
  return 0;
}

int Session::OnFrame(const nghttp2_frame& frame) {
  const bool end_stream = (frame.hd.flags & NGHTTP2_FLAG_END_STREAM) != 0;
  Call* call = FindCall(session_, frame.hd.stream_id);
  switch (frame.hd.type) {
    case NGHTTP2_HEADERS:
      flood_guard_.OnPayloadFrame();
      if (call == nullptr) return 0;
      if (frame.headers.cat == NGHTTP2_HCAT_REQUEST) {
        OnHeadersDone(*call, end_stream);
      } else if (end_stream) {
        OnEndStream(*call);
      } else {
        OnMalformed(*call);  // Only trailers may follow, and they end the request.
      }
      return 0;
    case NGHTTP2_DATA:
      if (call != nullptr && end_stream) {
        OnEndStream(*call);
      } else if (frame.hd.length == 0) {
        return ChargeControl();
      } else {
        flood_guard_.OnPayloadFrame();
      }
      return 0;
    case NGHTTP2_RST_STREAM:
      if (call == nullptr) {
        closed_streams_.OnPeerReset(frame.hd.stream_id);
      } else {
        call->peer_reset = true;
        if (call->headers_gone) return 0;  // Who wants no more of an answer is no flooder.
      }
      // gRPC in Go also resets, with NO_ERROR, every stream that the server has ended first.
      return ChargeReset(frame.rst_stream.error_code == NGHTTP2_CANCEL);
    case NGHTTP2_PING:
    case NGHTTP2_SETTINGS:
      return (frame.hd.flags & NGHTTP2_FLAG_ACK) != 0 ? 0 : ChargeControl();
    case NGHTTP2_PRIORITY:
    case NGHTTP2_WINDOW_UPDATE:
      return ChargeControl();
    default:
      return 0;
  }
}

void Session::OnFrameSent(const nghttp2_frame& frame) {
  if (frame.hd.type == NGHTTP2_RST_STREAM) {
    // A peer can have us reset streams by breaking rules on them: the same flood, the other way.
    if (frame.rst_stream.error_code != NGHTTP2_NO_ERROR) ChargeReset(/*cancelled_by_client=*/false);
    return;
  }
  if (frame.hd.type != NGHTTP2_HEADERS && frame.hd.type != NGHTTP2_DATA) return;
  flood_guard_.OnPayloadFrame();
  const bool ends = (frame.hd.flags & NGHTTP2_FLAG_END_STREAM) != 0;
  if (!ends && frame.hd.type == NGHTTP2_DATA) return;
  Call* call = FindCall(session_, frame.hd.stream_id);
  if (call == nullptr) return;
  call->headers_gone = true;
  if (!ends) return;
  call->end_stream_sent = true;
  // Answered before the request was complete: tell the client not to send the rest.  Only now,
  // because a reset would have overtaken the answer.
  if (!call->half_closed) responses_.ResetStream(*call, NGHTTP2_NO_ERROR);
}

void Session::OnEndStream(Call& call) {
  call.half_closed = true;
  if (!call.rules.OnBodyEnd()) OnMalformed(call);
  if (call.malformed) return;
  if (call.http_error != 0 && !call.ended) return responses_.AnswerHttp(call);
  requests_.OnEndStream(call);
}

// Resets the stream, once.
void Session::OnMalformed(Call& call) {
  if (call.malformed && call.discard) return;
  call.malformed = true;
  call.discard = true;
  call.has_request = false;
  stats_.protocol_errors.fetch_add(1, std::memory_order_relaxed);
  responses_.ResetStream(call, NGHTTP2_PROTOCOL_ERROR);
}

void Session::OnHeadersDone(Call& call, bool end_stream) {
  call.headers_done = true;
  call.half_closed = end_stream;
  stats_.requests.fetch_add(1, std::memory_order_relaxed);
  if (call.malformed || !call.rules.OnHeadersEnd() || (end_stream && !call.rules.OnBodyEnd())) {
    return OnMalformed(call);
  }
  if (call.header_bytes > limits_.max_header_list_bytes ||
      call.header_count > limits_.max_header_count) {
    stats_.header_limit.fetch_add(1, std::memory_order_relaxed);
    return requests_.Refuse(call, ResourceExhausted("request headers are larger than {} bytes",
                                                    limits_.max_header_list_bytes));
  }
  if (!call.is_post || !call.is_grpc) {
    // Not for us.  Answered when the request is complete, as its client expects.
    call.http_error = call.is_post ? 415 : 405;
    call.discard = true;
    call.stall_since_ns = loop_.now_ns();
    if (end_stream) responses_.AnswerHttp(call);
    return;
  }
  if (!call.refused.ok()) return requests_.Refuse(call, std::move(call.refused));
  requests_.StartCall(call);
}

void Session::OnStreamClosed(Call& call) {
  nghttp2_session_set_stream_user_data(session_, call.stream_id, nullptr);
  closed_streams_.OnClosed(call.stream_id, call.half_closed || call.peer_reset);
  loop_.timers().Cancel(&call);
  requests_.OnStreamClosed(call);
  responses_.OnStreamClosed(call);
  Unlink(&call);
  call.session = nullptr;
  const bool complete = call.end_stream_sent && call.close_reason.ok();
  if (!call.ended) {
    ObserveEnd(call,
               call.close_reason.ok() ? absl::StatusCode::kCancelled : call.close_reason.code());
  }
  if (!complete) {
    call.ClaimAnswer();
    if (call.dispatched || call.handler != nullptr) {
      if (call.close_reason.ok()) stats_.cancelled.fetch_add(1, std::memory_order_relaxed);
      call.MarkCancelled();
    }
  }
  call.DropCancelTask();
  if (std::unique_ptr<StreamHandler> handler = std::move(call.handler)) {
    if (!complete && call.close_reason.ok()) {
      call.close_reason = ended_ ? Cancelled("the connection was closed")
                                 : Cancelled("the client cancelled the call");
    }
    handler->OnClosed(call.close_reason);
  }
  if (call.cancelled && call.refs() > 1) {
    call.abandoned = true;
    server_->abandoned.fetch_add(1, std::memory_order_relaxed);
  }
  call.Release();
}

void Session::Link(Call* call) {
  call->AddRef();
  call->next = calls_;
  if (calls_ != nullptr) calls_->previous = call;
  calls_ = call;
  if (++call_count_ == limits_.max_short_streams / 2) connection_.ScheduleTick(kShortCallNs);
  // The first call of an idle connection brings back the short keepalive interval.
  const int64_t keepalive_ns = Nanos(server_->options.keepalive_interval);
  if (call->next == nullptr && keepalive_ns > 0) connection_.ScheduleTick(keepalive_ns);
  stats_.streams.fetch_add(1, std::memory_order_relaxed);
}

void Session::Unlink(Call* call) {
  (call->previous != nullptr ? call->previous->next : calls_) = call->next;
  if (call->next != nullptr) call->next->previous = call->previous;
  call->previous = call->next = nullptr;
  --call_count_;
  if (calls_ == nullptr) timeouts_.OnLastStreamClosed(loop_.now_ns());
  stats_.streams.fetch_sub(1, std::memory_order_relaxed);
}

}  // namespace tikv::rpc
