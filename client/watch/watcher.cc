#include "client/watcher.h"

#include <algorithm>
#include <future>

#include "client/driver/raw_codec.h"
#include "client/txn/runtime.h"
#include "client/watch/async_watch.h"
#include "client/watch/driver_cluster.h"
#include "lib/base/status.h"
#include "lib/env/posix/file_system.h"

namespace tikv::client {
namespace {

// Stores send nothing for keys of the wrong API version, which would look like an idle range.  A
// read of one key is refused instead.  Its other failures are for the watch to wait out.
template <class Read>
absl::Status CheckApiVersion(const std::string& start, Read read) {
  absl::Status status = read(start.empty() ? std::string(1, '\0') : start.substr(0, 64));
  return absl::IsInvalidArgument(status) ? status : absl::OkStatus();
}

}  // namespace

// A runtime of its own keeps spilling, and streams that are not read, away from other requests.
class Watcher::Impl {
 public:
  Impl(std::shared_ptr<TxnRuntime> runtime, std::optional<RawCodec> raw)
      : runtime_(std::move(runtime)),
        raw_(std::move(raw)),
        cluster_(&runtime_->driver()),
        random_(static_cast<uint64_t>(runtime_->clock().Wall().nanos), "watch") {}

  ~Impl() {
    const auto stop = [this](Callback<absl::Status> done) {
      watch_.reset();
      std::move(done)(absl::OkStatus());
    };
    runtime_->Wait<absl::Status>(stop).IgnoreError();
  }

  const ForkGuard& fork_guard() const { return runtime_->fork_guard(); }

  absl::Status Start(const WatchOptions& options) {
    const WatchContext context{.strand = &runtime_->strand(),
                               .clock = &runtime_->clock(),
                               .channels = &runtime_->channels(),
                               .cluster = &cluster_,
                               .codec = raw_ ? &*raw_ : runtime_->context()->codec,
                               .files = &files_,
                               .random = &random_};
    watch_.emplace(context, options,
                   raw_ ? AsyncWatch::Keys::kRaw : AsyncWatch::Keys::kTransactional);
    return runtime_->Wait<absl::Status>([this](auto done) { watch_->Start(std::move(done)); });
  }

  AsyncWatch::Events Next(std::chrono::milliseconds timeout) {
    RETURN_IF_ERROR(fork_guard().Check());
    Request();
    timeout = std::clamp<std::chrono::milliseconds>(timeout, {}, kMaxTimeout);
    if (pending_.wait_for(timeout) != std::future_status::ready) return std::vector<WatchEvent>();
    return pending_.get();
  }

  void WhenReady(Task ready) {
    if (fork_guard().inherited()) return std::move(ready)();
    Request();
    runtime_->strand().Post([this, ready = std::move(ready)]() mutable {
      if (!reading_) return std::move(ready)();
      on_ready_ = std::move(ready);
    });
  }

  std::string Obstacle() {
    auto obstacle = runtime_->Wait<absl::StatusOr<std::string>>(
        [this](auto done) { std::move(done)(watch_->Obstacle()); });
    return obstacle.value_or(std::string(Message(obstacle.status())));
  }

 private:
  void Request() {
    if (pending_.valid()) return;
    std::promise<AsyncWatch::Events> promise;
    pending_ = promise.get_future();
    runtime_->strand().Post([this, promise = std::move(promise)]() mutable {
      reading_ = true;
      watch_->Next([this, promise = std::move(promise)](AsyncWatch::Events events) mutable {
        reading_ = false;
        promise.set_value(std::move(events));
        if (on_ready_) std::exchange(on_ready_, nullptr)();
      });
    });
  }

  const std::shared_ptr<TxnRuntime> runtime_;
  const std::optional<RawCodec> raw_;
  DriverCluster cluster_;
  PosixFileSystem files_;
  Random random_;
  std::optional<AsyncWatch> watch_;
  std::future<AsyncWatch::Events> pending_;  // Outlasts a Next that times out.
  // The strand's own.
  bool reading_ = false;
  Task on_ready_;
};

Watcher::Watcher(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
Watcher::~Watcher() { DeleteUnlessInherited()(impl_.release()); }

absl::StatusOr<std::unique_ptr<Watcher>> Watcher::Open(const TxnClientOptions& client,
                                                       const WatchOptions& options) {
  if (options.all_keyspaces && !client.keyspace.empty()) {
    return InvalidArgument("a watch is of one keyspace or of all, not both");
  }
  ASSIGN_OR_RETURN(const std::shared_ptr<TxnRuntime> runtime, TxnRuntime::Connect(client));
  if (!options.all_keyspaces) {
    // No lock is old enough to be in the way of a read at timestamp 1.
    ASSIGN_OR_RETURN(const Snapshot past, TxnClient(runtime).GetSnapshot(1));
    RETURN_IF_ERROR(CheckApiVersion(
        options.start, [&](const std::string& key) { return past.Get(key).status(); }));
  }
  auto impl = std::make_unique<Impl>(runtime, std::nullopt);
  RETURN_IF_ERROR(impl->Start(options));
  return std::unique_ptr<Watcher>(new Watcher(std::move(impl)));
}

absl::StatusOr<std::unique_ptr<Watcher>> Watcher::OpenRaw(const ClientOptions& client,
                                                          const std::string& start,
                                                          const std::string& end) {
  ASSIGN_OR_RETURN(const std::unique_ptr<RawClient> raw, RawClient::Connect(client));
  RETURN_IF_ERROR(
      CheckApiVersion(start, [&](const std::string& key) { return raw->Get(key).status(); }));
  ASSIGN_OR_RETURN(std::shared_ptr<TxnRuntime> runtime,
                   TxnRuntime::Connect({.pd_endpoints = client.pd_endpoints,
                                        .keyspace = client.keyspace,
                                        .connect_timeout = client.connect_timeout,
                                        .timeout = client.timeout,
                                        .ca_path = client.ca_path,
                                        .cert_path = client.cert_path,
                                        .key_path = client.key_path}));
  const RawCodec codec(client.keyspace.empty() ? client.api_version : ApiVersion::kV2,
                       runtime->context()->codec->keyspace());
  auto impl = std::make_unique<Impl>(std::move(runtime), codec);
  RETURN_IF_ERROR(impl->Start({.start = start, .end = end}));
  return std::unique_ptr<Watcher>(new Watcher(std::move(impl)));
}

absl::Status Watcher::ReleaseGcHold(const TxnClientOptions& client, const std::string& name) {
  ASSIGN_OR_RETURN(const std::shared_ptr<TxnRuntime> runtime, TxnRuntime::Connect(client));
  return runtime->Wait<absl::Status>(
      [&](auto done) { DriverCluster(&runtime->driver()).ReleaseGc(name, std::move(done)); });
}

absl::StatusOr<std::vector<WatchEvent>> Watcher::Next(std::chrono::milliseconds timeout) {
  return impl_->Next(timeout);
}

void Watcher::WhenReady(Task ready) { impl_->WhenReady(std::move(ready)); }

std::string Watcher::Obstacle() { return impl_->Obstacle(); }

}  // namespace tikv::client
