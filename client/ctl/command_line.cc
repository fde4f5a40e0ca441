#include "client/ctl/command_line.h"

#include <absl/strings/str_split.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>

#include "client/txn/runtime.h"
#include "lib/base/status.h"
#include "lib/rpc/channel.h"

namespace tikv::client {
namespace {

absl::Status NoPd(const std::string& pd, const absl::Status& cause) {
  return Unavailable("no PD at {} is serving; is the cluster running, and is --pd right?  ({})", pd,
                     Message(cause));
}

}  // namespace

ApiVersion Common::api() const {
  if (api_version == "v2") return ApiVersion::kV2;
  return api_version == "v1ttl" ? ApiVersion::kV1Ttl : ApiVersion::kV1;
}

std::chrono::milliseconds Common::timeout() const {
  constexpr double kYear = 365 * 24 * 3600;
  const double seconds = timeout_seconds > 0 ? std::min(timeout_seconds, kYear) : 0;
  return std::chrono::milliseconds(static_cast<int64_t>(seconds * 1000));
}

std::chrono::milliseconds Common::connect_timeout() const {
  if (connect_timeout_seconds > 0) return std::chrono::seconds(connect_timeout_seconds);
  constexpr std::chrono::milliseconds kShortest{3'000};
  const bool local = std::ranges::all_of(Endpoints(), [](const std::string& endpoint) {
    const std::string address = rpc::WithoutScheme(endpoint);
    return address.starts_with("127.") || address.starts_with("localhost:");
  });
  return local && !timeout_given ? kShortest : std::max(kShortest, timeout());
}

std::vector<std::string> Common::Endpoints() const {
  return absl::StrSplit(pd, ',', absl::SkipEmpty());
}

std::vector<std::string> Common::Urls() const {
  std::vector<std::string> urls = Endpoints();
  for (std::string& url : urls) {
    if (url.find("://") == std::string::npos) url = (ca.empty() ? "http://" : "https://") + url;
  }
  return urls;
}

http::ClientOptions Common::Http() const {
  const auto report = [](const absl::Status& s) {
    if (s.ok()) return;
    fmt::print(stderr, "tikv-ctl: cannot load the new TLS files, keeping the old ones: {}\n",
               Message(s));
  };
  return {.ca_path = ca, .cert_path = cert, .key_path = key, .on_tls_reload = report};
}

ClientOptions Common::ForRaw(const std::string& keyspace) const {
  return {.pd_endpoints = Endpoints(),
          .api_version = api(),
          .connect_timeout = connect_timeout(),
          .timeout = timeout(),
          .ca_path = ca,
          .cert_path = cert,
          .key_path = key,
          .keyspace = keyspace};
}

absl::StatusOr<TxnClientOptions> Common::ForTxn(const std::string& keyspace) const {
  if (api() == ApiVersion::kV1Ttl) return InvalidArgument("API version v1ttl has no transactions");
  return TxnClientOptions{
      .pd_endpoints = Endpoints(),
      .keyspace = keyspace.empty() && api() == ApiVersion::kV2 ? "DEFAULT" : keyspace,
      .connect_timeout = connect_timeout(),
      .timeout = timeout(),
      .attempt_timeout = ClientOptions().attempt_timeout,
      .ca_path = ca,
      .cert_path = cert,
      .key_path = key};
}

absl::Status Common::Explain(const absl::Status& status) const {
  return absl::IsUnavailable(status) ? NoPd(pd, status) : status;
}

absl::StatusOr<std::unique_ptr<RawClient>> Common::Connect(const std::string& keyspace) const {
  auto client = RawClient::Connect(ForRaw(keyspace));
  if (!client.ok()) return Explain(client.status());
  return client;
}

absl::StatusOr<std::shared_ptr<TxnRuntime>> Common::ConnectForTxn(
    const std::string& keyspace) const {
  ASSIGN_OR_RETURN(const TxnClientOptions options, ForTxn(keyspace));
  auto runtime = TxnRuntime::Connect(options);
  if (!runtime.ok()) return Explain(runtime.status());
  return runtime;
}

bool ErrorsMixWithOutput() {
  struct stat output {
  }, errors{};
  return isatty(STDERR_FILENO) == 0 && fstat(STDOUT_FILENO, &output) == 0 &&
         fstat(STDERR_FILENO, &errors) == 0 && output.st_dev == errors.st_dev &&
         output.st_ino == errors.st_ino;
}

absl::Status Print(const absl::StatusOr<std::string>& text) {
  if (text.ok()) fmt::print("{}", *text);
  return text.status();
}

absl::Status PrintRaw(const absl::StatusOr<RawOutput>& output, bool json) {
  if (!output.ok()) return output.status();
  fmt::print(output->done || json ? stdout : stderr, "{}", output->text);
  return output->done ? absl::OkStatus() : absl::AbortedError("");
}

}  // namespace tikv::client
