// ClusterLink: the calls that backups, restores and migrations make to one cluster.
#pragma once

#include <atomic>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/ctl/command_line.h"
#include "client/ctl/pd_api.h"
#include "client/txn/runtime.h"
#include "lib/base/await.h"
#include "lib/base/range_set.h"
#include "lib/base/status.h"
#include "lib/pdchannel/pd_channel.h"
#include "protocol/key_kinds.h"

namespace tikv::client {

// A region and the address of its leader.
struct RegionLeader {
  kvrpcpb::Context Context() const;

  metapb::Region region;
  metapb::Peer peer;
  std::string address;
};

// Calls block.  Thread-safe, except for ResolveLock and ScanStoredKeys.
class ClusterLink {
 public:
  // `patience`: how long work goes on being retried while it makes no progress.
  static absl::StatusOr<std::unique_ptr<ClusterLink>> Connect(const Common& options,
                                                              Duration patience);
  // Only for ReadItem: it asks no store.
  static std::unique_ptr<ClusterLink> ToPd(const Common& options, Duration patience);
  ~ClusterLink();

  uint64_t id() const { return pd_.cluster_id().value; }
  kvrpcpb::APIVersion api() const { return api_; }
  void set_api(kvrpcpb::APIVersion api) { api_ = api; }
  // False for upstream TiKV, which ignores protocol/backup.h.
  bool has_extensions() const { return has_extensions_; }
  // Whether all servers have fences and record range changes, which came with 0.2.0.
  bool is_current() const { return has_extensions_ && is_current_; }
  // Whether PD records the kinds of keys and the stores tell them apart: under API V1, since 0.3.0.
  bool separates_kinds() const { return has_extensions_ && api_ == kvrpcpb::V1 && records_kinds_; }
  // Bits of protocol::KeyKind; 0 unless it separates_kinds().
  absl::StatusOr<uint32_t> KeyKinds();
  // From now on, treats the cluster as upstream TiKV.
  void AvoidExtensions() { has_extensions_ = false; }
  Duration patience() const { return patience_; }
  Clock& clock() { return clock_; }
  const PdApi& rest() const { return rest_; }
  std::shared_ptr<rpc::Channel> ChannelTo(const std::string& address) {
    return channels_.Get(address);
  }

  template <class Response, class Request>
  absl::StatusOr<Response> CallPd(std::string_view method, const Request& request) {
    return Await<absl::StatusOr<Response>>([&](auto done) {
      pdchannel::Call<Response>(pd_, std::string("/pdpb.PD/").append(method), request, patience_,
                                std::move(done));
    });
  }
  // For requests without PD's header.
  template <class Response>
  absl::StatusOr<Response> CallPdService(const std::string& path,
                                         const google::protobuf::MessageLite& request) {
    Response response;
    RETURN_IF_ERROR(CallPdService(path, request, &response));
    return response;
  }
  // From PD's REST API.  Null if PD lacks the route, or has its feature turned off.
  absl::StatusOr<nlohmann::json> ReadIfServed(const std::string& path);

  // Those that are not removed, without TiFlash's.
  absl::StatusOr<std::vector<metapb::Store>> Stores();
  // `key` is in the form of region boundaries.  Unavailable while PD knows no leader.
  absl::StatusOr<RegionLeader> Locate(const std::string& key);
  // Those strictly within the range, ascending.
  absl::StatusOr<std::vector<std::string>> Boundaries(const RangeSet::Range& range);
  bool IsAlive(const metapb::Store& store);

  // Between the user keys of a backup's part and the form of region boundaries.
  bool EncodesKeys(const std::string& part) const;
  RangeSet::Range StoredRange(const std::string& part, const RangeSet::Range& range) const;
  absl::StatusOr<RangeSet::Range> UserRange(const std::string& part, RangeSet::Range range) const;

  absl::StatusOr<uint64_t> Timestamp();
  // Returns the first of so many consecutive ones.
  absl::StatusOr<uint64_t> ReserveTimestamps(size_t count);
  // Makes all later timestamps higher than `ts`.
  absl::Status RaiseTimestamp(uint64_t ts);

  // Items of protocol/backup.h; "" stands for none.
  absl::StatusOr<std::string> ReadItem(std::string_view name);
  absl::Status WriteItem(std::string_view name, const std::string& value);
  // False if the item was not as `expected`.  Otherwise `also` is written in the same step.
  absl::StatusOr<bool> SwapItem(std::string_view name, const std::string& expected,
                                const std::string& value,
                                const std::map<std::string_view, std::string>& also = {});
  // By their names within the folder, which ends with a slash.
  absl::StatusOr<std::map<std::string, std::string>> ReadItems(std::string_view folder);
  // The same for any of PD's etcd keys.
  absl::StatusOr<std::map<std::string, std::string>> ReadEtcdFolder(std::string_view folder);

  // Keeps the versions from `ts` on for `ttl`.  OutOfRange if GC may have passed it.
  absl::Status HoldGc(const std::string& holder, uint64_t ts, Duration ttl);
  void ReleaseGc(const std::string& holder);

  // REQUIRES: API V1 or V1TTL.
  absl::StatusOr<std::vector<std::string>> ScanStoredKeys(const std::string& cf,
                                                          const std::string& start, uint32_t limit);

  // Ends the lock's transaction if it is abandoned.  True if it goes on, but can only commit after
  // `ts`.
  absl::StatusOr<bool> ResolveLock(const kvrpcpb::LockInfo& lock, uint64_t ts);

 private:
  ClusterLink(Common options, Duration patience);
  absl::Status LearnVersions();
  TxnRuntime* RuntimeFor(std::string_view key);
  absl::Status CallPdService(const std::string& path, const google::protobuf::MessageLite& request,
                             google::protobuf::MessageLite* response);
  absl::StatusOr<kvrpcpb::APIVersion> AskApiVersion(const metapb::Store& store);

  Common options_;
  const Duration patience_;
  PosixClock clock_;
  ThreadExecutor strand_{{.name = "pd-client"}, &clock_};
  rpc::GrpcChannelPool channels_;
  pdchannel::PdChannel pd_;
  http::Client http_;
  const PdApi rest_;
  kvrpcpb::APIVersion api_ = kvrpcpb::V1;
  bool has_extensions_ = false;
  bool is_current_ = false;
  bool patrols_locks_ = false;
  bool records_kinds_ = false;
  std::atomic<bool> lacks_global_barriers_{false};
  std::unique_ptr<RawClient> raw_;
  std::shared_ptr<TxnRuntime> runtime_;  // Without a keyspace.
  // Of the keyspace whose lock was met last.
  std::string keyspace_prefix_;
  std::shared_ptr<TxnRuntime> keyspace_runtime_;
};

// Blocks the calling thread.
void Pause(Duration time);

}  // namespace tikv::client
