// ClusterLink: the calls that backups, restores and migrations make to one cluster.
#pragma once

#include <atomic>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "backup/cluster/pd_items.h"
#include "backup/port/cluster_port.h"
#include "client/txn/lock_resolver.h"
#include "lib/base/cluster_format.h"
#include "lib/base/range_set.h"
#include "lib/base/status.h"
#include "lib/rpc/typed.h"
#include "protocol/fence.h"
#include "protocol/key_kinds.h"

namespace tikv::client {

// A region and the address of its leader.
struct RegionLeader {
  kvrpcpb::Context Context() const;

  metapb::Region region;
  metapb::Peer peer;
  std::string address;
};

// Calls block.  Thread-safe.  Copies share their connections.
class ClusterLink {
 public:
  // `patience`: how long work goes on being retried while it makes no progress.
  static absl::StatusOr<std::unique_ptr<ClusterLink>> Connect(std::shared_ptr<ClusterPort> port,
                                                              Duration patience);
  // Only for items(): it asks no store.
  ClusterLink(std::shared_ptr<ClusterPort> port, Duration patience)
      : port_(std::move(port)), patience_(patience) {}
  // A copy that gives up sooner.
  ClusterLink WithPatience(Duration patience) const;
  // A copy whose changes of PD's settings, items and GC holds give Aborted unless the restore's
  // record has this token.  The PD of 0.2.0 checks only its items.
  ClusterLink WithClaim(uint64_t token) const;
  const std::optional<uint64_t>& claim() const { return claim_; }

  uint64_t id() const { return port_->pd().cluster_id().value; }
  kvrpcpb::APIVersion api() const { return api_; }
  void set_api(kvrpcpb::APIVersion api) { api_ = api; }
  // False for upstream TiKV, which ignores protocol/backup.h.
  bool has_extensions() const { return has_extensions_; }
  // Whether all servers have fences and record range changes, which came with 0.2.0.
  bool is_current() const { return has_extensions_ && format_ > kLegacyFormat; }
  // Whether all servers have read-only fences and WriteVersions, which came with 0.3.0.
  bool can_hand_over() const { return has_extensions_ && format_ >= protocol::kFenceKindFormat; }
  // Whether PD records the kinds of keys and the stores tell them apart: under API V1, since 0.3.0.
  bool separates_kinds() const {
    return has_extensions_ && api_ == kvrpcpb::V1 && format_ >= kKeyKindsFormat;
  }
  // Bits of protocol::KeyKind; 0 if PD records none.
  absl::StatusOr<uint32_t> KeyKinds();
  // A copy with the versions as they are now, for a job that has outlasted an upgrade.
  absl::StatusOr<ClusterLink> Refreshed() const;
  // From now on, treats the cluster as upstream TiKV.
  void AvoidExtensions() { has_extensions_ = false; }
  Duration patience() const { return patience_; }
  ClusterPort& port() const { return *port_; }
  Threads& threads() const { return port_->threads(); }
  Clock& clock() const { return threads().clock(); }
  const PdApi& rest() const { return claimed_rest_ ? *claimed_rest_ : port_->rest(); }
  std::shared_ptr<rpc::Channel> ChannelTo(const std::string& address) {
    return port_->channels().Get(address);
  }

  template <class Response>
  absl::StatusOr<Response> CallStore(const std::string& address, const std::string& path,
                                     const google::protobuf::MessageLite& request,
                                     const rpc::CallOptions& options) {
    return threads().Await<absl::StatusOr<Response>>([&](auto done) {
      rpc::CallUnary<Response>(*ChannelTo(address), path, request, options, std::move(done));
    });
  }
  template <class Response, class Request>
  absl::StatusOr<Response> CallPd(std::string_view method, const Request& request) {
    return threads().Await<absl::StatusOr<Response>>([&](auto done) {
      pdchannel::Call<Response>(port_->pd(), std::string("/pdpb.PD/").append(method), request,
                                patience_, std::move(done));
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
  bool IsAlive(const metapb::Store& store);

  // Between the user keys of a backup's part and the form of region boundaries.
  bool EncodesKeys(const std::string& part) const;
  KeyRange StoredRange(const std::string& part, const KeyRange& range) const;
  absl::StatusOr<KeyRange> UserRange(const std::string& part, KeyRange range) const;

  absl::StatusOr<uint64_t> Timestamp();
  // Makes all later timestamps higher than `ts`.
  absl::Status RaiseTimestamp(uint64_t ts);

  PdItems items() { return PdItems(this); }

  // Keeps the versions from `ts` on for `ttl`.  OutOfRange if GC may have passed it.
  absl::Status HoldGc(const std::string& holder, uint64_t ts, Duration ttl);
  void ReleaseGc(const std::string& holder);

  // Ends the lock's transaction if it is abandoned.  True if it goes on, but can only commit after
  // `ts`.
  absl::StatusOr<bool> ResolveLock(const kvrpcpb::LockInfo& lock, uint64_t ts);
  // REQUIRES: there is a lock.
  absl::StatusOr<Resolution> Resolve(std::vector<kvrpcpb::LockInfo> locks, ResolveOptions options);

 private:
  absl::Status LearnVersions();
  std::shared_ptr<TxnContext> DriverFor(std::string_view key);
  absl::Status CallPdService(const std::string& path, const google::protobuf::MessageLite& request,
                             google::protobuf::MessageLite* response);
  absl::StatusOr<kvrpcpb::APIVersion> AskApiVersion(const metapb::Store& store);

  std::shared_ptr<ClusterPort> port_;
  Duration patience_;
  std::shared_ptr<TxnContext> driver_;  // Without a keyspace.
  kvrpcpb::APIVersion api_ = kvrpcpb::V1;
  bool has_extensions_ = false;
  int format_ = 0;
  std::optional<uint64_t> claim_;
  std::shared_ptr<const PdApi> claimed_rest_;  // Shows `claim_`.
  std::shared_ptr<std::atomic<bool>> lacks_global_barriers_ =
      std::make_shared<std::atomic<bool>>(false);
};

}  // namespace tikv::client
