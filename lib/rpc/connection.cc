#include "lib/rpc/connection.h"

#include <sys/epoll.h>

#include <algorithm>
#include <utility>

#include "lib/base/bytes.h"
#include "lib/rpc/server_state.h"

namespace tikv::rpc {
namespace {

constexpr std::string_view kPreface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
constexpr int64_t kPeekAgainNs = 5'000'000;
constexpr size_t kMaxPeekBytes = 16 << 10;
// How late the first read from a peer is that has just flooded us over another connection.
constexpr int64_t kSuspectDelayNs = 20'000'000;
// How long, and for how many bytes, an ended connection waits for its peer to close.
constexpr int64_t kLingerNs = 1'000'000'000;
constexpr size_t kLingerBytes = 1 << 20;
constexpr size_t kLastWordsBytes = 64 << 10;
// How long calls under way may take once their certificate is of no more use.
constexpr int64_t kDismissalGraceNs = 1'000'000'000;

// At most a minute, because the system's clock may be set.
int64_t UntilExpiryCheckNs(const tls::Peer& peer) {
  return std::clamp<int64_t>(peer.SecondsLeft(), 0, 60) * 1'000'000'000;
}

}  // namespace

Connection::Connection(std::shared_ptr<ServerState> server, Loop* loop, int fd, std::string peer,
                       std::string peer_ip)
    : server_(std::move(server)),
      limits_(server_->options.limits),
      stats_(server_->stats),
      loop_(loop),
      transport_(fd),
      caller_(std::make_shared<Caller>(std::move(peer))),
      peer_ip_(std::move(peer_ip)),
      held_(server_->flooders.Contains(peer_ip_, loop->now_ns())),
      timeouts_(server_->options, loop->now_ns()),
      session_(server_, *this, timeouts_, caller_, held_) {}

void Connection::Start() {
  // Without an HTTP side there is nothing to choose: TLS begins at once.
  if (server_->tls != nullptr && !server_->http_handler) {
    transport_.StartTls(*server_->CurrentTls(), &server_->options.tls);
  }
  peek_later_ = server_->tls != nullptr && server_->http_handler != nullptr;
  loop_->Watch(transport_.fd(), held_ ? 0U : uint32_t{EPOLLIN}, this);
  ScheduleTick(held_ ? kSuspectDelayNs : Nanos(limits_.handshake_timeout));
}

void Connection::OnEvents(uint32_t events) {
  if (state_ == State::kClosed) return;
  if ((events & EPOLLOUT) != 0 && WriteLeftover() && state_ == State::kOpen) RequestFlush();
  if (state_ == State::kClosed) return;
  if (state_ == State::kLingering) return DiscardInput();
  if ((events & (EPOLLIN | EPOLLHUP | EPOLLERR)) != 0 || transport_.read_wants_write()) ReadOnce();
}

// One bounded read per turn, so that a busy connection does not starve its neighbours.
void Connection::ReadOnce() {
  if (peek_later_ && !SniffTls()) return;
  std::string& buffer = loop_->read_buffer();
  // Under TLS a whole record: no event would tell of the rest of one.
  const size_t most =
      transport_.tls() ? buffer.size() : std::min(read_size_.bytes(), buffer.size());
  long n = transport_.Read(buffer.data(), most);
  if (n == Transport::kAgain) return UpdateInterest();
  if (n == Transport::kTlsError) {
    stats_.tls_errors.fetch_add(1, std::memory_order_relaxed);
    return Linger();  // OpenSSL has sent an alert.
  }
  if (n <= 0) return Close();
  const int64_t now_ns = loop_->now_ns();
  timeouts_.OnRead(now_ns);
  stats_.bytes_in.fetch_add(static_cast<uint64_t>(n), std::memory_order_relaxed);
  std::string_view bytes(buffer.data(), static_cast<size_t>(n));
  // TLS returns a record, however much there is.
  const bool more = bytes.size() == most || transport_.tls();
  const size_t unread = more ? transport_.Unread() : 0;
  if (unread > 0) loop_->LeaveWork();
  backlog_.OnRead(bytes.size(), unread, now_ns);
  if (state_ == State::kSniffing) return Sniff(bytes);
  if (IsBacklogged() && server_->MayShed(now_ns) && !ShedConnection()) return;
  if (!read_size_.IsTimed(bytes.size())) return Receive(bytes);
  const int64_t begin = Loop::SteadyNanos();
  Receive(bytes);
  read_size_.OnTimed(Loop::SteadyNanos() - begin, loop_->crowded());
}

int64_t Connection::behind_ns() const {
  const int64_t ready_ns = loop_->now_ns();  // When the loop saw this turn's sockets.
  return std::max(backlog_.LongestNs(ready_ns), Loop::SteadyNanos() - ready_ns);
}

// Hands over a connection that cannot be gRPC by its ALPN offer, or starts the handshake.
bool Connection::SniffTls() {
  char hello[kMaxPeekBytes];
  long n = transport_.Peek(hello, sizeof(hello));
  if (n == Transport::kAgain) return false;
  if (n <= 0) {
    Close();
    return false;
  }
  const std::string_view bytes(hello, static_cast<size_t>(n));
  switch (ClientHelloOffers(bytes, "h2")) {
    case AlpnOffer::kNo:
      HandOver({}, true);
      return false;
    case AlpnOffer::kIncomplete:
      // The bytes stay in the socket, so readiness would fire without end: look again a bit later.
      loop_->Rewatch(transport_.fd(), 0, this);
      ScheduleTick(kPeekAgainNs);
      return false;
    case AlpnOffer::kYes:
      peek_later_ = false;
      // Most clients that offer both want HTTP, and must be told to speak HTTP/1.1.  But TiDB's
      // etcd client offers both too, and speaks gRPC whatever it is told.  The first bytes decide.
      transport_.StartTls(*server_->CurrentTls(), &server_->options.tls,
                          ClientHelloOffers(bytes, "http/1.1") == AlpnOffer::kYes);
      return true;
  }
  return false;
}

void Connection::Sniff(std::string_view bytes) {
  sniffed_.append(bytes);
  size_t n = std::min(sniffed_.size(), kPreface.size());
  if (sniffed_.compare(0, n, kPreface, 0, n) != 0) {
    return HandOver(std::move(sniffed_), transport_.tls());
  }
  if (n < kPreface.size()) return;
  state_ = State::kOpen;
  caller_->certificate_name = transport_.peer().name;
  if (transport_.tls()) ScheduleTick(UntilExpiryCheckNs(transport_.peer()));
  if (!session_.Open(kPreface)) return Close();
  const std::string first = std::exchange(sniffed_, std::string());
  Receive(std::string_view(first).substr(kPreface.size()));
}

void Connection::HandOver(std::string bytes, bool tls) {
  bool wanted = server_->http_handler != nullptr && (tls || server_->tls == nullptr);
  if (!wanted) {
    stats_.unknown_protocol.fetch_add(1, std::memory_order_relaxed);
    return Close();
  }
  stats_.http_handed_over.fetch_add(1, std::memory_order_relaxed);
  loop_->Unwatch(transport_.fd());
  HandedOver given{transport_.Release(), std::move(bytes), caller_->address, tls,
                   transport_.ReleaseSession()};
  Close();
  server_->http_handler(std::move(given));
}

void Connection::Receive(std::string_view bytes) {
  size_t frames = 0;
  const bool good = session_.Receive(bytes, &frames);
  session_.requests().StashRequests();
  if (!good) {
    Flush();  // A GOAWAY may say why.
    return Linger();
  }
  read_size_.OnFrames(frames, bytes.size());
  if (timeouts_.SetMidHeaders(session_.mid_headers(), loop_->now_ns())) {
    ScheduleTick(Nanos(limits_.handshake_timeout));
  }
  RequestFlush();
}

void Connection::Flush() {
  RequestDispatcher& requests = session_.requests();
  requests.NotifyCaughtUp();
  if (state_ == State::kOpen) requests.StashRequests();
  dirty_ = false;
  if (requests.needs_notify()) RequestFlush();
  if (state_ != State::kOpen || !WriteLeftover()) return;
  nghttp2_session* const http2 = session_.nghttp2();
  // Only when it leaves at once: calls that began meanwhile would be made, lost, and made again.
  if (std::exchange(goaway_due_, false)) {
    nghttp2_submit_goaway(http2, NGHTTP2_FLAG_NONE, nghttp2_session_get_last_proc_stream_id(http2),
                          NGHTTP2_NO_ERROR, nullptr, 0);
  }
  if (!session_.GatherOutput(ResponseWriter::kTurnBytes)) return Close();
  const std::string& buffer = loop_->write_buffer();
  const bool more = buffer.size() >= ResponseWriter::kTurnBytes;
  if (!buffer.empty() && !Write(buffer)) return;
  if (session_.terminating() && !more) return Linger();
  if (leftover_.empty()) {
    if (more) RequestFlush();
    if (nghttp2_session_want_read(http2) == 0 && nghttp2_session_want_write(http2) == 0) {
      return Linger();
    }
  }
  session_.responses().NotifyDrained();
  requests.ResumeWaiting();
}

bool Connection::Write(std::string_view bytes) {
  long n = transport_.Write(bytes);
  if (n == Transport::kClosed) {
    Close();
    return false;
  }
  size_t sent = n > 0 ? static_cast<size_t>(n) : 0;
  stats_.bytes_out.fetch_add(sent, std::memory_order_relaxed);
  if (sent < bytes.size()) {
    leftover_.assign(bytes.substr(sent));
    leftover_at_ = 0;
    timeouts_.OnSocketProgress(loop_->now_ns());
    ScheduleTick(Nanos(limits_.output_stall_timeout));
    UpdateInterest();
  }
  return true;
}

// True when nothing is left over.
bool Connection::WriteLeftover() {
  if (leftover_.empty()) return true;
  long n = transport_.Write(std::string_view(leftover_).substr(leftover_at_));
  if (n == Transport::kClosed) {
    Close();
    return false;
  }
  if (n > 0) {
    leftover_at_ += static_cast<size_t>(n);
    timeouts_.OnSocketProgress(loop_->now_ns());
    stats_.bytes_out.fetch_add(static_cast<uint64_t>(n), std::memory_order_relaxed);
  }
  if (leftover_at_ < leftover_.size()) return false;
  Free(&leftover_);
  leftover_at_ = 0;
  UpdateInterest();
  if (state_ == State::kLingering) transport_.CloseWrite();
  return true;
}

void Connection::UpdateInterest() {
  bool want = !leftover_.empty() || (!over() && transport_.read_wants_write());
  if (want == want_write_) return;
  want_write_ = want;
  loop_->Rewatch(transport_.fd(), want ? EPOLLIN | EPOLLOUT : EPOLLIN, this);
}

void Connection::ScheduleTick(int64_t delay_ns) {
  const int64_t due_ns = loop_->now_ns() + delay_ns;
  if (due_ns >= tick_due_ns_ || state_ == State::kClosed) return;
  tick_due_ns_ = due_ns;
  loop_->timers().Set(this, due_ns);
}

void Connection::OnTimer() {
  tick_due_ns_ = INT64_MAX;
  if (state_ == State::kLingering) return Close();
  const bool held = std::exchange(held_, false);
  if (state_ == State::kSniffing && (held || peek_later_)) {
    loop_->Rewatch(transport_.fd(), EPOLLIN, this);
  }
  Tick tick{loop_->now_ns()};
  if (ServerStats::Counter* expired = CheckTimeouts(tick)) {
    expired->fetch_add(1, std::memory_order_relaxed);
    return Close();
  }
  if (tick.next_ns != INT64_MAX) ScheduleTick(tick.next_ns - tick.now_ns);
}

// The counter of the timeout that closes the connection, or null.
ServerStats::Counter* Connection::CheckTimeouts(Tick& tick) {
  if (state_ == State::kSniffing) {
    return timeouts_.HandshakeExpired(tick) ? &stats_.handshake_timeouts : nullptr;
  }
  if (DismissalDue(tick)) return &stats_.certificate_ended;
  const Timeouts::Load load{.idle = idle(),
                            .socket_full = !leftover_.empty(),
                            .output_bytes = session_.responses().budget().bytes()};
  if (ServerStats::Counter* expired = timeouts_.FindExpired(load, tick, stats_)) return expired;
  if (timeouts_.ShouldPing(load, tick)) {
    nghttp2_submit_ping(session_.nghttp2(), NGHTTP2_FLAG_NONE, nullptr);
    RequestFlush();
  }
  session_.OnTick(tick);
  const Timeouts::DrainStep step = timeouts_.CheckAge(draining_, tick);
  if (step == Timeouts::DrainStep::kBegin) BeginDrain();
  if (step == Timeouts::DrainStep::kFinish) FinishDrain();
  return nullptr;
}

bool Connection::DismissalDue(Tick& tick) {
  if (!transport_.tls()) return false;
  if (dismissed_by_ns_ == INT64_MAX) {
    const int64_t left_ns = UntilExpiryCheckNs(transport_.peer());
    left_ns == 0 ? Dismiss() : tick.RepeatBy(tick.now_ns + left_ns);
  }
  tick.RepeatBy(dismissed_by_ns_);
  return tick.now_ns >= dismissed_by_ns_;
}

void Connection::Dismiss() {
  if (state_ != State::kOpen || dismissed_by_ns_ != INT64_MAX) return;
  dismissed_by_ns_ = loop_->now_ns() + kDismissalGraceNs;
  draining_ = true;
  FinishDrain();
  ScheduleTick(kDismissalGraceNs);
}

void Connection::EndSession(State state) {
  state_ = state;
  session_.End();
  loop_->timers().Cancel(this);
  tick_due_ns_ = INT64_MAX;
}

// Were the socket closed at once, the kernel would answer what the peer still sends with a reset,
// and a reset takes from the peer what it has not read yet, our GOAWAY among it.  So only our side
// is closed, and what comes is read and dropped until the peer closes, within bounds.
void Connection::Linger() {
  if (over()) return;
  // Behind what the peer has yet to take: our last words.
  if (state_ == State::kOpen && !leftover_.empty() && session_.GatherOutput(kLastWordsBytes)) {
    leftover_.append(loop_->write_buffer());
  }
  EndSession(State::kLingering);
  ScheduleTick(kLingerNs);
  if (leftover_.empty()) transport_.CloseWrite();
  UpdateInterest();
}

void Connection::DiscardInput() {
  std::string& buffer = loop_->read_buffer();
  long n = transport_.Discard(buffer.data(), buffer.size());
  if (n == Transport::kAgain) return;
  if (n > 0) discarded_bytes_ += static_cast<size_t>(n);
  if (n <= 0 || discarded_bytes_ > kLingerBytes) Close();
}

void Connection::Close() {
  if (state_ == State::kClosed) return;
  EndSession(State::kClosed);
  if (transport_.fd() >= 0) loop_->Unwatch(transport_.fd());
  stats_.connections.fetch_sub(1, std::memory_order_relaxed);
  {
    std::lock_guard lock(server_->mutex);
    auto it = server_->connections_by_peer.find(peer_ip_);
    if (it != server_->connections_by_peer.end() && --it->second == 0) {
      server_->connections_by_peer.erase(it);
    }
  }
  loop_->Retire(this);
}

void Connection::GoAway() {
  if (state_ == State::kOpen) {
    nghttp2_session_terminate_session(session_.nghttp2(), NGHTTP2_NO_ERROR);
    Flush();
    return Linger();
  }
  Close();
}

bool Connection::IsBacklogged() const {
  const int64_t most_ns = Nanos(limits_.max_lateness);
  if (most_ns == 0 || draining_) return false;
  const int64_t now_ns = loop_->now_ns();
  return session_.flood_guard().CancelsTooOften(now_ns) || backlog_.LongestNs(now_ns) > most_ns;
}

// What the client still waits for it sends again over a new connection, but not what it has given
// up, which lies here unread and would cost as much.  False when this one has ended.
bool Connection::ShedConnection() {
  stats_.sent_away.fetch_add(1, std::memory_order_relaxed);
  draining_ = true;
  FinishDrain();
  Flush();
  return !over();
}

void Connection::BeginDrain() {
  if (state_ == State::kSniffing) return Close();
  if (over() || draining_) return;
  draining_ = true;
  nghttp2_submit_shutdown_notice(session_.nghttp2());
  RequestFlush();
}

void Connection::FinishDrain() {
  if (state_ != State::kOpen) return;
  goaway_due_ = true;
  RequestFlush();
}

}  // namespace tikv::rpc
