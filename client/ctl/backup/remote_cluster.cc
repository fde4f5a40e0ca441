#include "client/ctl/backup/remote_cluster.h"

#include <algorithm>
#include <functional>

#include "client/txn/runtime.h"
#include "lib/base/mutex.h"
#include "lib/base/status.h"
#include "lib/env/posix/thread_executor.h"
#include "lib/env/posix/threads.h"

namespace tikv::client {
namespace {

class RemoteFeed final : public ChangeFeed {
 public:
  explicit RemoteFeed(std::unique_ptr<Watcher> watcher) : watcher_(std::move(watcher)) {}

  absl::StatusOr<std::vector<WatchEvent>> Next(std::chrono::milliseconds timeout) override {
    return watcher_->Next(timeout);
  }
  std::string Obstacle() override { return watcher_->Obstacle(); }

 private:
  const std::unique_ptr<Watcher> watcher_;
};

class RemoteCluster final : public ClusterPort {
 public:
  explicit RemoteCluster(Common options) : options_(std::move(options)) {}
  ~RemoteCluster() override { strand_.Stop(); }

  Threads& threads() override { return PosixThreads(); }
  pdchannel::PdChannel& pd() override { return pd_; }
  const PdApi& rest() override { return rest_; }
  rpc::ChannelPool& channels() override { return channels_; }

  // The last one stays, since the locks of one keyspace come together.
  absl::StatusOr<std::shared_ptr<TxnContext>> Driver(const std::string& keyspace) override {
    const MutexLock lock(&mutex_);
    if (runtime_ == nullptr || keyspace != keyspace_) {
      ASSIGN_OR_RETURN(runtime_, options_.ConnectForTxn(keyspace));
      keyspace_ = keyspace;
    }
    return std::shared_ptr<TxnContext>(runtime_, runtime_->context());
  }

  absl::StatusOr<std::unique_ptr<ChangeFeed>> OpenFeed(const WatchOptions& options) override {
    ASSIGN_OR_RETURN(const TxnClientOptions client, options_.ForTxn(""));
    ASSIGN_OR_RETURN(auto watcher, Watcher::Open(client, options));
    return std::make_unique<RemoteFeed>(std::move(watcher));
  }

  absl::StatusOr<std::vector<std::string>> ScanStoredKeys(const std::string& cf,
                                                          const std::string& start, uint32_t limit,
                                                          Duration timeout) override {
    const MutexLock lock(&mutex_);
    if (raw_ == nullptr) {
      ASSIGN_OR_RETURN(raw_, options_.Connect());
    }
    const RawOptions options{.column_family = cf,
                             .timeout = std::chrono::ceil<std::chrono::milliseconds>(timeout),
                             .key_only = true};
    ASSIGN_OR_RETURN(auto pairs, raw_->Scan(start, "", limit, options));
    std::vector<std::string> keys;
    keys.reserve(pairs.size());
    for (auto& pair : pairs) keys.push_back(std::move(pair.first));
    return keys;
  }

 private:
  // A run may outlast the members that it was given, so the leader stands in for them.
  absl::StatusOr<http::Response> Fetch(http::ClientRequest request) {
    absl::StatusOr<http::Response> response = http_.Fetch(request);
    if (response.ok()) return response;
    const std::string leader = pd_.leader_url();
    const auto given = std::ranges::find_if(
        rest_.urls, [&](const std::string& url) { return request.url.starts_with(url + "/"); });
    if (given == rest_.urls.end() || std::ranges::contains(rest_.urls, leader) ||
        !leader.starts_with(given->substr(0, given->find(':') + 1)))  // It needs the same scheme.
      return response;
    request.url.replace(0, given->size(), leader);
    absl::StatusOr<http::Response> second = http_.Fetch(std::move(request));
    return second.ok() ? second : response;
  }

  const Common options_;
  PosixClock clock_;
  ThreadExecutor strand_{{.name = "pd-client"}, &clock_};
  rpc::GrpcChannelPool channels_{
      {.tls = {.ca_path = options_.ca, .cert_path = options_.cert, .key_path = options_.key}}};
  pdchannel::PdChannel pd_{
      {.endpoints = options_.Endpoints(), .attempt_timeout = std::chrono::seconds(30)},
      &channels_,
      &strand_,
      &clock_};
  http::Client http_{options_.Http()};
  const PdApi rest_ = [this] {
    PdApi api(std::bind_front(&RemoteCluster::Fetch, this), &PosixThreads(), options_.Urls(),
              options_.timeout());
    api.changes_are_idempotent = true;  // They are what an interrupted run repeats too.
    return api;
  }();

  Mutex mutex_;
  std::unique_ptr<RawClient> raw_ ABSL_GUARDED_BY(mutex_);
  std::string keyspace_ ABSL_GUARDED_BY(mutex_);
  std::shared_ptr<TxnRuntime> runtime_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace

std::shared_ptr<ClusterPort> NewRemoteCluster(Common options) {
  options.api_version = "v1";  // Keys come with their keyspace's prefix.
  return std::make_shared<RemoteCluster>(std::move(options));
}

}  // namespace tikv::client
