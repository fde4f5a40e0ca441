#include "lib/objstore/transport.h"

#include <absl/cleanup/cleanup.h>
#include <absl/strings/ascii.h>
#include <curl/curl.h>
#include <openssl/x509.h>
#include <unistd.h>

#include <system_error>

#include "lib/base/check.h"
#include "lib/base/mutex.h"
#include "lib/base/status.h"

namespace tikv::objstore {
namespace {

constexpr size_t kMaxBodyBytes = 16 << 20;
constexpr size_t kMaxHeadBytes = 64 << 10;
constexpr size_t kMaxIdlePools = 16;
constexpr long kConnectSeconds = 10;
constexpr long kRequestSeconds = 15L * 60;

// One request and its response.
class Transfer {
 public:
  // `request` must outlive it.
  Transfer(const HttpRequest& request, const TransportOptions& options) : request_(request) {
    CHECK(easy_ != nullptr);
    SetRoute(options);
    SetTrust(options);
    SetTimeouts();
    SetMessage();
    Set(CURLOPT_HEADERFUNCTION, &Transfer::OnHeader);
    Set(CURLOPT_HEADERDATA, this);
    Set(CURLOPT_WRITEFUNCTION, &Transfer::OnBody);
    Set(CURLOPT_WRITEDATA, this);
    Set(CURLOPT_BUFFERSIZE, 256L << 10);
    Set(CURLOPT_ERRORBUFFER, details_);
  }
  ~Transfer() {
    curl_easy_cleanup(easy_);
    curl_slist_free_all(headers_);
  }
  Transfer(const Transfer&) = delete;
  Transfer& operator=(const Transfer&) = delete;

  absl::StatusOr<http::Response> Run(CURLM* pool, const CancelCheck& cancelled) {
    CURLMcode error = curl_multi_add_handle(pool, easy_);
    const absl::Cleanup remove = [&] { curl_multi_remove_handle(pool, easy_); };
    for (int count = 0; error == CURLM_OK;) {
      if (cancelled()) return Cancelled("interrupted");
      error = curl_multi_perform(pool, &count);
      if (error != CURLM_OK) break;
      if (const CURLMsg* done = curl_multi_info_read(pool, &count))
        return Finish(done->data.result);
      error = curl_multi_poll(pool, nullptr, 0, kCancelCheckInterval / std::chrono::milliseconds(1),
                              nullptr);
    }
    return Unavailable("libcurl: {}", curl_multi_strerror(error));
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

  void SetRoute(const TransportOptions& options) {
    const std::string& proxy =
        request_.url.starts_with("https:") ? options.https_proxy : options.http_proxy;
    has_proxy_ = !request_.direct && !proxy.empty();
    Set(CURLOPT_URL, request_.url.c_str());
    Set(CURLOPT_PROTOCOLS_STR, "http,https");
    Set(CURLOPT_HTTP_VERSION, long{CURL_HTTP_VERSION_1_1});
    Set(CURLOPT_PROXY, has_proxy_ ? proxy.c_str() : "");
    Set(CURLOPT_NOPROXY, options.no_proxy.c_str());
  }

  void SetTrust(const TransportOptions& options) {
    const char* file = options.ca_bundle.c_str();
    const char* folder = nullptr;
    if (options.ca_bundle.empty()) {
      file = options.ca_file.empty() ? X509_get_default_cert_file() : options.ca_file.c_str();
      folder = options.ca_folder.empty() ? X509_get_default_cert_dir() : options.ca_folder.c_str();
      if (access(file, F_OK) != 0) file = nullptr;  // As in OpenSSL, the folder may be enough.
    }
    for (const CURLoption option : {CURLOPT_CAINFO, CURLOPT_PROXY_CAINFO}) Set(option, file);
    for (const CURLoption option : {CURLOPT_CAPATH, CURLOPT_PROXY_CAPATH}) Set(option, folder);
  }

  void SetTimeouts() {
    const long silence = request_.max_silence.count();
    Set(CURLOPT_NOSIGNAL, 1L);
    Set(CURLOPT_QUICK_EXIT, 1L);  // Or a cancelled request would wait for a stalled DNS lookup.
    Set(CURLOPT_TCP_KEEPALIVE, 1L);
    Set(CURLOPT_CONNECTTIMEOUT, std::min(kConnectSeconds, silence));
    Set(CURLOPT_LOW_SPEED_LIMIT, 1L);
    Set(CURLOPT_LOW_SPEED_TIME, silence);
    Set(CURLOPT_TIMEOUT, kRequestSeconds);
  }

  void SetMessage() {
    const auto add = [this](const std::string& line) {
      headers_ = curl_slist_append(headers_, line.c_str());
    };
    for (const auto& [name, value] : request_.headers) {
      if (!value.empty()) add(fmt::format("{}: {}", name, value));
    }
    if (!request_.headers.contains("content-type")) add("content-type:");  // Not libcurl's default.
    Set(CURLOPT_HTTPHEADER, headers_);
    Set(CURLOPT_USERAGENT, "tikv-cpp");
    Set(CURLOPT_CUSTOMREQUEST, request_.method.c_str());
    if (request_.method != "PUT" && request_.method != "POST") return;
    Set(CURLOPT_POSTFIELDSIZE_LARGE, static_cast<curl_off_t>(request_.body.size()));
    Set(CURLOPT_POSTFIELDS, request_.body.empty() ? "" : request_.body.data());
  }

  static size_t OnHeader(char* data, size_t, size_t size, void* transfer) {
    auto* self = static_cast<Transfer*>(transfer);
    self->head_bytes_ += size;
    if (self->head_bytes_ > kMaxHeadBytes) return 0;
    const std::string line(data, size);
    if (line.starts_with("HTTP/")) {
      self->response_.headers.clear();  // Those of a proxy, or of "100 Continue".
    } else if (const size_t colon = line.find(':'); colon != std::string::npos) {
      self->response_.headers.emplace_back(line.substr(0, colon), line.substr(colon + 1));
      absl::StripAsciiWhitespace(&self->response_.headers.back().second);
    }
    return size;
  }

  static size_t OnBody(char* data, size_t, size_t size, void* transfer) {
    std::string& body = static_cast<Transfer*>(transfer)->response_.body;
    if (body.size() + size > kMaxBodyBytes) return 0;
    body.append(data, size);
    return size;
  }

  absl::StatusOr<http::Response> Finish(CURLcode code) {
    if (code != CURLE_OK) {
      const std::string& url = request_.url;
      return Annotate(Failure(code), url.substr(0, url.find_first_of("/?", url.find("//") + 2)));
    }
    response_.status = Number(CURLINFO_RESPONSE_CODE);
    return std::move(response_);
  }

  // The details of other errors than these may quote the proxy's URL with its password.
  absl::Status Failure(CURLcode code) const {
    if (code == CURLE_PEER_FAILED_VERIFICATION || code == CURLE_SSL_CACERT_BADFILE) {
      return InvalidArgument(
          "{}; for a private CA, set AWS_CA_BUNDLE or SSL_CERT_FILE to its certificate",
          &details_[0]);
    }
    if (code == CURLE_WRITE_ERROR) return InvalidArgument("the server's answer is too large");
    if (code == CURLE_URL_MALFORMAT) return InvalidArgument("the URL is invalid");
    if (const int status = Number(CURLINFO_HTTP_CONNECTCODE); status >= 300) {
      const std::string text = fmt::format("the proxy answered {}", status);
      return status == 403 || status == 407 ? absl::InvalidArgumentError(text)
                                            : absl::UnavailableError(text);
    }
    const int error = Number(CURLINFO_OS_ERRNO);
    return Unavailable("{}{}{}", curl_easy_strerror(code),
                       error == 0 ? "" : ": " + std::generic_category().message(error),
                       has_proxy_ ? " (a proxy is configured)" : "");
  }

  const HttpRequest& request_;
  CURL* const easy_ = curl_easy_init();
  curl_slist* headers_ = nullptr;
  bool has_proxy_ = false;
  char details_[CURL_ERROR_SIZE] = {};
  size_t head_bytes_ = 0;
  http::Response response_;
};

// libcurl cannot share connections between threads, so each request borrows a whole pool of them.
class CurlTransport final : public Transport {
 public:
  explicit CurlTransport(TransportOptions options) : options_(std::move(options)) {}

  absl::StatusOr<http::Response> Send(const HttpRequest& request,
                                      const CancelCheck& cancelled) override {
    static const CURLcode kStarted = curl_global_init(CURL_GLOBAL_DEFAULT);
    if (kStarted != CURLE_OK) return InvalidArgument("libcurl: {}", curl_easy_strerror(kStarted));
    for (const auto& [name, value] : request.headers) {
      if (value.size() > (16 << 10) || std::ranges::any_of(value, absl::ascii_iscntrl)) {
        return InvalidArgument(
            "the value for {} is too long, or has a control character such as a newline", name);
      }
    }
    Pool pool = Borrow();
    if (pool == nullptr) return Unavailable("libcurl is out of memory or file descriptors");
    absl::StatusOr<http::Response> response =
        Transfer(request, options_).Run(pool.get(), cancelled);
    // After a failure, a new connection may reach a healthier server.
    if (response.ok() && response->status < 500) Keep(std::move(pool));
    return response;
  }

 private:
  using Pool = std::unique_ptr<CURLM, CURLMcode (*)(CURLM*)>;

  Pool Borrow() {
    const MutexLock lock(&mutex_);
    if (idle_.empty()) return {curl_multi_init(), curl_multi_cleanup};
    Pool pool = std::move(idle_.back());
    idle_.pop_back();
    return pool;
  }

  void Keep(Pool pool) {
    const MutexLock lock(&mutex_);
    if (idle_.size() < kMaxIdlePools) idle_.push_back(std::move(pool));
  }

  const TransportOptions options_;
  Mutex mutex_;
  std::vector<Pool> idle_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace

std::unique_ptr<Transport> NewCurlTransport(TransportOptions options) {
  return std::make_unique<CurlTransport>(std::move(options));
}

}  // namespace tikv::objstore
