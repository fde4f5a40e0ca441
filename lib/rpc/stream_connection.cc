#include "lib/rpc/stream_connection.h"

#include <sys/epoll.h>

#include "lib/base/status.h"
#include "lib/env/executor.h"
#include "lib/rpc/stream_client_state.h"

namespace tikv::rpc {

constexpr std::string_view kTlsFailure = ": TLS: ";

bool IsTlsFailure(const absl::Status& status) {
  return absl::IsUnavailable(status) && Message(status).find(kTlsFailure) != std::string_view::npos;
}

StreamConnection::StreamConnection(StreamClientState* client, std::string address, std::string path,
                                   CallOptions options,
                                   std::unique_ptr<ClientStreamHandler> handler,
                                   StreamOptions stream_options)
    : client_(client),
      mailbox_(client->loop.mailbox()),
      address_(std::move(address)),
      path_(std::move(path)),
      options_(std::move(options)),
      handler_(std::move(handler)),
      max_pending_(stream_options.max_pending_bytes) {}

StreamConnection::~StreamConnection() { nghttp2_session_del(session_); }

template <class Step>
void StreamConnection::OnLoop(Step step) {
  std::vector<Task> told;
  {
    std::lock_guard lock(mutex_);
    if (state_ != State::kClosed) {
      if (!end_.has_value()) step();
      if (cancelled_) Finish(Cancelled("the stream was cancelled"));
      if (end_.has_value()) Close(*end_);
    }
    told.swap(told_);
  }
  for (Task& task : told) {
    options_.runner == nullptr ? std::move(task)() : options_.runner->Post(std::move(task));
  }
}

void StreamConnection::PostToLoop() {
  mailbox_->Post(Task([self = shared_from_this()] { self->OnLoop([] {}); }));
}

void StreamConnection::Finish(absl::Status status) {
  if (!end_.has_value()) end_ = std::move(status);
}

void StreamConnection::End(absl::Status status) {
  OnLoop([&] { Finish(std::move(status)); });
}

void StreamConnection::Cancel() {
  {
    std::lock_guard lock(mutex_);
    if (state_ == State::kClosed || cancelled_) return;
    cancelled_ = true;
  }
  PostToLoop();
}

void StreamConnection::Close(const absl::Status& status) {
  state_ = State::kClosed;
  SayGoodbye();
  client_->loop.timers().Cancel(this);
  if (transport_.has_value()) client_->loop.Unwatch(transport_->fd());
  transport_.reset();
  nghttp2_session_del(session_);
  session_ = nullptr;
  std::string().swap(out_);
  std::string().swap(leftover_);
  out_at_ = leftover_at_ = 0;
  reader_.Clear();
  Tell([self = shared_from_this(), status] { self->handler_->OnClosed(status); });
  client_->streams.erase(shared_from_this());
  // This turn may have an event for us yet.
  mailbox_->Post(Task([self = shared_from_this()] {}));
}

void StreamConnection::Start() {
  client_->streams.insert(shared_from_this());
  OnLoop([this] {
    if (client_->closing) return Finish(Cancelled("the stream client is being closed"));
    started_ns_ = last_read_ns_ = client_->loop.now_ns();
    Schedule();
    absl::StatusOr<HostPort> where = ParseHostPort(address_);
    if (!where.ok()) return Finish(where.status());
    where_ = *std::move(where);
    state_ = State::kResolving;
  });
  if (state_ != State::kResolving) return;
  client_->resolver.Resolve(where_, [weak = weak_from_this(), mailbox = mailbox_](Addresses found) {
    mailbox->Post(Task([weak, found = std::move(found)]() mutable {
      if (auto self = weak.lock()) self->OnResolved(std::move(found));
    }));
  });
}

void StreamConnection::OnResolved(Addresses addresses) {
  OnLoop([&] {
    if (!addresses.ok()) return Finish(addresses.status());
    addresses_ = *std::move(addresses);
    ConnectNext();
  });
}

void StreamConnection::ConnectNext() {
  while (next_address_ < addresses_.size()) {
    const absl::StatusOr<int> fd =
        StartConnecting(addresses_[next_address_++], client_->options.keepalive_timeout);
    if (fd.ok()) {
      transport_.emplace(*fd);
      state_ = State::kConnecting;
      return client_->loop.Watch(*fd, EPOLLOUT, this);
    }
    connect_error_ = Message(fd.status());
  }
  Finish(Unavailable("{}: cannot connect: {}", address_, connect_error_));
}

void StreamConnection::OnEvents(uint32_t events) {
  OnLoop([&] {
    if (state_ == State::kConnecting) return OnConnected();
    if ((events & (EPOLLIN | EPOLLHUP | EPOLLERR)) != 0 || transport_->read_wants_write()) {
      state_ == State::kHandshaking ? Handshake() : ReadSome();
    }
    if (state_ == State::kOpen && !end_.has_value() && (events & EPOLLOUT) != 0) OnWritable();
  });
}

void StreamConnection::OnConnected() {
  if (const absl::Status status = ConnectResult(transport_->fd()); !status.ok()) {
    connect_error_ = Message(status);
    client_->loop.Unwatch(transport_->fd());
    transport_.reset();
    return ConnectNext();
  }
  client_->loop.Rewatch(transport_->fd(), EPOLLIN, this);
  if (client_->tls == nullptr) return OpenSession();
  const auto context = client_->tls->Current();
  if (!context.ok()) return Finish(Unavailable("{}", Message(context.status())));
  transport_->StartClientTls(**context, where_.host);
  state_ = State::kHandshaking;
  Handshake();
}

// TLS shakes hands in Read; whoever answers has something to say after it.
void StreamConnection::Handshake() {
  ReadSome();
  if (end_.has_value() || state_ != State::kHandshaking) return;
  transport_->handshaken() ? OpenSession() : UpdateInterest();
}

void StreamConnection::ReadSome() {
  std::string& buffer = client_->loop.read_buffer();
  do {
    const long n = transport_->Read(buffer.data(), buffer.size());
    if (n == Transport::kAgain) return UpdateInterest();
    if (n == Transport::kTlsError) {
      return Finish(Unavailable("{}{}{}", address_, kTlsFailure, transport_->tls_error()));
    }
    // In TLS 1.3 the server checks our certificate only after our side of the handshake is done.
    if (n < 0 && client_->tls != nullptr && transport_->handshaken() && !settled_) {
      return Finish(Unavailable("{}{}the peer closed the connection after the handshake", address_,
                                kTlsFailure));
    }
    if (n < 0) return Finish(Unavailable("{}: the connection was closed", address_));
    last_read_ns_ = client_->loop.now_ns();
    if (state_ == State::kHandshaking) OpenSession();
    if (!end_.has_value()) Receive({buffer.data(), static_cast<size_t>(n)});
  } while (!end_.has_value() && transport_->HasBuffered());
}

// --- Time-outs: one timer, set to the nearest thing that could be due.

void StreamConnection::OnTimer() {
  OnLoop([this] { CheckTimeouts(); });
}

void StreamConnection::CheckTimeouts() {
  const int64_t now = client_->loop.now_ns();
  if (options_.timeout.count() > 0 && now >= started_ns_ + Nanos(options_.timeout)) {
    return Finish(DeadlineExceeded("deadline exceeded"));
  }
  if (!settled_ && now >= started_ns_ + Nanos(client_->options.connect_timeout)) {
    return Finish(Unavailable("{}: no connection within {} ms{}{}", address_,
                              client_->options.connect_timeout.count(),
                              connect_error_.empty() ? "" : ": ", connect_error_));
  }
  if (state_ == State::kOpen && settled_) {
    // A peer that takes output slowly may not have come to our ping yet.
    const int64_t alive_ns =
        leftover_.empty() ? last_read_ns_ : std::max(last_read_ns_, last_progress_ns_);
    if (alive_ns > ping_sent_ns_) ping_sent_ns_ = 0;
    if (ping_sent_ns_ != 0 && now >= ping_sent_ns_ + Nanos(client_->options.keepalive_timeout)) {
      return Finish(Unavailable("{}: keepalive: the peer does not answer", address_));
    }
    if (ping_sent_ns_ == 0 && now >= alive_ns + Nanos(client_->KeepaliveInterval(address_))) {
      ping_sent_ns_ = now;
      nghttp2_submit_ping(session_, NGHTTP2_FLAG_NONE, nullptr);
      FlushLocked();
    }
  }
  Schedule();
}

void StreamConnection::Schedule() {
  int64_t due = INT64_MAX;
  if (options_.timeout.count() > 0) due = started_ns_ + Nanos(options_.timeout);
  if (!settled_) {
    due = std::min(due, started_ns_ + Nanos(client_->options.connect_timeout));
  } else if (ping_sent_ns_ != 0) {
    due = std::min(due, ping_sent_ns_ + Nanos(client_->options.keepalive_timeout));
  } else {
    // Progress of output may have been more recent; then this comes early and is set again.
    const int64_t earliest = client_->loop.now_ns() + 1'000'000;
    due = std::min(due,
                   std::max(earliest, last_read_ns_ + Nanos(client_->KeepaliveInterval(address_))));
  }
  client_->loop.timers().Set(this, due);
}

}  // namespace tikv::rpc
