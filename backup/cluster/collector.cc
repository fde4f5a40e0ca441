#include "backup/cluster/collector.h"

#include <deque>
#include <set>

#include "backup/cluster/regions.h"
#include "lib/base/range_set.h"
#include "lib/base/status.h"
#include "protocol/backup.h"
#include "protocol/keyspace.h"
#include "protocol/reason.h"

namespace tikv::client {
namespace {

// A store's answer, or the end of its stream.
struct StoreEvent {
  std::string store;
  std::optional<backup::BackupResponse> response;
  absl::Status end;
};

class StoreEvents {
 public:
  explicit StoreEvents(Threads* threads) : ready_(threads->NewSignal()) {}

  void Push(StoreEvent event) {
    const MutexLock lock(&mutex_);
    events_.push_back(std::move(event));
    ready_->Notify();
  }

  std::deque<StoreEvent> TakeAll(Duration wait) {
    ready_->Wait(wait);
    const MutexLock lock(&mutex_);
    return std::exchange(events_, {});
  }

 private:
  const std::unique_ptr<Signal> ready_;
  Mutex mutex_;
  std::deque<StoreEvent> events_ ABSL_GUARDED_BY(mutex_);
};

class StoreListener final : public rpc::ClientStreamHandler {
 public:
  StoreListener(std::shared_ptr<StoreEvents> queue, std::string store)
      : queue_(std::move(queue)), store_(std::move(store)) {}

  void OnMessage(std::string_view message) override {
    backup::BackupResponse response;
    if (!rpc::ParseMessage(message, protocol::kBackupPath, &response).ok())
      response.mutable_error()->set_msg("its answer is malformed");
    queue_->Push({store_, std::move(response), {}});
  }
  void OnClosed(const absl::Status& status) override {
    queue_->Push({store_, std::nullopt, status});
  }

 private:
  const std::shared_ptr<StoreEvents> queue_;
  const std::string store_;
};

class Collector {
 public:
  Collector(ClusterLink* cluster, const Collection* collection, backup::BackupMeta* meta)
      : cluster_(*cluster),
        collection_(*collection),
        meta_(*meta),
        request_(collection->request),
        missing_(RangeSet(KeyRange{request_.start_key(), request_.end_key()})
                     .Intersection(collection->ranges)) {
    for (const backup::BackupRange& range : meta_.ranges())
      missing_.Remove({range.start_key(), range.end_key()});
  }

  absl::Status Run() {
    RETURN_IF_ERROR(SkipTxnValues());
    while (!missing_.empty()) {
      if (cluster_.clock().Now() - last_progress_ > cluster_.patience()) {
        return Unavailable("gave up on {} key ranges that no store has served: {}",
                           missing_.ranges().size(), obstacle_);
      }
      cluster_.threads().Sleep(
          std::min<Duration>(cluster_.clock().Now() - last_progress_, std::chrono::seconds(1)));
      RETURN_IF_ERROR(Round());
      if (!missing_.empty() && !outdated_store_.empty())
        return FailedPrecondition("{} cannot make backups: upgrade it first", outdated_store_);
      // The same request could take down the next leader too, and with it the quorum.
      if (!missing_.empty() && !lost_store_.empty())
        return Aborted(
            "{} went away while it served the backup; see in its log whether it crashed, before "
            "you repeat the command",
            lost_store_);
    }
    return absl::OkStatus();
  }

 private:
  absl::Status SkipTxnValues() {
    if (!request_.is_raw_kv() || request_.cf() != "default" || !cluster_.separates_kinds())
      return absl::OkStatus();
    ASSIGN_OR_RETURN(const uint32_t kinds, cluster_.KeyKinds());
    const bool thorough = collection_.find_lookalikes || (kinds & protocol::kLookalikeKeys) != 0 ||
                          (kinds & protocol::kTxnKeys) == 0;
    headers_.emplace_back(protocol::kSkipTxnValuesHeader,
                          thorough ? protocol::kFindLookalikes : "1");
    return absl::OkStatus();
  }

  std::string NextRequest() {
    constexpr size_t kMaxRangeBytes = 1 << 20;
    request_.clear_sub_ranges();
    size_t bytes = 0;
    for (const auto& [start, end] : missing_.ranges()) {
      kvrpcpb::KeyRange* range = request_.add_sub_ranges();
      range->set_start_key(start);
      range->set_end_key(end);
      bytes += range->ByteSizeLong();
      if (bytes > kMaxRangeBytes) break;
    }
    return request_.SerializeAsString();
  }

  // An upstream store panics if it cannot decode a boundary of a region that it is to back up.
  absl::Status CheckBoundaries() {
    const KeyRange hull{missing_.ranges().begin()->first, missing_.ranges().rbegin()->second};
    ASSIGN_OR_RETURN(const auto keys,
                     RegionBoundaries(&cluster_, cluster_.StoredRange(kTxnPart, hull)));
    for (const std::string& key : keys) {
      RETURN_IF_ERROR(Annotate(cluster_.UserRange(kTxnPart, {key, ""}).status(),
                               "a transactional backup would crash the source's stores; first "
                               "merge the regions at each raw boundary"));
    }
    return absl::OkStatus();
  }

  absl::Status Round() {
    ASSIGN_OR_RETURN(std::vector<metapb::Store> stores, cluster_.Stores());
    if (!cluster_.has_extensions()) {
      std::erase_if(stores,
                    [this](const metapb::Store& store) { return !cluster_.IsAlive(store); });
      if (!request_.is_raw_kv()) RETURN_IF_ERROR(CheckBoundaries());
    }
    const std::string request = NextRequest();
    const auto queue = std::make_shared<StoreEvents>(&cluster_.threads());
    std::vector<std::shared_ptr<rpc::ClientStream>> streams;  // Dropping them cancels them.
    for (const metapb::Store& store : stores) {
      auto listener = std::make_unique<StoreListener>(
          queue, fmt::format("store {} at {}", store.id(), store.address()));
      streams.push_back(
          cluster_.ChannelTo(store.address())
              ->OpenStream(protocol::kBackupPath, {.metadata = headers_}, std::move(listener)));
      streams.back()->Send(request);
      streams.back()->HalfClose();
    }
    for (size_t open = streams.size(); open > 0 && !missing_.empty();) {
      for (const StoreEvent& event : queue->TakeAll(std::chrono::seconds(1))) {
        if (event.response) {
          RETURN_IF_ERROR(OnResponse(event.store, *event.response));
        } else {
          --open;
          OnEnd(event);
        }
      }
      RETURN_IF_ERROR(collection_.tick());
      if (collection_.progress != nullptr) collection_.progress->Advance(0, 0);
    }
    return absl::OkStatus();
  }

  void OnEnd(const StoreEvent& event) {
    if (absl::IsUnimplemented(event.end)) outdated_store_ = event.store;
    if (!event.end.ok() && !cluster_.has_extensions()) lost_store_ = event.store;
    if (!event.end.ok()) obstacle_ = fmt::format("{}: {}", event.store, Message(event.end));
  }

  absl::Status OnResponse(const std::string& store, const backup::BackupResponse& response) {
    if (response.has_error()) return OnError(store, response.error());
    // Two stores answer for the same keys if the leader has moved in between.
    const KeyRange range{response.start_key(), response.end_key()};
    if (!missing_.Contains(range)) return absl::OkStatus();
    missing_.Remove(range);
    backup::BackupRange* done = meta_.add_ranges();
    done->set_start_key(range.start);
    done->set_end_key(range.end);
    meta_.mutable_files()->MergeFrom(response.files());
    last_progress_ = cluster_.clock().Now();
    uint64_t bytes = 0;
    for (const backup::File& file : response.files()) bytes += file.total_bytes();
    if (collection_.progress != nullptr) collection_.progress->Advance(1, bytes);
    return absl::OkStatus();
  }

  absl::Status OnError(const std::string& store, const backup::Error& error) {
    if (error.kv_error().has_locked()) {
      const kvrpcpb::LockInfo& lock = error.kv_error().locked();
      const absl::StatusOr<bool> commits_later = cluster_.ResolveLock(lock, request_.end_version());
      if (commits_later.ok() && transactions_met_.insert(lock.lock_version()).second)
        last_progress_ = cluster_.clock().Now();
      if (commits_later.value_or(false))
        request_.mutable_context()->add_resolved_locks(lock.lock_version());
      obstacle_ = commits_later.ok()
                      ? fmt::format("transaction {} holds a lock; see `tikv-ctl locks --old`",
                                    lock.lock_version())
                      : std::string(Message(commits_later.status()));
      return absl::OkStatus();
    }
    obstacle_ = fmt::format("{}: {}{}{}", store, error.msg(), error.region_error().message(),
                            error.kv_error().abort());
    if (error.has_region_error() ||
        protocol::ReasonOf(error, error.msg()) == protocol::Reasons::TEMPORARY)
      return absl::OkStatus();
    // Upstream's errors name no path.
    if (const auto& backend = request_.storage_backend();
        backend.has_local() && !cluster_.has_extensions())
      obstacle_ += fmt::format(" (the folder is {})", backend.local().path());
    return absl::FailedPreconditionError(obstacle_);
  }

  ClusterLink& cluster_;
  const Collection& collection_;
  backup::BackupMeta& meta_;
  backup::BackupRequest request_;
  RangeSet missing_;
  rpc::Metadata headers_ = collection_.headers;
  std::set<uint64_t> transactions_met_;  // A region reports one in each round.
  MonotonicTime last_progress_ = cluster_.clock().Now();
  std::string obstacle_ = "their regions have no leader";
  std::string outdated_store_;  // One without the service.  It matters only if it leads a region.
  std::string lost_store_;      // Of an upstream cluster.
};

}  // namespace

backup::BackupRequest NewBackupRequest(const ClusterLink& cluster, const std::string& part,
                                       uint64_t ts) {
  backup::BackupRequest request;
  request.set_cluster_id(cluster.id());
  request.mutable_storage_backend()->mutable_noop();
  request.mutable_cipher_info()->set_cipher_type(encryptionpb::PLAINTEXT);
  request.set_compression_type(backup::LZ4);
  request.set_cf("default");
  request.set_dst_api_version(cluster.api());
  request.set_is_raw_kv(part == kRawPart);
  request.set_end_version(request.is_raw_kv() ? 0 : ts);
  if (request.is_raw_kv() && cluster.api() == kvrpcpb::V2) {
    request.set_start_key(protocol::KeyspacePrefix(protocol::kRawKeyMode, 0));
    request.set_end_key("s");
  }
  return request;
}

absl::Status Collect(ClusterLink* cluster, const Collection& collection, backup::BackupMeta* meta) {
  if (collection.progress != nullptr && !collection.ranges.empty()) {
    const nlohmann::json regions =
        cluster->rest().Read("/pd/api/v1/regions/count").value_or(nullptr);
    collection.progress->Begin(collection.phase, NumberAt(regions, "count"),
                               static_cast<uint64_t>(meta->ranges_size()));
  }
  return Collector(cluster, &collection, meta).Run();
}

absl::StatusOr<ChecksumMap> ComputeChecksums(ClusterLink* cluster, Collection collection) {
  backup::BackupMeta meta;
  collection.phase = "computing the checksum";
  RETURN_IF_ERROR(Collect(cluster, collection, &meta));
  ChecksumMap checksums;
  for (const backup::File& file : meta.files())
    checksums.Add({file.start_key(), file.end_key()}, Checksum::Of(file));
  return checksums;
}

absl::StatusOr<bool> FindsData(ClusterLink* cluster, Collection collection) {
  backup::BackupMeta meta;
  collection.tick = [&meta] {
    return meta.files().empty() ? absl::OkStatus() : absl::CancelledError();
  };
  const absl::Status status = Collect(cluster, collection, &meta);
  if (!meta.files().empty()) return true;
  RETURN_IF_ERROR(status);
  return false;
}

absl::StatusOr<bool> HasRecords(ClusterLink* cluster, const std::string& cf,
                                const KeyRange& range) {
  const KeyRange keys =
      cluster->EncodesKeys(kRawPart) ? range : cluster->StoredRange(kTxnPart, range);
  backup::BackupRequest request = NewBackupRequest(*cluster, kRawPart, 0);
  request.set_cf(cf);
  request.set_start_key(keys.start);
  request.set_end_key(keys.end);
  return FindsData(cluster, {request});
}

}  // namespace tikv::client
