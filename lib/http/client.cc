#include "lib/http/client.h"

#include <absl/strings/cord.h>

#include <algorithm>
#include <boost/asio/connect.hpp>
#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/ssl.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/beast/core/flat_buffer.hpp>
#include <boost/beast/core/tcp_stream.hpp>
#include <boost/beast/http.hpp>
#include <optional>
#include <thread>
#include <unordered_set>

#include "lib/base/await.h"
#include "lib/base/status.h"
#include "lib/http/asio_tls.h"
#include "lib/http/bounded_parse.h"
#include "lib/tls/source.h"

namespace tikv::http {
namespace {

namespace asio = boost::asio;
namespace beast = boost::beast;
namespace bhttp = boost::beast::http;
using asio::ip::tcp;
using Error = boost::system::error_code;

constexpr size_t kMaxHeadBytes = 8 << 10;  // Of an answer.
constexpr char kNeverSentPayload[] = "tikv/http-never-sent";

struct Url {
  bool tls = false;
  std::string host;
  std::string port;
  std::string target;
};

absl::StatusOr<Url> ParseUrl(std::string_view text) {
  Url url;
  size_t scheme = text.find("://");
  if (scheme == std::string_view::npos) return InvalidArgument("URL {}: no scheme", text);
  std::string_view name = text.substr(0, scheme);
  if (name != "http" && name != "https") return InvalidArgument("URL {}: unknown scheme", text);
  url.tls = name == "https";
  std::string_view rest = text.substr(scheme + 3);
  size_t slash = std::min(rest.find_first_of("/?"), rest.size());
  std::string_view authority = rest.substr(0, slash);
  url.target = rest.substr(slash);
  if (!url.target.starts_with('/')) url.target.insert(0, "/");
  size_t colon = authority.rfind(':');
  if (colon != std::string_view::npos && authority.find(']', colon) == std::string_view::npos) {
    url.port = authority.substr(colon + 1);
    authority = authority.substr(0, colon);
  } else {
    url.port = url.tls ? "443" : "80";
  }
  if (authority.starts_with('[') && authority.ends_with(']')) {
    authority = authority.substr(1, authority.size() - 2);
  }
  url.host = authority;
  if (url.host.empty()) return InvalidArgument("URL {}: no host", text);
  if (url.target.find_first_of(" \r\n\t") != std::string::npos) {
    return InvalidArgument("URL {}: whitespace in the path", text);
  }
  return url;
}

// A request under way, whatever its stream type.
class RoundTrip {
 public:
  virtual ~RoundTrip() = default;
  virtual void Cancel() = 0;
};

struct Core {
  ClientOptions options;
  asio::io_context io{1};
  std::optional<tls::Source> tls;
  std::unordered_set<RoundTrip*> live;  // On the I/O thread.
  bool closing = false;                 // Likewise.
};

// Resolve, connect, write, read: one method per step.  Its pending operation keeps it alive; one
// timer covers all steps.
template <class Stream>
class Fetcher final : public RoundTrip, public std::enable_shared_from_this<Fetcher<Stream>> {
  static constexpr bool kTls = !std::is_same_v<Stream, beast::tcp_stream>;
  static constexpr std::chrono::milliseconds kConnectAttempt{1'500};
  static constexpr std::chrono::milliseconds kCheckInterval{100};
  enum class Progress : uint8_t { kConnecting, kWriting, kWritten };

 public:
  template <class... Args>
  Fetcher(std::shared_ptr<Core> core, Url url, ClientRequest request,
          Callback<absl::StatusOr<Response>> done, Args&&... args)
      : core_(std::move(core)),
        url_(std::move(url)),
        timeout_(request.timeout),
        deadline_(asio::steady_timer::clock_type::now() + timeout_),
        still_wanted_(std::move(request.still_wanted)),
        half_close_(std::move(request.half_close)),
        done_(std::move(done)),
        resolver_(core_->io),
        timer_(core_->io),
        stream_(core_->io, std::forward<Args>(args)...) {
    Fill(std::move(request));
    core_->live.insert(this);
  }
  ~Fetcher() override { core_->live.erase(this); }

  void Start() {
    ArmTimer();
    resolver_.async_resolve(url_.host, url_.port,
                            [self = this->shared_from_this()](Error error, auto endpoints) {
                              if (error) return self->Fail("resolve", error);
                              self->Connect({endpoints.begin(), endpoints.end()});
                            });
  }

  void Cancel() override { Finish(Cancelled("the HTTP client is being closed")); }

 private:
  std::string Origin() const {
    const bool ipv6 = url_.host.find(':') != std::string::npos;
    return fmt::format("{}:{}", ipv6 ? "[" + url_.host + "]" : url_.host, url_.port);
  }

  void ArmTimer() {
    const auto next_check = asio::steady_timer::clock_type::now() + kCheckInterval;
    timer_.expires_at(still_wanted_ || half_close_ ? std::min(next_check, deadline_) : deadline_);
    timer_.async_wait([weak = this->weak_from_this()](Error error) {
      if (const auto self = weak.lock(); !error && self != nullptr && self->done_) self->OnTimer();
    });
  }

  void OnTimer() {
    if (timer_.expiry() == deadline_)
      return Finish(DeadlineExceeded("{}: no answer within {} ms", Origin(), timeout_.count()));
    if (Error ignored; progress_ == Progress::kWritten && half_close_ && half_close_())
      beast::get_lowest_layer(stream_).socket().shutdown(tcp::socket::shutdown_send, ignored);
    absl::Status wanted =
        still_wanted_ ? still_wanted_(progress_ != Progress::kConnecting) : absl::OkStatus();
    wanted.ok() ? ArmTimer() : Finish(std::move(wanted));
  }

  void Fill(ClientRequest request) {
    message_.version(11);
    message_.method_string(request.method);
    message_.target(url_.target);
    message_.set(bhttp::field::host, Origin());
    message_.set(bhttp::field::connection, "close");
    for (const auto& [name, value] : request.headers) message_.set(name, value);
    message_.body() = std::move(request.body);
    message_.prepare_payload();
  }

  // The kernel would repeat an unanswered attempt from the same port, which a load balancer keeps
  // sending to the same dead server.  A new socket gets a new choice, and the next address.
  void Connect(std::vector<tcp::endpoint> endpoints) {
    if (!done_) return;
    beast::tcp_stream& socket = beast::get_lowest_layer(stream_);
    socket.expires_after(kConnectAttempt);
    socket.async_connect(endpoints, [self = this->shared_from_this(), &socket, endpoints](
                                        Error error, const tcp::endpoint&) mutable {
      socket.expires_never();
      if (!error) return self->Handshake();
      if (error != beast::error::timeout) return self->Fail("connect", error);
      std::rotate(endpoints.begin(), endpoints.begin() + 1, endpoints.end());
      self->Connect(std::move(endpoints));
    });
  }

  void Handshake() {
    if constexpr (kTls) {
      SSL_set_tlsext_host_name(stream_.native_handle(), url_.host.c_str());
      stream_.set_verify_callback(asio::ssl::host_name_verification(url_.host));
      stream_.async_handshake(asio::ssl::stream_base::client,
                              [self = this->shared_from_this()](Error error) {
                                error ? self->Fail("TLS handshake", error) : self->Write();
                              });
    } else {
      Write();
    }
  }

  void Write() {
    progress_ = Progress::kWriting;
    bhttp::async_write(stream_, message_, [self = this->shared_from_this()](Error error, size_t) {
      error ? self->Fail("send", error) : self->Read();
    });
  }

  void Read() {
    progress_ = Progress::kWritten;
    parser_.body_limit(core_->options.max_body_bytes);
    if (message_.method() == bhttp::verb::head) parser_.skip(true);
    ReadHead();
  }

  void ReadHead() {
    stream_.async_read_some(
        buffer_.prepare(kReadBytes), [self = this->shared_from_this()](Error error, size_t n) {
          self->buffer_.commit(n);
          if (!error) error = ParseHead(self->parser_, self->buffer_, &self->head_room_);
          if (error == bhttp::error::need_more) return self->ReadHead();
          error || self->parser_.is_done() ? self->OnRead(error) : self->ReadBody();
        });
  }

  void ReadBody() {
    bhttp::async_read(
        stream_, buffer_, parser_,
        [self = this->shared_from_this()](Error error, size_t) { self->OnRead(error); });
  }

  void OnRead(Error error) {
    if (error == bhttp::error::body_limit) {
      return Finish(ResourceExhausted("{}: the body is larger than {} bytes", Origin(),
                                      core_->options.max_body_bytes));
    }
    error ? Fail("receive", error) : Deliver();
  }

  void Deliver() {
    Response response;
    auto& message = parser_.get();
    response.status = static_cast<int>(message.result_int());
    for (const auto& field : message) {
      auto name = field.name_string();
      auto value = field.value();
      response.headers.emplace_back(std::string(name.data(), name.size()),
                                    std::string(value.data(), value.size()));
    }
    response.body = std::move(message.body());
    Finish(std::move(response));
  }

  void Fail(const char* step, Error error) {
    Finish(Unavailable("{}: {}: {}", Origin(), step, error.message()));
  }

  void Finish(absl::StatusOr<Response> result) {
    if (!done_) return;
    if (progress_ == Progress::kConnecting) {
      absl::Status error = result.status();
      error.SetPayload(kNeverSentPayload, absl::Cord());
      result = std::move(error);
    }
    auto done = std::move(done_);
    done_ = nullptr;
    timer_.cancel();
    resolver_.cancel();
    beast::get_lowest_layer(stream_).close();
    std::move(done)(std::move(result));
  }

  std::shared_ptr<Core> core_;
  const Url url_;
  const std::chrono::milliseconds timeout_;
  const asio::steady_timer::time_point deadline_;
  const std::function<absl::Status(bool sent)> still_wanted_;
  const std::function<bool()> half_close_;
  Progress progress_ = Progress::kConnecting;
  Callback<absl::StatusOr<Response>> done_;
  bhttp::request<bhttp::string_body> message_;
  bhttp::response_parser<bhttp::string_body> parser_;
  size_t head_room_ = kMaxHeadBytes;
  beast::flat_buffer buffer_{kMaxHeadBytes + kMaxUnparsedBytes};
  tcp::resolver resolver_;
  asio::steady_timer timer_;
  Stream stream_;
};

tls::Source& TlsOf(Core* core) {
  const ClientOptions& o = core->options;
  if (core->tls) return *core->tls;
  return core->tls.emplace(tls::SourceOptions{.files = {.ca_path = o.ca_path,
                                                        .cert_path = o.cert_path,
                                                        .key_path = o.key_path,
                                                        .own_names = o.own_names},
                                              .texts = {o.ca, o.cert, o.key},
                                              .on_reload = o.on_tls_reload});
}

}  // namespace

bool NeverSent(const absl::Status& result) {
  return result.GetPayload(kNeverSentPayload).has_value();
}

struct Client::Impl {
  std::shared_ptr<Core> core = std::make_shared<Core>();
  asio::executor_work_guard<asio::io_context::executor_type> work{core->io.get_executor()};
  std::mutex mutex;
  std::thread thread;  // Guarded by mutex.

  void StartThread() {
    std::lock_guard lock(mutex);
    if (thread.joinable()) return;
    thread = std::thread([core = core] {
      pthread_setname_np(pthread_self(), "http-client");
      core->io.run();
    });
  }
};

Client::Client(ClientOptions options) : impl_(std::make_shared<Impl>()) {
  const ClientOptions& kept = impl_->core->options = std::move(options);
  // Files may be unusable by the first request.  The system's authorities take long, so they wait.
  if (!kept.ca_path.empty() || !kept.cert_path.empty()) TlsOf(impl_->core.get());
}

Client::~Client() {
  if (!impl_->thread.joinable()) return;
  asio::post(impl_->core->io, [core = impl_->core] {
    core->closing = true;
    for (RoundTrip* e : std::vector<RoundTrip*>(core->live.begin(), core->live.end())) e->Cancel();
  });
  impl_->work.reset();
  impl_->thread.join();
}

void Client::FetchAsync(ClientRequest request, Callback<absl::StatusOr<Response>> done) {
  impl_->StartThread();
  asio::post(impl_->core->io, [core = impl_->core, request = std::move(request),
                               done = std::move(done)]() mutable {
    absl::StatusOr<Url> url = ParseUrl(request.url);
    if (!url.ok()) return std::move(done)(url.status());
    if (core->closing) return std::move(done)(Cancelled("the HTTP client is being closed"));
    if (!url->tls) {
      std::make_shared<Fetcher<beast::tcp_stream>>(core, *url, std::move(request), std::move(done))
          ->Start();
      return;
    }
    const auto current = TlsOf(core.get()).Current();
    if (!current.ok()) return std::move(done)(current.status());
    asio::ssl::context context = AsioContextOf(**current);
    std::make_shared<Fetcher<asio::ssl::stream<beast::tcp_stream>>>(core, *url, std::move(request),
                                                                    std::move(done), context)
        ->Start();
  });
}

absl::StatusOr<Response> Client::Fetch(ClientRequest request) {
  return Await<absl::StatusOr<Response>>(
      [&](auto done) { FetchAsync(std::move(request), std::move(done)); });
}

}  // namespace tikv::http
