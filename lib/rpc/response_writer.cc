#include "lib/rpc/response_writer.h"

#include <deque>

#include "lib/base/status.h"
#include "lib/rpc/connection.h"
#include "lib/rpc/header_field.h"
#include "lib/rpc/server_state.h"
#include "lib/rpc/wire.h"

namespace tikv::rpc {
namespace {

constexpr std::string_view kCodes[] = {"0", "1",  "2",  "3",  "4",  "5",  "6",  "7", "8",
                                       "9", "10", "11", "12", "13", "14", "15", "16"};

nghttp2_nv ConstantField(std::string_view name, std::string_view value) {
  return HeaderField(name, value, NGHTTP2_NV_FLAG_NO_COPY_NAME | NGHTTP2_NV_FLAG_NO_COPY_VALUE);
}

// Header fields of one submission, with the texts that they point to.
class Fields {
 public:
  void Constant(std::string_view name, std::string_view value) {
    fields_.push_back(ConstantField(name, value));
  }
  void Owned(std::string_view name, std::string value) {
    texts_.push_back(std::move(value));
    fields_.push_back(HeaderField(name, texts_.back()));
  }
  void Add(const Metadata& metadata) {
    for (const auto& [key, value] : metadata) {
      if (key.ends_with("-bin")) {
        Owned(key, Base64Encode(value));
      } else {
        fields_.push_back(HeaderField(key, value));
      }
    }
  }
  void Status(const absl::Status& status) {
    auto code = static_cast<size_t>(status.code());
    Constant("grpc-status", code < std::size(kCodes) ? kCodes[code] : kCodes[2]);
    if (!status.message().empty()) Owned("grpc-message", EncodeMessage(Message(status)));
    if (absl::IsUnimplemented(status)) Constant("grpc-accept-encoding", "identity,gzip");
  }
  const nghttp2_nv* data() const { return fields_.data(); }
  size_t size() const { return fields_.size(); }

 private:
  std::vector<nghttp2_nv> fields_;
  std::deque<std::string> texts_;
};

}  // namespace

ResponseWriter::ResponseWriter(ServerState& server, Connection& connection, Timeouts& timeouts,
                               Caller& caller)
    : limits_(server.options.limits),
      stats_(server.stats),
      connection_(connection),
      timeouts_(timeouts),
      caller_(caller),
      budget_(limits_, stats_) {}

void ResponseWriter::AddMessage(Call& call, std::string bytes, bool framed, bool compressed) {
  OutMessage message{.bytes = std::move(bytes), .raw = framed || call.raw_body};
  call.announce_gzip = call.announce_gzip || compressed;
  if (framed) {
    FillPrefix(message.bytes.size() - MessageReader::kPrefixBytes, message.bytes.data());
  } else if (!call.raw_body) {
    FillPrefix(message.bytes.size(), message.prefix, compressed);
  }
  const size_t size = message.size();
  if (call.ended) {
    call.pending.fetch_sub(size, std::memory_order_relaxed);
    return;
  }
  if (call.method != nullptr && call.method->observer != nullptr) call.method->observer->OnSent();
  call.out.Push(std::move(message));
  if (budget_.bytes() == 0) {
    timeouts_.OnFirstOutput(connection_.loop().now_ns());
    connection_.ScheduleTick(Nanos(limits_.output_stall_timeout));
  }
  budget_.Add(call, size);
  caller_.unread.store(budget_.shared_bytes(), std::memory_order_relaxed);
  call.headers_sent ? Resume(call) : SubmitHeaders(call);
}

void ResponseWriter::EndCall(Call& call, std::unique_ptr<CallEnd> end) {
  if (call.ended) return;
  call.ended = true;
  call.end = std::move(end);
  ObserveEnd(call, call.end == nullptr ? absl::StatusCode::kOk : call.end->status.code());
  call.headers_sent ? Resume(call) : SubmitTrailersOnly(call);
}

void ObserveEnd(const Call& call, absl::StatusCode code) {
  if (call.method == nullptr || call.method->observer == nullptr) return;
  call.method->observer->OnEnd(code, std::chrono::nanoseconds(Loop::SteadyNanos() - call.begun_ns));
}

void ResponseWriter::Abort(Call& call, absl::Status status) {
  if (!call.ClaimAnswer()) return;
  call.discard = true;
  if (call.handler != nullptr) {
    call.close_reason = status;
    call.MarkCancelled();
  }
  EndCall(call, std::make_unique<CallEnd>(CallEnd{std::move(status), {}}));
  connection_.RequestFlush();
}

void ResponseWriter::OnDeadline(Call& call) {
  stats_.deadline_exceeded.fetch_add(1, std::memory_order_relaxed);
  connection_.RequestFlush();
  call.discard = true;
  call.close_reason = DeadlineExceeded("deadline exceeded");
  const bool unanswered = call.ClaimAnswer();
  if (unanswered) call.MarkCancelled();
  if (unanswered && call.out.empty()) {
    EndCall(call, std::make_unique<CallEnd>(CallEnd{call.close_reason, {}}));
  } else {
    ResetStream(call, NGHTTP2_CANCEL);
  }
}

void ResponseWriter::AnswerHttp(Call& call) {
  stats_.bad_request.fetch_add(1, std::memory_order_relaxed);
  const std::string_view text = call.http_error == 405
                                    ? "method not allowed: gRPC uses POST\n"
                                    : "unsupported media type: this port speaks gRPC\n";
  call.raw_body = true;
  call.answered = true;
  call.pending.fetch_add(text.size(), std::memory_order_relaxed);
  AddMessage(call, std::string(text), false, false);
  EndCall(call, nullptr);
  connection_.RequestFlush();
}

void ResponseWriter::SubmitHeaders(Call& call) {
  call.headers_sent = true;
  const auto read = [](nghttp2_session*, int32_t, uint8_t*, size_t size, uint32_t* flags,
                       nghttp2_data_source* source, void* user_data) {
    ResponseWriter& self = static_cast<Session*>(user_data)->responses();
    return self.ProvideData(*static_cast<Call*>(source->ptr), size, flags);
  };
  const nghttp2_data_provider provider{.source = {.ptr = &call}, .read_callback = read};
  const bool gzip = call.announce_gzip || call.compress_from != SIZE_MAX;
  if (!call.raw_body && call.initial_metadata == nullptr && !gzip) {
    const nghttp2_nv plain[] = {ConstantField(":status", "200"),
                                ConstantField("content-type", "application/grpc")};
    nghttp2_submit_response(session_, call.stream_id, plain, std::size(plain), &provider);
    return;
  }
  Fields fields;
  if (call.raw_body) {
    fields.Owned(":status", fmt::format("{}", call.http_error));
    fields.Constant("content-type", "text/plain");
    if (call.http_error == 405) fields.Constant("allow", "POST");
  } else {
    fields.Constant(":status", "200");
    fields.Constant("content-type", "application/grpc");
    if (gzip) fields.Constant("grpc-encoding", "gzip");
    if (call.initial_metadata != nullptr) fields.Add(*call.initial_metadata);
  }
  nghttp2_submit_response(session_, call.stream_id, fields.data(), fields.size(), &provider);
}

void ResponseWriter::SubmitTrailersOnly(Call& call) {
  call.headers_sent = true;
  Fields fields;
  fields.Constant(":status", "200");
  fields.Constant("content-type", "application/grpc");
  fields.Status(call.end == nullptr ? absl::OkStatus() : call.end->status);
  if (call.end != nullptr) fields.Add(call.end->trailers);
  nghttp2_submit_response(session_, call.stream_id, fields.data(), fields.size(), nullptr);
}

void ResponseWriter::SubmitTrailers(Call& call) {
  if (call.end == nullptr) {
    const nghttp2_nv ok = ConstantField("grpc-status", "0");
    nghttp2_submit_trailer(session_, call.stream_id, &ok, 1);
    return;
  }
  Fields fields;
  fields.Status(call.end->status);
  fields.Add(call.end->trailers);
  nghttp2_submit_trailer(session_, call.stream_id, fields.data(), fields.size());
}

void ResponseWriter::Resume(Call& call) {
  if (std::exchange(call.deferred, false)) nghttp2_session_resume_data(session_, call.stream_id);
}

void ResponseWriter::ResetStream(Call& call, uint32_t error_code) {
  nghttp2_submit_rst_stream(session_, NGHTTP2_FLAG_NONE, call.stream_id, error_code);
  connection_.RequestFlush();
}

// nghttp2 asks how much of this stream goes into the next DATA frame.
ssize_t ResponseWriter::ProvideData(Call& call, size_t max_bytes, uint32_t* flags) {
  const size_t n = std::min(max_bytes, call.out.bytes());
  if (n == 0 && !call.ended) {
    call.deferred = true;
    return NGHTTP2_ERR_DEFERRED;
  }
  *flags |= NGHTTP2_DATA_FLAG_NO_COPY;
  if (call.ended && n == call.out.bytes()) {
    *flags |= NGHTTP2_DATA_FLAG_EOF;
    if (!call.raw_body) {
      *flags |= NGHTTP2_DATA_FLAG_NO_END_STREAM;
      SubmitTrailers(call);
    }
  }
  return static_cast<ssize_t>(n);
}

int ResponseWriter::SendData(Call& call, const uint8_t* frame_header, size_t bytes) {
  constexpr size_t kFrameHeaderBytes = 9;
  std::string& buffer = connection_.loop().write_buffer();
  if (buffer.size() >= kTurnBytes) return NGHTTP2_ERR_WOULDBLOCK;
  buffer.append(reinterpret_cast<const char*>(frame_header), kFrameHeaderBytes);
  call.out.Take(bytes, &buffer);
  budget_.Remove(call, bytes);
  caller_.unread.store(budget_.shared_bytes(), std::memory_order_relaxed);
  timeouts_.OnOutputFramed(bytes, connection_.loop().now_ns());
  const bool empty = call.pending.fetch_sub(bytes, std::memory_order_relaxed) == bytes;
  if (empty && call.handler != nullptr && !call.ended && !call.drained) {
    call.drained = true;
    drained_.emplace_back(&call);
  }
  return 0;
}

void ResponseWriter::OnStreamClosed(Call& call) {
  const size_t bytes = call.out.bytes();
  call.out.Clear();
  budget_.Remove(call, bytes);
  caller_.unread.store(budget_.shared_bytes(), std::memory_order_relaxed);
  call.pending.store(0, std::memory_order_relaxed);
}

void ResponseWriter::NotifyDrained() {
  std::vector<CallRef> drained;
  drained.swap(drained_);
  for (CallRef& call : drained) {
    call->drained = false;
    if (call->session != nullptr && call->handler != nullptr && !call->ended) {
      call->handler->OnDrained();
    }
  }
}

}  // namespace tikv::rpc
