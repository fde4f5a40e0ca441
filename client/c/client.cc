#include "client/c/client.h"

#include <absl/strings/ascii.h>
#include <absl/strings/match.h>
#include <absl/strings/str_split.h>

#include <filesystem>
#include <future>
#include <thread>

#include "client/c/future.h"

namespace tikv::client {
namespace {

std::vector<std::string> SplitAtCommas(const char* list) {
  std::vector<std::string> items = absl::StrSplit(CopyOf(list), ',', absl::SkipWhitespace());
  for (std::string& item : items) absl::StripAsciiWhitespace(&item);
  return items;
}

// The files are read again later, when the process may have changed its directory.
std::string AbsolutePath(const char* given) {
  std::error_code error;
  const std::string path = std::filesystem::absolute(CopyOf(given), error);
  return error ? CopyOf(given) : path;
}

// `Options`: ClientOptions or TxnClientOptions.
template <class Options>
absl::StatusOr<Options> DriverOptions(const tikv_client_options* given) {
  ASSIGN_OR_RETURN(const tikv_client_options c, ReadOptions(given));
  Options options{.pd_endpoints = SplitAtCommas(c.pd),
                  .ca_path = AbsolutePath(c.ca_path),
                  .cert_path = AbsolutePath(c.cert_path),
                  .key_path = AbsolutePath(c.key_path),
                  .replicas = {.follower_reads = c.follower_reads}};
  for (const std::string& endpoint : options.pd_endpoints) {
    if (absl::StartsWithIgnoreCase(endpoint, "https://") && TlsFilesOf(options).empty())
      return InvalidArgument("{} needs TLS, but no CA certificate was given", endpoint);
  }
  options.keyspace = CopyOf(c.keyspace);
  if (c.connect_timeout_ms != 0)
    options.connect_timeout = std::chrono::milliseconds(c.connect_timeout_ms);
  if (c.request_timeout_ms != 0) options.timeout = std::chrono::milliseconds(c.request_timeout_ms);
  for (const std::string& label : SplitAtCommas(c.labels)) {
    const size_t equals = label.find('=');
    if (equals == std::string::npos)
      return InvalidArgument("the label \"{}\" is not name=value", label);
    options.replicas.labels[label.substr(0, equals)] = label.substr(equals + 1);
  }
  return options;
}

absl::StatusOr<std::shared_ptr<SharedClient>> NewClient(const tikv_client_options* given,
                                                        bool raw) try {
  if (raw) {
    ASSIGN_OR_RETURN(ClientOptions options, DriverOptions<ClientOptions>(given));
    RETURN_IF_ERROR(AsyncRaw::CheckOptions(options));
    return std::make_shared<SharedClient>(std::move(options));
  }
  ASSIGN_OR_RETURN(TxnClientOptions options, DriverOptions<TxnClientOptions>(given));
  ASSIGN_OR_RETURN(std::shared_ptr<TxnRuntime> runtime, TxnRuntime::Create(options));
  return std::make_shared<SharedClient>(std::move(runtime), std::move(options));
} catch (const std::system_error& error) {
  return ResourceExhausted("cannot start the client's thread: {}", error.what());
}

tikv_future* ConnectClient(const tikv_client_options* options, bool raw) {
  const absl::StatusOr<std::shared_ptr<SharedClient>> client = NewClient(options, raw);
  if (!client.ok()) return Future::Failed(client.status());
  const Handle borrowed(*client);
  return StartOnStrand(&borrowed, [client = *client, raw](const FuturePtr& future) {
    // The future owns the client even after a failure, so that the user's thread closes it.
    const auto done = [future, client](const absl::Status& status) {
      future->Finish(status, CallResult(std::make_unique<tikv_client>(client)));
    };
    raw ? client->raw()->Connect(done) : client->txn()->driver().Connect(done);
  });
}

}  // namespace

SharedClient::SharedClient(std::shared_ptr<TxnRuntime> runtime, TxnClientOptions options)
    : txn_(std::move(runtime)), txn_options_(std::move(options)), strand_(txn_->strand()) {}

SharedClient::SharedClient(ClientOptions options)
    : raw_(std::make_unique<AsyncRaw>(std::move(options))), strand_(raw_->thread().strand()) {}

absl::Status SharedClient::CheckOpen() const {
  return closed_ ? Closed("client") : fork_guard_.Check();
}

absl::Status SharedClient::Add(const FuturePtr& future) {
  RETURN_IF_ERROR(fork_guard_.Check());
  const MutexLock lock(&mutex_);
  if (closed_) return Closed("client");
  pending_.insert(future);
  return absl::OkStatus();
}

void SharedClient::Remove(tikv_future* future) {
  const MutexLock lock(&mutex_);
  pending_.erase(future);
}

void SharedClient::AtClose(const Handle* handle, Task release) {
  {
    const MutexLock lock(&mutex_);
    if (!closing_) {
      releases_.emplace(handle, std::move(release));
      return;
    }
  }
  std::move(release)();
}

void SharedClient::Forget(const Handle* handle) {
  const MutexLock lock(&mutex_);
  releases_.erase(handle);
}

void SharedClient::Close() {
  absl::flat_hash_map<const Handle*, Task> releases;
  {
    const MutexLock lock(&mutex_);
    closing_ = true;
    releases.swap(releases_);
  }
  for (auto& [handle, release] : releases) std::move(release)();
  if (txn_ != nullptr) {
    const auto drained = std::make_shared<std::promise<void>>();
    const std::future<void> waiting = drained->get_future();
    strand_.Post([this, drained] { txn_->driver().WhenIdle([drained] { drained->set_value(); }); });
    waiting.wait_for(std::chrono::seconds(1));
  }
  absl::flat_hash_set<FuturePtr> pending;
  {
    const MutexLock lock(&mutex_);
    closed_ = true;
    pending.swap(pending_);
  }
  for (const FuturePtr& future : pending) future->Abandon(Closed("client"));
  txn_ != nullptr ? txn_->Stop() : raw_->Stop();
}

}  // namespace tikv::client

using namespace tikv;          // NOLINT: the C functions cannot be inside.
using namespace tikv::client;  // NOLINT

tikv_client::~tikv_client() {
  if (Future::InCallback() || client->strand().InThread()) {
    std::thread([shared = client] { shared->Close(); }).detach();
  } else {
    client->Close();
  }
}

tikv_future* tikv_connect(const tikv_client_options* options) {
  return ConnectClient(options, /*raw=*/false);
}

tikv_future* tikv_connect_raw(const tikv_client_options* options) {
  return ConnectClient(options, /*raw=*/true);
}

tikv_client* tikv_future_take_client(tikv_future* future) { return future->Take<tikv_client>(); }

tikv_future* tikv_client_drain(tikv_client* client) {
  TxnRuntime* const runtime = client == nullptr ? nullptr : client->client->txn();
  return StartOnStrand(client, [runtime](const FuturePtr& future) {
    runtime == nullptr ? future->Finish(absl::OkStatus()) : runtime->Drain(Finishing(future));
  });
}

void tikv_client_destroy(tikv_client* client) { Destroy(client); }
