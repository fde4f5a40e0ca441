#include "lib/rpc/client/connection.h"

#include <sys/epoll.h>

#include "lib/base/check.h"
#include "lib/base/cluster_format.h"
#include "lib/base/status.h"
#include "lib/rpc/client/shared_tls.h"
#include "lib/rpc/header_field.h"

namespace tikv::rpc {
namespace {

// For every call that may enter OpenSSL.
auto WithoutFork(const Http2Connection::Host& host, auto call) {
  const ForkBarrier barrier(host.tls != nullptr);
  return call();
}

}  // namespace

// nghttp2's callbacks.  A call that has ended is gone from `calls_`, and its frames are ignored.
struct Http2Callbacks {
  static Http2Connection& Of(void* user_data) { return *static_cast<Http2Connection*>(user_data); }

  static int OnHeader(nghttp2_session*, const nghttp2_frame* frame, const uint8_t* name,
                      size_t name_size, const uint8_t* value, size_t value_size, uint8_t,
                      void* self) {
    Http2Call* call = Of(self).Find(frame->hd.stream_id);
    const bool fits =
        call == nullptr || call->response().Add(View(name, name_size), View(value, value_size));
    return fits ? 0 : NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
  }
  static int OnFrame(nghttp2_session*, const nghttp2_frame* frame, void* self) {
    Of(self).OnFrame(*frame);
    return 0;
  }
  static int OnData(nghttp2_session*, uint8_t, int32_t id, const uint8_t* data, size_t size,
                    void* self) {
    Of(self).OnData(id, View(data, size));
    return 0;
  }
  static int OnClosed(nghttp2_session*, int32_t id, uint32_t error_code, void* self) {
    if (const Http2Call* call = Of(self).Find(id)) Of(self).EndCall(id, call->Outcome(error_code));
    return 0;
  }
  static int OnNotSent(nghttp2_session* session, const nghttp2_frame* frame, int, void* self) {
    if (frame->hd.type != NGHTTP2_HEADERS) return 0;
    return OnClosed(session, frame->hd.stream_id, NGHTTP2_REFUSED_STREAM, self);
  }
  static ssize_t ReadBody(nghttp2_session*, int32_t id, uint8_t* buffer, size_t size,
                          uint32_t* flags, nghttp2_data_source*, void* self) {
    Http2Call* call = Of(self).Find(id);
    if (call == nullptr) return NGHTTP2_ERR_DEFERRED;  // Its reset is queued.
    return call->ReadBody(buffer, size, flags);
  }

  static nghttp2_session* NewSession(Http2Connection* self) {
    nghttp2_session_callbacks* table = nullptr;
    CHECK_EQ(nghttp2_session_callbacks_new(&table), 0) << "out of memory";
    nghttp2_session_callbacks_set_on_header_callback(table, OnHeader);
    nghttp2_session_callbacks_set_on_frame_recv_callback(table, OnFrame);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(table, OnData);
    nghttp2_session_callbacks_set_on_stream_close_callback(table, OnClosed);
    nghttp2_session_callbacks_set_on_frame_not_send_callback(table, OnNotSent);
    nghttp2_session* session =
        NewClientSession(table, self, Http2Connection::kWindowBytes, /*frame_bytes=*/1 << 20);
    nghttp2_session_callbacks_del(table);
    CHECK(session != nullptr) << "out of memory";
    // The streams' windows bound the memory.
    nghttp2_session_set_local_window_size(session, NGHTTP2_FLAG_NONE, 0, 1 << 30);
    return session;
  }
};

Http2Connection::Http2Connection(const Host* host, std::string address)
    : host_(*host),
      loop_(*host->loop),
      address_(std::move(address)),
      session_(Http2Callbacks::NewSession(this)) {}

Http2Connection::~Http2Connection() { nghttp2_session_del(session_); }

// ---- connecting ----

void Http2Connection::Connect(Resolver resolver) {
  auto resolved = [weak = weak_from_this(), mailbox = loop_.mailbox()](Addresses found) {
    mailbox->Post(Task([weak, found = std::move(found)]() mutable {
      if (const auto self = weak.lock()) self->OnResolved(std::move(found));
    }));
  };
  absl::StatusOr<HostPort> server = ParseHostPort(address_);
  if (!server.ok()) return resolved(server.status());
  server_ = *std::move(server);
  SetTimer(std::chrono::seconds(20));  // A lost DNS query is repeated only after five.
  resolver.Resolve(server_, std::move(resolved));
}

void Http2Connection::OnResolved(Addresses addresses) {
  if (state_ == State::kClosed) return;
  if (addresses.ok()) untried_.assign(addresses->rbegin(), addresses->rend());
  TryNextAddress(addresses.status());
}

void Http2Connection::TryNextAddress(absl::Status last_failure) {
  if (transport_) loop_.Unwatch(transport_->fd());
  transport_.reset();
  for (; !untried_.empty() && !transport_; untried_.pop_back()) {
    const absl::StatusOr<int> fd =
        StartConnecting(untried_.back(), host_.options.keepalive_timeout);
    if (fd.ok()) transport_.emplace(*fd);
    last_failure = fd.status();
  }
  if (!transport_) return Break(fmt::format("cannot connect: {}", Message(last_failure)));
  loop_.Watch(transport_->fd(), EPOLLOUT, this);
  SetTimer(host_.options.connect_timeout);
}

void Http2Connection::OnConnected() {
  if (absl::Status s = ConnectResult(transport_->fd()); !s.ok())
    return TryNextAddress(std::move(s));
  state_ = State::kConnected;
  loop_.Rewatch(transport_->fd(), EPOLLIN, this);
  if (host_.tls == nullptr) return;
  const absl::Status started = WithoutFork(host_, [&] {
    const auto context = host_.tls->Current();
    if (!context.ok()) return context.status();
    transport_->StartClientTls(**context, server_.host);
    certificate_fault_ = tls::FaultOfDates(**context);
    return absl::OkStatus();
  });
  if (!started.ok()) return Break(Message(started));
  Read();  // Which begins the handshake.
}

// ---- the socket ----

void Http2Connection::OnEvents(uint32_t events) {
  if (state_ == State::kClosed) return;
  heard_ns_ = loop_.now_ns();  // Room in the socket counts: a ping may be behind a long request.
  if (state_ == State::kConnecting) {
    OnConnected();
  } else if (events != EPOLLOUT || transport_->read_wants_write()) {
    Read();
  }
  Flush();
}

void Http2Connection::Read() {
  std::string& buffer = loop_.read_buffer();
  do {
    const long size =
        WithoutFork(host_, [&] { return transport_->Read(buffer.data(), buffer.size()); });
    if (size == Transport::kAgain) return;
    if (size == Transport::kTlsError)
      return Break("the TLS handshake failed: " + transport_->tls_error());
    if (size < 0) return Break("the server closed the connection");
    const ssize_t taken =
        nghttp2_session_mem_recv(session_, reinterpret_cast<const uint8_t*>(buffer.data()), size);
    if (taken < 0) return Break(nghttp2_strerror(static_cast<int>(taken)));
  } while (transport_->HasBuffered());
}

// Returns whether there is anything to write.
bool Http2Connection::FillOutput() {
  constexpr size_t kWriteBytes = 128 << 10;
  if (written_ < output_.size()) return true;
  output_.clear();
  written_ = 0;
  while (output_.size() < kWriteBytes) {
    const uint8_t* frame = nullptr;
    const ssize_t size = nghttp2_session_mem_send(session_, &frame);
    CHECK_GE(size, 0) << "out of memory";
    if (size == 0) break;
    output_.append(View(frame, size));
  }
  return !output_.empty();
}

void Http2Connection::Flush() {
  if (state_ != State::kConnected) return;
  while (transport_->handshaken() && FillOutput()) {
    const long size = WithoutFork(
        host_, [&] { return transport_->Write(std::string_view(output_).substr(written_)); });
    if (size == Transport::kAgain) return WatchForSpace(true);
    if (size < 0) return Break("the server closed the connection");
    written_ += size;
  }
  WatchForSpace(transport_->read_wants_write());
  if (nghttp2_session_want_read(session_) == 0 || (retired_ && calls_.empty()))
    Break("the connection has ended");
}

void Http2Connection::WatchForSpace(bool wanted) {
  if (std::exchange(watches_space_, wanted) == wanted) return;
  loop_.Rewatch(transport_->fd(), wanted ? EPOLLIN | EPOLLOUT : EPOLLIN, this);
}

void Http2Connection::SetTimer(std::chrono::milliseconds delay) {
  loop_.timers().Set(this, Loop::SteadyNanos() + Nanos(delay));
}

void Http2Connection::OnTimer() {
  if (state_ == State::kConnecting) return TryNextAddress(Unavailable("no answer in time"));
  // This thread may have stood still, rather than the server.
  if (transport_->Unread() > 0) return SetTimer(host_.options.keepalive_timeout);
  if (!established_ || pinged_ns_ > heard_ns_) return Break("the server does not answer");
  if (calls_.empty()) return;  // gRPC servers take offence at pings without calls.
  const int64_t due_ns = heard_ns_ + Nanos(host_.options.keepalive_interval);
  if (loop_.now_ns() < due_ns) return loop_.timers().Set(this, due_ns);
  pinged_ns_ = loop_.now_ns();
  nghttp2_submit_ping(session_, NGHTTP2_FLAG_NONE, nullptr);
  SetTimer(host_.options.keepalive_timeout);
  Flush();
}

void Http2Connection::Break(std::string_view why) {
  if (certificate_fault_ != nullptr && !established_) {
    return Close(Unavailable("{}: {} (client certificate {}: {})", address_, why,
                             host_.options.tls.cert_path, certificate_fault_));
  }
  // That is all that a client sees of a server that wants TLS, or another certificate.
  const bool refused =
      state_ == State::kConnected && !established_ && armed() && transport_->handshaken();
  const char* const hint =
      host_.tls == nullptr
          ? " during the handshake (it may require TLS)"
          : " during the TLS handshake (it may require a client certificate, or a different one)";
  Close(Unavailable("{}: {}{}", address_, why, refused ? hint : ""));
}

void Http2Connection::Close(const absl::Status& status) {
  if (std::exchange(state_, State::kClosed) == State::kClosed) return;
  loop_.mailbox()->Post(Task([kept_for_this_turn = shared_from_this()] {}));
  loop_.timers().Cancel(this);
  if (transport_) loop_.Unwatch(transport_->fd());
  WithoutFork(host_, [&] { transport_.reset(); });
  host_.on_closed(this, status);
  while (!calls_.empty()) EndCall(calls_.begin()->first, status);
}

// ---- calls ----

bool Http2Connection::takes_calls() const {
  return state_ != State::kClosed && !retired_ &&
         nghttp2_session_check_request_allowed(session_) != 0;
}

void Http2Connection::Add(const std::shared_ptr<Http2Call>& call) {
  const Http2Call::Spec& spec = call->spec();
  const int32_t id =
      SubmitCall(session_, {host_.tls != nullptr, address_, spec.path, FormatUserAgent()},
                 spec.options, {.read_callback = Http2Callbacks::ReadBody});
  if (id < 0) return call->End(Unavailable("{}: {}", address_, nghttp2_strerror(id)));
  calls_.emplace(id, call);
  call->Attach(this, id);
  if (spec.options.timeout.count() > 0)
    loop_.timers().Set(call.get(), Loop::SteadyNanos() + Nanos(spec.options.timeout));
  if (established_ && !armed()) SetTimer(host_.options.keepalive_timeout);
}

void Http2Connection::Update(Http2Call* call) {
  const Http2Call::News news = call->TakeNews();
  if (news.cancelled) return Reset(call->stream_id(), Cancelled("the call was cancelled"));
  if (news.credit > 0) nghttp2_session_consume_stream(session_, call->stream_id(), news.credit);
  nghttp2_session_resume_data(session_, call->stream_id());
}

Http2Call* Http2Connection::Find(int32_t stream_id) const {
  const auto found = calls_.find(stream_id);
  return found == calls_.end() ? nullptr : found->second.get();
}

void Http2Connection::OnFrame(const nghttp2_frame& frame) {
  established_ = true;
  const bool is_response = frame.hd.type == NGHTTP2_HEADERS || frame.hd.type == NGHTTP2_DATA;
  if (!is_response || (frame.hd.flags & NGHTTP2_FLAG_END_STREAM) == 0) return;
  // The call is over when the server has said all, whether we have or not.
  const int32_t id = frame.hd.stream_id;
  const Http2Call* call = Find(id);
  if (call != nullptr && nghttp2_session_get_stream_local_close(session_, id) == 0)
    Reset(id, call->Outcome(NGHTTP2_NO_ERROR));
}

void Http2Connection::OnData(int32_t stream_id, std::string_view bytes) {
  nghttp2_session_consume_connection(session_, bytes.size());
  Http2Call* call = Find(stream_id);
  if (call == nullptr) return;
  const absl::StatusOr<size_t> credit = call->OnData(bytes);
  if (!credit.ok()) return Reset(stream_id, credit.status());
  nghttp2_session_consume_stream(session_, stream_id, *credit);
}

void Http2Connection::Reset(int32_t stream_id, absl::Status status) {
  nghttp2_submit_rst_stream(session_, NGHTTP2_FLAG_NONE, stream_id, NGHTTP2_CANCEL);
  EndCall(stream_id, std::move(status));
}

void Http2Connection::EndCall(int32_t stream_id, absl::Status status) {
  const std::shared_ptr<Http2Call> call = std::move(calls_.extract(stream_id).mapped());
  loop_.timers().Cancel(call.get());
  call->End(std::move(status));
}

}  // namespace tikv::rpc
