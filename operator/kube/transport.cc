#include "operator/kube/transport.h"

#include <atomic>
#include <mutex>

#include "lib/base/status.h"

namespace tikv_operator::kube {
namespace {

namespace http = tikv::http;

// cpprestsdk passes a host to the resolver with its brackets, which fails. It does understand an
// IPv6 address without brackets, provided that a port follows: "https://::1:443".
std::string WithoutBrackets(std::string url) {
  const size_t left = url.find("://[");
  const size_t right = url.find(']', left);
  if (right == std::string::npos) return url;
  const bool has_port = url.compare(right, 2, "]:") == 0;
  url.replace(right, 1, has_port ? "" : url.starts_with("https") ? ":443" : ":80");
  return url.erase(left + 3, 1);
}

void AdaptIpv6Addresses(http::RestClientOptions* options) {
  if (options->proxy_url.empty()) {
    options->base_url = WithoutBrackets(options->base_url);
    return;
  }
  options->proxy_url = WithoutBrackets(options->proxy_url);
  // CONNECT needs the server's brackets, but its certificate names the address without them.
  const size_t left = options->base_url.find("://[");
  const size_t right = options->base_url.find(']', left);
  if (right != std::string::npos && options->server_name.empty()) {
    options->server_name = options->base_url.substr(left + 4, right - left - 4);
  }
}

// One credential and the connections that use it.
struct Login {
  ExecCredential credential;
  std::shared_ptr<http::RestClient> client;
  std::atomic<bool> refused = false;
};

// Notices when a stream is answered with 401.
class RefusalDetector final : public http::ResponseReceiver {
 public:
  RefusalDetector(std::weak_ptr<Login> login, std::shared_ptr<http::ResponseReceiver> next)
      : login_(std::move(login)), next_(std::move(next)) {}

  void OnHead(int status, const http::Headers& headers) override {
    if (status == 401) {
      if (const auto login = login_.lock()) login->refused = true;
    }
    next_->OnHead(status, headers);
  }
  void OnPiece(std::string piece) override { next_->OnPiece(std::move(piece)); }
  void OnEnd(absl::Status status) override { next_->OnEnd(std::move(status)); }

 private:
  const std::weak_ptr<Login> login_;
  const std::shared_ptr<http::ResponseReceiver> next_;
};

// Keeps a stream's client alive after a new certificate has replaced it.
struct LoginStream final : http::ResponseStream {
  std::shared_ptr<Login> login;
  std::unique_ptr<http::ResponseStream> stream;
};

class Transport final : public http::RestClient {
 public:
  Transport(Config config, tikv::Clock* clock) : config_(std::move(config)), clock_(clock) {}

  absl::StatusOr<http::Response> Fetch(http::RestRequest request) override {
    for (bool may_retry = config_.exec.has_value();; may_retry = false) {
      ASSIGN_OR_RETURN(const std::shared_ptr<Login> login, CurrentLogin());
      ASSIGN_OR_RETURN(http::Response response, login->client->Fetch(Signed(request, *login)));
      if (response.status == 401) login->refused = true;
      if (response.status != 401 || !may_retry) return response;
    }
  }

  std::unique_ptr<http::ResponseStream> Stream(
      http::RestRequest request, std::shared_ptr<http::ResponseReceiver> receiver) override {
    auto out = std::make_unique<LoginStream>();
    const absl::StatusOr<std::shared_ptr<Login>> login = CurrentLogin();
    if (!login.ok()) {
      receiver->OnEnd(login.status());
      return out;
    }
    out->login = *login;
    out->stream =
        out->login->client->Stream(Signed(std::move(request), *out->login),
                                   std::make_shared<RefusalDetector>(*login, std::move(receiver)));
    return out;
  }

  // Holds the lock while the plugin runs, so that concurrent requests share one login.
  absl::StatusOr<std::shared_ptr<Login>> CurrentLogin() {
    std::lock_guard lock(mutex_);
    if (login_ != nullptr && !NeedsRenewal(*login_)) return login_;
    auto next = std::make_shared<Login>();
    http::RestClientOptions options = config_.server;
    if (config_.exec) {
      ASSIGN_OR_RETURN(next->credential, RunExecPlugin(*config_.exec));
      options.cert = {.text = next->credential.cert};
      options.key = {.text = next->credential.key};
    }
    if (login_ != nullptr && login_->credential.cert == next->credential.cert) {
      next->client = login_->client;
    } else {
      AdaptIpv6Addresses(&options);
      ASSIGN_OR_RETURN(next->client, http::NewRestClient(std::move(options)));
    }
    login_ = next;
    return next;
  }

 private:
  bool NeedsRenewal(const Login& login) const {
    return config_.exec &&
           (login.refused || absl::FromUnixNanos(clock_->Wall().nanos) >= login.credential.expiry);
  }

  http::RestRequest Signed(http::RestRequest request, const Login& login) const {
    for (const auto& header : config_.impersonation) request.headers.push_back(header);
    const std::string& token = login.credential.token;
    if (!token.empty()) request.headers.emplace_back("Authorization", "Bearer " + token);
    return request;
  }

  const Config config_;
  tikv::Clock* const clock_;
  std::mutex mutex_;
  std::shared_ptr<Login> login_;  // Guarded by mutex_.
};

}  // namespace

absl::StatusOr<std::unique_ptr<http::RestClient>> NewTransport(Config config, tikv::Clock* clock) {
  auto transport = std::make_unique<Transport>(std::move(config), clock);
  RETURN_IF_ERROR(transport->CurrentLogin().status());
  return transport;
}

}  // namespace tikv_operator::kube
