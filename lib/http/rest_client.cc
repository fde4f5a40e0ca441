#include "lib/http/rest_client.h"

#include <cpprest/http_client.h>
#include <pplx/threadpool.h>

#include <boost/algorithm/string/predicate.hpp>
#include <mutex>

#include "lib/base/status.h"
#include "lib/tls/source.h"

namespace tikv::http {
namespace {

namespace rest = web::http;
namespace ssl = boost::asio::ssl;

constexpr size_t kThreads = 2;  // They only move bytes.
constexpr size_t kPieceBytes = 16 << 10;
constexpr std::chrono::hours kNever{24};

void StartThreads() {
  static std::once_flag once;
  std::call_once(once, [] {
    try {
      crossplat::threadpool::initialize_with_threads(kThreads);
    } catch (const std::exception&) {
      // Somebody was first: the library's default number then.
    }
  });
}

// --- Errors.

absl::Status FromException(const std::string& server) {
  try {
    throw;
  } catch (const rest::http_exception& e) {
    if (e.error_code() == std::errc::timed_out) {
      return DeadlineExceeded("{}: no answer in time", server);
    }
    return Unavailable("{}: {}", server, e.what());
  } catch (const std::exception& e) {
    return Unavailable("{}: {}", server, e.what());
  }
}

// --- Messages.

rest::http_request ToRest(const RestRequest& request, const std::string& server_name) {
  rest::http_request out(request.method);
  out.set_request_uri(web::uri(request.target));
  if (!server_name.empty()) out.headers().add("Host", server_name);
  std::string type = "application/json";
  for (const auto& [name, value] : request.headers) {
    boost::iequals(name, "Content-Type") ? void(type = value) : out.headers().add(name, value);
  }
  if (!request.body.empty()) out.set_body(request.body, type);
  return out;
}

Headers FromRest(const rest::http_headers& headers) {
  Headers out;
  for (const auto& [name, value] : headers) out.emplace_back(name, value);
  return out;
}

// Carries a body from the library's buffer to the receiver.  Its pending read keeps it alive.
class Pump : public std::enable_shared_from_this<Pump> {
 public:
  Pump(std::string server, std::shared_ptr<ResponseReceiver> receiver)
      : server_(std::move(server)), receiver_(std::move(receiver)), piece_(kPieceBytes, '\0') {}

  void Start(const pplx::task<rest::http_response>& answer) {
    answer.then([self = shared_from_this()](pplx::task<rest::http_response> t) {
      try {
        self->response_ = t.get();
      } catch (...) {
        return self->receiver_->OnEnd(FromException(self->server_));
      }
      self->receiver_->OnHead(self->response_.status_code(), FromRest(self->response_.headers()));
      self->Read();
    });
  }

 private:
  // The library's reads wait until they are full: so for one byte, then take what else is there.
  void Read() {
    response_.body()
        .streambuf()
        .getn(Into(0), 1)
        .then([self = shared_from_this()](pplx::task<size_t> t) {
          size_t n = 0;
          try {
            n = t.get();
          } catch (...) {
            return self->receiver_->OnEnd(FromException(self->server_));
          }
          if (n == 0) return self->receiver_->OnEnd(absl::OkStatus());
          auto buffer = self->response_.body().streambuf();
          const size_t more = std::min(buffer.in_avail(), kPieceBytes - 1);
          if (more > 0) n += buffer.getn(self->Into(1), more).get();  // Is there: does not wait.
          self->receiver_->OnPiece(self->piece_.substr(0, n));
          self->Read();
        });
  }
  uint8_t* Into(size_t at) { return reinterpret_cast<uint8_t*>(piece_.data() + at); }

  const std::string server_;
  const std::shared_ptr<ResponseReceiver> receiver_;
  rest::http_response response_;
  std::string piece_;
};

class CancelledAtEnd final : public ResponseStream {
 public:
  ~CancelledAtEnd() override { source_.cancel(); }
  pplx::cancellation_token token() const { return source_.get_token(); }

 private:
  pplx::cancellation_token_source source_;
};

class CppRestClient final : public RestClient {
 public:
  CppRestClient(const RestClientOptions& options, const rest::client::http_client_config& calls,
                const rest::client::http_client_config& streams)
      : server_(options.base_url),
        server_name_(options.server_name),
        calls_(options.base_url, calls),
        streams_(options.base_url, streams) {}

  absl::StatusOr<Response> Fetch(RestRequest request) override {
    try {
      rest::http_response answer = calls_.request(ToRest(request, server_name_)).get();
      Response response{answer.status_code(), FromRest(answer.headers()), {}};
      const std::vector<unsigned char> body = answer.extract_vector().get();
      response.body.assign(body.begin(), body.end());
      return response;
    } catch (...) {
      return FromException(server_);
    }
  }

  std::unique_ptr<ResponseStream> Stream(RestRequest request,
                                         std::shared_ptr<ResponseReceiver> receiver) override {
    auto stream = std::make_unique<CancelledAtEnd>();
    try {
      auto answer = streams_.request(ToRest(request, server_name_), stream->token());
      std::make_shared<Pump>(server_, receiver)->Start(answer);
    } catch (...) {
      receiver->OnEnd(FromException(server_));
    }
    return stream;
  }

 private:
  const std::string server_;
  const std::string server_name_;
  rest::client::http_client calls_;
  rest::client::http_client streams_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<RestClient>> NewRestClient(RestClientOptions options) {
  StartThreads();
  const auto source = std::make_shared<tls::Source>(
      tls::SourceOptions{.files = {options.ca.path, options.cert.path, options.key.path},
                         .texts = {options.ca.text, options.cert.text, options.key.text},
                         .on_reload = options.on_tls_reload});
  RETURN_IF_ERROR(source->Current().status());
  try {
    rest::client::http_client_config config;
    config.set_timeout(options.timeout);
    config.set_max_redirects(0);  // A token must not follow them.
    config.set_validate_certificates(options.verify);
    if (!options.proxy_url.empty()) config.set_proxy(web::web_proxy(options.proxy_url));
    config.set_ssl_context_callback(
        [source](ssl::context& context) { (*source->Current())->CopyTo(context.native_handle()); });
    rest::client::http_client_config streams = config;
    streams.set_timeout(kNever);
    return std::make_unique<CppRestClient>(options, config, streams);
  } catch (const std::exception& e) {
    return InvalidArgument("{}: {}", options.base_url, e.what());
  }
}

}  // namespace tikv::http
