// One HTTP/1.1 connection: read a request, have it answered, write, again.
#include <algorithm>
#include <boost/asio/buffer.hpp>
#include <boost/asio/dispatch.hpp>
#include <boost/asio/ssl/stream.hpp>
#include <boost/asio/write.hpp>
#include <boost/beast/core/flat_buffer.hpp>
#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/read.hpp>
#include <boost/beast/http/string_body.hpp>
#include <deque>

#include "lib/base/mutex.h"
#include "lib/base/socket.h"
#include "lib/http/adopted_tls.h"
#include "lib/http/asio_tls.h"
#include "lib/http/bounded_parse.h"
#include "lib/http/core.h"
#include "lib/http/deadline.h"
#include "lib/tls/peer.h"

namespace tikv::http {
namespace {

namespace asio = boost::asio;
namespace beast = boost::beast;
namespace bhttp = boost::beast::http;
using Error = boost::system::error_code;

// A write restarts its time-out at least this often.
constexpr size_t kPieceBytes = 128 << 10;

std::string_view View(beast::string_view s) { return {s.data(), s.size()}; }

void AppendHeader(std::string_view name, std::string_view value, std::string* out) {
  // A line break in a value would let its author write headers of their own.
  if (value.find_first_of("\r\n") != std::string_view::npos) return;
  out->append(name).append(": ").append(value).append("\r\n");
}

std::string Head(int status, const Headers& headers) {
  std::string head = fmt::format("HTTP/1.1 {} {}\r\n", status,
                                 View(bhttp::obsolete_reason(static_cast<bhttp::status>(status))));
  for (const auto& [name, value] : headers) AppendHeader(name, value, &head);
  return head;
}

// "/path?query" of "http://host/path?query", which proxies may send (RFC 9112, 3.2.2).
std::string OriginForm(std::string_view target) {
  const size_t scheme_end = target.starts_with('/') ? target.npos : target.find("://");
  if (scheme_end == target.npos) return std::string(target);
  target.remove_prefix(std::min(target.find_first_of("/?", scheme_end + 3), target.size()));
  return fmt::format("{}{}", target.starts_with('/') ? "" : "/", target);
}

// Lets any thread look at a connection's socket.
class SocketObserver {
 public:
  explicit SocketObserver(int fd) : fd_(fd) {}

  // Before the socket is closed, since its number may then be reused.
  void Detach() {
    const MutexLock lock(&mutex_);
    fd_ = -1;
  }
  bool ClientLeft() {
    const MutexLock lock(&mutex_);
    return fd_ < 0 || SilenceOfClosedClientMs(fd_).has_value();
  }

 private:
  Mutex mutex_;
  int fd_ ABSL_GUARDED_BY(mutex_);
};

// Stream: Socket, or TLS over it.  Keeps itself alive through its pending operations and
// through `self_` while a handler works.
template <class Stream>
class Session final : public SessionBase, public std::enable_shared_from_this<Session<Stream>> {
 public:
  template <class... Args>
  Session(std::shared_ptr<ServerCore> core, std::string peer, Args&&... args)
      : core_(std::move(core)), peer_(std::move(peer)), stream_(std::forward<Args>(args)...) {
    core_->sessions.insert(this);
    SetWaiting(true);
  }
  ~Session() override {
    observer_->Detach();
    core_->sessions.erase(this);
    SetWaiting(false);
    core_->unfinished_bytes -= body_bytes_;
  }

  void Start(std::string bytes) {
    buffer_.max_size(bytes.size() + core_->options.max_header_bytes + kMaxUnparsedBytes);
    auto room = buffer_.prepare(bytes.size());
    asio::buffer_copy(room, asio::buffer(bytes));
    buffer_.commit(bytes.size());
    if constexpr (std::is_same_v<Stream, AdoptedTls>) {
      AfterHandshake();
    } else if constexpr (!std::is_same_v<Stream, Socket>) {
      deadline_.SetIn(core_->options.header_timeout);
      stream_.async_handshake(asio::ssl::stream_base::server,
                              [self = this->shared_from_this()](Error error) {
                                error ? self->Close() : self->AfterHandshake();
                              });
    } else {
      AwaitRequest();
    }
  }

  void Close() override {
    closed_ = true;
    SetWaiting(false);
    deadline_.Clear();
    observer_->Detach();
    Error ignored;
    socket().close(ignored);
    self_ = nullptr;  // `queue_` stays: TLS may yet go on with a write that is under way.
  }

 private:
  void SendWhole(Response response) {
    if (closed_ || answering_) return;
    answering_ = true;
    if (std::erase(response.headers, Headers::value_type("Connection", "close")) > 0)
      keep_alive_ = false;
    std::string out = Head(response.status, response.headers);
    const bool bodyless = response.status == 204 || response.status == 304;
    if (!bodyless) AppendHeader("Content-Length", fmt::format("{}", response.body.size()), &out);
    if (!keep_alive_) AppendHeader("Connection", "close", &out);
    out.append("\r\n");
    if (!head_request_ && !bodyless) {
      if (response.body.size() <= kPieceBytes) {
        out.append(response.body);
      } else {
        Enqueue(std::move(out));
        out = std::move(response.body);
      }
    }
    Enqueue(std::move(out));
  }

  void AfterHandshake() {
    absl::StatusOr<tls::Peer> client =
        tls::AdmitClient(stream_.native_handle(), core_->options.tls);
    if (!client.ok()) return Close();
    client_ = *std::move(client);
    AwaitRequest();
  }

  Socket& socket() { return beast::get_lowest_layer(stream_); }

  // Nothing is due yet: wait for the first byte.
  void AwaitRequest() {
    if (closed_) return;
    SetWaiting(true);
    if (buffer_.size() > 0) return ReadHead();
    deadline_.SetIn(core_->options.idle_timeout);
    Read(&Session::ReadHead);
  }

  void Read(void (Session::*then)()) {
    stream_.async_read_some(buffer_.prepare(kReadBytes),
                            [self = this->shared_from_this(), then](Error error, size_t n) {
                              if (error || self->closed_) return self->Close();
                              self->buffer_.commit(n);
                              (*self.*then)();
                            });
  }

  void SetWaiting(bool waiting) {
    if (waiting == waiting_at_.has_value()) return;
    if (waiting) {
      waiting_at_ = core_->waiting.insert(core_->waiting.end(), this);
    } else {
      core_->waiting.erase(*std::exchange(waiting_at_, std::nullopt));
    }
  }

  void ReadHead() {
    parser_.emplace();
    parser_->header_limit(static_cast<uint32_t>(core_->options.max_header_bytes));
    parser_->body_limit(core_->options.max_body_bytes);
    head_room_ = core_->options.max_header_bytes;
    answering_ = false;
    deadline_.SetIn(core_->options.header_timeout);
    ReadMoreHead();
  }

  void ReadMoreHead() {
    // Some clients send an empty line after a body (RFC 9112, 2.2).
    while (!parser_->got_some() && buffer_.size() > 0) {
      const char first = *static_cast<const char*>(buffer_.data().data());
      if (first != '\r' && first != '\n') break;
      buffer_.consume(1);
    }
    const Error error = ParseHead(*parser_, buffer_, &head_room_);
    if (error == bhttp::error::need_more) return Read(&Session::ReadMoreHead);
    error ? Refuse(error) : ReadBody();
  }

  // How long the body is must be said once, and in a way that every server in between reads alike.
  bool SaysTwoLengths() const {
    const auto& fields = parser_->get();
    const auto coding = fields.find(bhttp::field::transfer_encoding);
    if (coding == fields.end()) return fields.count(bhttp::field::content_length) > 1;
    return fields.count(bhttp::field::transfer_encoding) > 1 ||
           fields.count(bhttp::field::content_length) > 0 ||
           !beast::iequals(coding->value(), "chunked");
  }

  void ReadBody() {
    if (SaysTwoLengths()) return Refuse(bhttp::error::bad_transfer_encoding);
    if (parser_->is_done()) return OnRequest();
    auto expect = parser_->get()[bhttp::field::expect];
    if (beast::iequals(expect, "100-continue")) {
      static constexpr std::string_view kContinue = "HTTP/1.1 100 Continue\r\n\r\n";
      asio::async_write(stream_, asio::buffer(kContinue),
                        [self = this->shared_from_this()](Error error, size_t) {
                          error ? self->Close() : self->ReadRest();
                        });
      return;
    }
    ReadRest();
  }

  void ReadRest() {
    deadline_.SetIn(core_->options.body_timeout);
    ReadMore();
  }

  // Piece by piece, so that what all bodies together hold is known.
  void ReadMore() {
    bhttp::async_read_some(
        stream_, buffer_, *parser_, [self = this->shared_from_this()](Error error, size_t n) {
          if (error) return self->Refuse(error);
          if (self->parser_->is_done()) return self->OnRequest();
          self->body_bytes_ += n;
          self->core_->unfinished_bytes += n;
          const size_t others = self->core_->unfinished_bytes - self->body_bytes_;
          if (others > 0 &&
              self->core_->unfinished_bytes > self->core_->options.max_unfinished_bytes) {
            return self->RefuseWith(503, "too many bytes of unfinished requests");
          }
          self->ReadMore();
        });
  }

  void Refuse(Error error) {
    int status = 400;
    if (error == bhttp::error::header_limit) status = 431;
    if (error == bhttp::error::body_limit) status = 413;
    const bool protocol = error.category() == bhttp::make_error_code(bhttp::error{}).category();
    if (!protocol || error == bhttp::error::end_of_stream ||
        error == bhttp::error::partial_message) {
      return Close();
    }
    RefuseWith(status, error.message());
  }

  void RefuseWith(int status, std::string_view why) {
    ForgetBody();
    keep_alive_ = false;
    head_request_ = false;
    SendWhole(Response::Text(status, fmt::format("{}\n", why)));
  }

  // It is the handler's now, or nobody's.
  void ForgetBody() { core_->unfinished_bytes -= std::exchange(body_bytes_, 0); }

  void OnRequest() {
    if (client_.SecondsLeft() <= 0) return Close();
    SetWaiting(false);
    deadline_.Clear();
    auto& message = parser_->get();
    message.target(OriginForm(View(message.target())));
    keep_alive_ = message.version() >= 11 && message.keep_alive() && !core_->closing;
    head_request_ = message.method() == bhttp::verb::head;
    AwaitTurn(*core_, View(message.target()),
              [self = this->shared_from_this()](bool admitted) { self->OnTurn(admitted); });
  }

  void OnTurn(bool admitted) {
    if (closed_) return;
    ForgetBody();
    // A later read may just have waited in a pipeline.  A change that is made after its client has
    // given up, as after a pause of this process, could undo newer ones.
    const bool read = head_request_ || parser_->get().method() == bhttp::verb::get;
    if ((std::exchange(first_, false) || !read) && ClientGaveUp(socket().native_handle()))
      return Close();
    if (admitted) return Serve();
    parser_.reset();  // With the body: the connection may stay for long.
    Response busy = Response::Text(503, "server is busy: too many requests of this kind\n");
    busy.headers.emplace_back("Retry-After", "1");
    SendWhole(std::move(busy));
  }

  void Serve() {
    auto& message = parser_->get();
    Request request;
    request.method = View(message.method_string());
    request.target = View(message.target());
    for (const auto& field : message) {
      request.headers.emplace_back(View(field.name_string()), View(field.value()));
    }
    request.body = std::move(message.body());
    request.peer = peer_;
    request.certificate_name = client_.name;
    request.alt_names = client_.alt_names;
    request.client_left = [observer = observer_] { return observer->ClientLeft(); };
    self_ = this->shared_from_this();
    // The handler may answer on any thread, and after the connection has gone.
    auto send = [core = core_, weak = this->weak_from_this()](Response response) {
      asio::dispatch(core->io, [weak, response = std::move(response)]() mutable {
        if (auto self = weak.lock()) self->SendWhole(std::move(response));
      });
    };
    core_->router->Route(std::move(request), Responder(std::move(send)));
  }

  void Enqueue(std::string bytes) {
    queue_.push_back(std::move(bytes));
    if (queue_.size() == 1) WriteNext();
  }

  void WriteNext() {
    deadline_.SetIn(core_->options.write_timeout);
    size_t n = std::min(kPieceBytes, queue_.front().size() - sent_);
    asio::async_write(stream_, asio::buffer(queue_.front().data() + sent_, n),
                      [self = this->shared_from_this()](Error error, size_t written) {
                        self->OnWritten(error, written);
                      });
  }

  void OnWritten(Error error, size_t n) {
    if (closed_) return;
    if (error) return Close();
    sent_ += n;
    if (sent_ < queue_.front().size()) return WriteNext();
    sent_ = 0;
    queue_.pop_front();
    if (!queue_.empty()) return WriteNext();
    deadline_.Clear();
    self_ = nullptr;
    if (!keep_alive_) return Shutdown();
    AwaitRequest();
  }

  // Without TLS's closure alert, strict clients take the answer for cut short.
  void Shutdown() {
    deadline_.SetIn(std::chrono::seconds(1));
    if constexpr (std::is_same_v<Stream, Socket>) {
      EndOutput();
    } else if constexpr (std::is_same_v<Stream, AdoptedTls>) {
      SSL_shutdown(stream_.native_handle());
      ERR_clear_error();
      EndOutput();
    } else {
      SSL_set_shutdown(stream_.native_handle(),
                       SSL_RECEIVED_SHUTDOWN);  // The peer's is not awaited.
      stream_.async_shutdown([self = this->shared_from_this()](Error) { self->EndOutput(); });
    }
  }

  // Lets the peer read what was sent: a close with unread input would reset the connection.
  void EndOutput() {
    Error ignored;
    socket().shutdown(Socket::shutdown_send, ignored);
    Linger();
  }

  void Linger() {
    buffer_.clear();
    socket().async_read_some(buffer_.prepare(kReadBytes),
                             [self = this->shared_from_this()](Error error, size_t) {
                               error ? self->Close() : self->Linger();
                             });
  }

  std::shared_ptr<ServerCore> core_;
  const std::string peer_;
  tls::Peer client_;
  Stream stream_;
  const std::shared_ptr<SocketObserver> observer_ =
      std::make_shared<SocketObserver>(socket().native_handle());
  Deadline deadline_{core_->io, [this] { this->shared_from_this()->Close(); }};
  beast::flat_buffer buffer_;
  std::optional<bhttp::request_parser<bhttp::string_body>> parser_;
  std::deque<std::string> queue_;
  size_t sent_ = 0;  // Of the first in `queue_`.
  std::shared_ptr<Session> self_;
  std::optional<std::list<SessionBase*>::iterator> waiting_at_;
  size_t head_room_ = 0;  // Of the request that is being read, as the next.
  size_t body_bytes_ = 0;
  bool first_ = true;  // Request.
  bool closed_ = false;
  bool keep_alive_ = false;
  bool head_request_ = false;
  bool answering_ = false;
};

}  // namespace

void StartSession(std::shared_ptr<ServerCore> core, Socket socket, std::string bytes,
                  std::string peer, bool tls, std::shared_ptr<SSL> session) {
  if (core->closing || ClientGaveUp(socket.native_handle())) return;
  if (core->sessions.size() >= core->options.max_connections) {
    if (core->waiting.empty()) return;
    core->waiting.front()->Close();
  }
  Error ignored;
  socket.set_option(asio::ip::tcp::no_delay(true), ignored);
  if (session != nullptr) {
    std::make_shared<Session<AdoptedTls>>(core, std::move(peer), std::move(socket),
                                          std::move(session))
        ->Start(std::move(bytes));
    return;
  }
  if (!tls) {
    std::make_shared<Session<Socket>>(core, std::move(peer), std::move(socket))
        ->Start(std::move(bytes));
    return;
  }
  if (!core->tls) return;
  if (const auto current = core->tls->Current(); current.ok()) {
    asio::ssl::context context = AsioContextOf(**current);
    std::make_shared<Session<asio::ssl::stream<Socket>>>(core, std::move(peer), std::move(socket),
                                                         context)
        ->Start(std::move(bytes));
  }
}

}  // namespace tikv::http
