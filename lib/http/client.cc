#include "lib/http/client.h"

#include <absl/strings/ascii.h>
#include <curl/curl.h>

#include <boost/asio/ssl/context.hpp>
#include <map>
#include <optional>
#include <thread>

#include "lib/base/await.h"
#include "lib/base/check.h"
#include "lib/base/mutex.h"
#include "lib/base/status.h"
#include "lib/http/changed_files.h"

namespace tikv::http {
namespace {

namespace asio = boost::asio;
using Error = boost::system::error_code;
using FetchCallback = Callback<absl::StatusOr<Response>>;

constexpr size_t kMaxHeadBytes = 8 << 10;  // Of an answer, with its trailers.

// Whom to trust.
Error Trust(const ClientOptions& options, asio::ssl::context* context) {
  Error error;
  if (!options.ca.empty()) {
    context->add_certificate_authority(asio::buffer(options.ca), error);
  } else if (!options.ca_path.empty()) {
    context->load_verify_file(options.ca_path, error);
  } else {
    context->set_default_verify_paths(error);
  }
  return error;
}

// Who we are, if anybody.
Error Identify(const ClientOptions& options, asio::ssl::context* context) {
  Error error;
  if (!options.cert.empty()) {
    context->use_certificate_chain(asio::buffer(options.cert), error);
  } else if (!options.cert_path.empty()) {
    context->use_certificate_chain_file(options.cert_path, error);
  }
  if (error) return error;
  if (!options.key.empty()) {
    context->use_private_key(asio::buffer(options.key), asio::ssl::context::pem, error);
  } else if (!options.key_path.empty()) {
    context->use_private_key_file(options.key_path, asio::ssl::context::pem, error);
  }
  return error;
}

// The client's certificates.  libcurl would read the files for each connection, and so fail while
// they are being replaced.  Not thread-safe.
class ClientTls {
 public:
  explicit ClientTls(const ClientOptions& options) : options_(options) {}

  // Loads the files at the first use, which takes a while, and again when they were replaced.  If
  // the new ones are unusable, the old ones stay.
  absl::Status Refresh() {
    const std::chrono::nanoseconds now = std::chrono::steady_clock::now().time_since_epoch();
    if (!files_) {
      files_.emplace(std::vector{options_.ca_path, options_.cert_path, options_.key_path});
      status_ = Load();
    } else if (files_->Check(now.count())) {
      status_ = Load();
    }
    return context_ ? absl::OkStatus() : status_;
  }

  // libcurl's callback for a new connection.  REQUIRES: Refresh has succeeded.
  static CURLcode Configure(CURL*, void* ssl_ctx, void* self) {
    auto* to = static_cast<SSL_CTX*>(ssl_ctx);
    SSL_CTX* from = static_cast<ClientTls*>(self)->context_->native_handle();
    SSL_CTX_set1_cert_store(to, SSL_CTX_get_cert_store(from));
    X509* cert = SSL_CTX_get0_certificate(from);
    EVP_PKEY* key = SSL_CTX_get0_privatekey(from);
    if (cert == nullptr || key == nullptr) return CURLE_OK;
    STACK_OF(X509)* chain = nullptr;
    SSL_CTX_get0_chain_certs(from, &chain);
    return SSL_CTX_use_cert_and_key(to, cert, key, chain, 1) == 1 ? CURLE_OK
                                                                  : CURLE_SSL_CERTPROBLEM;
  }

 private:
  absl::Status Load() {
    asio::ssl::context context(asio::ssl::context::tls_client);
    if (const Error error = Trust(options_, &context)) {
      return InvalidArgument("CA certificate {}: {}", options_.ca_path, error.message());
    }
    if (const Error error = Identify(options_, &context)) {
      return InvalidArgument("certificate {} with key {}: {}", options_.cert_path,
                             options_.key_path, error.message());
    }
    context_.emplace(std::move(context));
    return absl::OkStatus();
  }

  const ClientOptions& options_;
  std::optional<ChangedFiles> files_;
  std::optional<asio::ssl::context> context_;
  absl::Status status_;  // Of the last Load.
};

// One request and its response.
class Transfer {
 public:
  Transfer(ClientRequest request, size_t max_body_bytes, FetchCallback done)
      : request_(std::move(request)), max_body_bytes_(max_body_bytes), done_(std::move(done)) {
    CHECK(easy_ != nullptr);
  }
  ~Transfer() {
    curl_easy_cleanup(easy_);
    curl_slist_free_all(headers_);
  }
  Transfer(const Transfer&) = delete;
  Transfer& operator=(const Transfer&) = delete;

  CURL* easy() const { return easy_; }

  absl::Status Prepare(ClientTls* tls) {
    const bool secure = request_.url.starts_with("https://");
    // libcurl would guess a missing scheme, and take the path for a missing host.
    if ((!secure && !request_.url.starts_with("http://")) || Origin().empty()) {
      return InvalidArgument("URL {}: expected http://HOST or https://HOST", request_.url);
    }
    if (secure) RETURN_IF_ERROR(tls->Refresh());
    Set(CURLOPT_URL, request_.url.c_str());
    Set(CURLOPT_PATH_AS_IS, 1L);
    Set(CURLOPT_DISALLOW_USERNAME_IN_URL, 1L);
    Set(CURLOPT_PROXY, "");  // Whatever the environment says.
    Set(CURLOPT_HTTP_VERSION, long{CURL_HTTP_VERSION_1_1});
    Set(CURLOPT_FORBID_REUSE, 1L);
    Set(CURLOPT_DNS_CACHE_TIMEOUT, 0L);  // A pod that restarts has a new address.
    Set(CURLOPT_TIMEOUT_MS, std::max<long>(request_.timeout.count(), 1));
    Set(CURLOPT_NOSIGNAL, 1L);
    Set(CURLOPT_QUICK_EXIT, 1L);  // Or a timeout would wait for a stalled DNS lookup.
    Set(CURLOPT_ERRORBUFFER, details_);
    SetTls(tls);
    SetMessage();
    Set(CURLOPT_HEADERFUNCTION, &Transfer::OnHeader);
    Set(CURLOPT_HEADERDATA, this);
    Set(CURLOPT_WRITEFUNCTION, &Transfer::OnBody);
    Set(CURLOPT_WRITEDATA, this);
    return absl::OkStatus();
  }

  void Fail(absl::Status status) { std::move(done_)(std::move(status)); }
  void Finish(CURLcode code) {
    if (code != CURLE_OK) return Fail(Failure(code));
    response_.status = Number(CURLINFO_RESPONSE_CODE);
    std::move(done_)(std::move(response_));
  }

 private:
  template <class T>
  void Set(CURLoption option, T value) {
    curl_easy_setopt(easy_, option, value);
  }

  int Number(CURLINFO what) const {
    long value = 0;
    curl_easy_getinfo(easy_, what, &value);
    return static_cast<int>(value);
  }

  std::string_view Origin() const {
    const std::string_view rest =
        std::string_view(request_.url).substr(request_.url.find("//") + 2);
    return rest.substr(0, rest.find_first_of("/?"));
  }

  // libcurl must add no authorities of its own to those of `tls`.
  void SetTls(ClientTls* tls) {
    Set(CURLOPT_CAINFO, nullptr);
    Set(CURLOPT_CAPATH, nullptr);
    Set(CURLOPT_CA_CACHE_TIMEOUT, 0L);
    Set(CURLOPT_SSL_OPTIONS, long{CURLSSLOPT_NO_PARTIALCHAIN});
    Set(CURLOPT_SSL_SESSIONID_CACHE, 0L);  // A resumed session would outlive replaced files.
    Set(CURLOPT_SSL_CTX_FUNCTION, &ClientTls::Configure);
    Set(CURLOPT_SSL_CTX_DATA, tls);
  }

  void SetMessage() {
    const auto add = [this](const std::string& line) {
      headers_ = curl_slist_append(headers_, line.c_str());
    };
    // To libcurl, "name;" is an empty value, and "name:" removes one of its defaults.
    for (const auto& [name, value] : request_.headers) {
      add(value.empty() ? name + ";" : fmt::format("{}: {}", name, value));
    }
    for (const char* line : {"Connection: close", "Accept:", "Content-Type:", "Expect:"}) add(line);
    Set(CURLOPT_HTTPHEADER, headers_);
    Set(CURLOPT_CUSTOMREQUEST, request_.method.c_str());
    if (request_.method == "HEAD") return Set(CURLOPT_NOBODY, 1L);
    if (request_.body.empty() && request_.method != "PUT" && request_.method != "POST") return;
    Set(CURLOPT_POSTFIELDSIZE_LARGE, static_cast<curl_off_t>(request_.body.size()));
    Set(CURLOPT_POSTFIELDS, request_.body.data());
  }

  static size_t OnHeader(char* data, size_t, size_t size, void* transfer) {
    auto* self = static_cast<Transfer*>(transfer);
    self->head_bytes_ += size;
    if (self->head_bytes_ > kMaxHeadBytes) return 0;
    const std::string line(data, size);
    const size_t colon = line.find(':');
    if (colon != std::string::npos && !line.starts_with("HTTP/")) {
      self->response_.headers.emplace_back(line.substr(0, colon), line.substr(colon + 1));
      absl::StripAsciiWhitespace(&self->response_.headers.back().second);
    }
    return size;
  }

  static size_t OnBody(char* data, size_t, size_t size, void* transfer) {
    auto* self = static_cast<Transfer*>(transfer);
    self->body_too_large_ = self->response_.body.size() + size > self->max_body_bytes_;
    if (self->body_too_large_) return 0;
    self->response_.body.append(data, size);
    return size;
  }

  absl::Status Failure(CURLcode code) const {
    if (body_too_large_) {
      return ResourceExhausted("{}: the body is larger than {} bytes", Origin(), max_body_bytes_);
    }
    const std::string_view why = details_[0] != '\0' ? &details_[0] : curl_easy_strerror(code);
    switch (code) {
      case CURLE_URL_MALFORMAT:
      case CURLE_LOGIN_DENIED:
        return InvalidArgument("URL {}: {}", request_.url, curl_easy_strerror(CURLE_URL_MALFORMAT));
      case CURLE_OPERATION_TIMEDOUT:
        return DeadlineExceeded("{}: no answer within {} ms", Origin(), request_.timeout.count());
      case CURLE_COULDNT_RESOLVE_HOST:
        return Unavailable("{}: resolve: {}", Origin(), why);
      case CURLE_COULDNT_CONNECT:
        return Unavailable("{}: connect: {}", Origin(),
                           std::generic_category().message(Number(CURLINFO_OS_ERRNO)));
      case CURLE_SSL_CONNECT_ERROR:
      case CURLE_PEER_FAILED_VERIFICATION:
        return Unavailable("{}: TLS handshake: {}", Origin(), why);
      default:
        return Unavailable("{}: {}: {}", Origin(), code == CURLE_SEND_ERROR ? "send" : "receive",
                           why);
    }
  }

  const ClientRequest request_;
  const size_t max_body_bytes_;
  FetchCallback done_;
  CURL* const easy_ = curl_easy_init();
  curl_slist* headers_ = nullptr;
  char details_[CURL_ERROR_SIZE] = {};
  size_t head_bytes_ = 0;
  bool body_too_large_ = false;
  Response response_;
};

}  // namespace

class Client::Impl {
 public:
  explicit Impl(ClientOptions options) : options_(std::move(options)) {}
  ~Impl() { curl_multi_cleanup(multi_); }

  void Submit(ClientRequest request, FetchCallback done) {
    const MutexLock lock(&mutex_);
    if (multi_ == nullptr) {
      static const CURLcode kStarted = curl_global_init(CURL_GLOBAL_DEFAULT);
      multi_ = curl_multi_init();
      CHECK(kStarted == CURLE_OK && multi_ != nullptr);
      thread_ = std::thread([this] { Run(); });
    }
    queued_.push_back(
        std::make_unique<Transfer>(std::move(request), options_.max_body_bytes, std::move(done)));
    curl_multi_wakeup(multi_);
  }

  void Stop() {
    {
      const MutexLock lock(&mutex_);
      if (multi_ == nullptr) return;
      stopping_ = true;
      curl_multi_wakeup(multi_);
    }
    thread_.join();
  }

 private:
  void Run() {
    // libcurl has no wake-ups if it was made while the process was out of descriptors.
    constexpr int kMaxWaitMs = 1'000;
    pthread_setname_np(pthread_self(), "http-client");
    while (StartQueued()) {
      int count = 0;
      curl_multi_perform(multi_, &count);
      while (const CURLMsg* message = curl_multi_info_read(multi_, &count)) {
        const CURLcode code = message->data.result;  // Remove frees the message.
        Remove(message->easy_handle)->Finish(code);
      }
      curl_multi_poll(multi_, nullptr, 0, kMaxWaitMs, nullptr);
    }
  }

  // False once the client is stopping and every callback has run.
  bool StartQueued() {
    for (;;) {
      mutex_.Lock();
      std::vector<std::unique_ptr<Transfer>> queued = std::exchange(queued_, {});
      const bool stopping = stopping_;
      mutex_.Unlock();
      if (queued.empty() && (!stopping || running_.empty())) return !stopping;
      const absl::Status closed = Cancelled("the HTTP client is being closed");
      while (stopping && !running_.empty()) queued.push_back(Remove(running_.begin()->first));
      for (std::unique_ptr<Transfer>& transfer : queued) {
        if (absl::Status status = stopping ? closed : transfer->Prepare(&tls_); !status.ok()) {
          transfer->Fail(std::move(status));
          continue;
        }
        CURL* const easy = transfer->easy();
        CHECK_EQ(curl_multi_add_handle(multi_, easy), CURLM_OK);
        running_.emplace(easy, std::move(transfer));
      }
    }
  }

  std::unique_ptr<Transfer> Remove(CURL* easy) {
    curl_multi_remove_handle(multi_, easy);
    return std::move(running_.extract(easy).mapped());
  }

  const ClientOptions options_;
  Mutex mutex_;
  std::vector<std::unique_ptr<Transfer>> queued_ ABSL_GUARDED_BY(mutex_);
  bool stopping_ ABSL_GUARDED_BY(mutex_) = false;
  CURLM* multi_ = nullptr;  // Set once, under the mutex, before the thread starts.
  std::thread thread_;

  // Only the thread uses these.
  ClientTls tls_{options_};
  std::map<CURL*, std::unique_ptr<Transfer>> running_;
};

Client::Client(ClientOptions options) : impl_(std::make_unique<Impl>(std::move(options))) {}

Client::~Client() { impl_->Stop(); }

void Client::FetchAsync(ClientRequest request, Callback<absl::StatusOr<Response>> done) {
  impl_->Submit(std::move(request), std::move(done));
}

absl::StatusOr<Response> Client::Fetch(ClientRequest request) {
  return Await<absl::StatusOr<Response>>(
      [&](auto done) { FetchAsync(std::move(request), std::move(done)); });
}

}  // namespace tikv::http
