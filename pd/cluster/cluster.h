// Cluster: the leader-only heart of PD.  Stores, regions, ids, configuration, scheduling.
#pragma once

#include <absl/container/btree_map.h>
#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <shared_mutex>
#include <string>
#include <vector>

#include "lib/base/callback.h"
#include "lib/env/random.h"
#include "pd/cluster/keys.h"
#include "pd/cluster/metrics.h"
#include "pd/cluster/region_cache.h"
#include "pd/cluster/region_jobs.h"
#include "pd/cluster/state.h"
#include "pd/cluster/writer.h"
#include "pd/meta/meta_store.h"
#include "pd/meta/storage.h"
#include "pd/port/host.h"
#include "pd/schedule/view.h"

namespace tikv::pd {

// The most regions that one request may scatter: each one looks at all operators under way.
inline constexpr size_t kMaxScattered = 4'096;

// Where orders to one store go: its region heartbeat stream.  Thread-safe.
class OrderSink {
 public:
  virtual ~OrderSink() = default;
  virtual void Send(const pdpb::RegionHeartbeatResponse& order) = 0;
  // Leadership has ended.  Stores report their idle regions only to a stream that is new.
  virtual void End() {}
};

// Thread-safe; nothing blocks but on a short lock.  Begins to serve when this member becomes
// leader and has loaded what was persisted, and ends with its leadership.  Callbacks run on the
// metadata store's threads or inside the call, never under the lock.
//
// Changes take effect in memory first, in one order, and are answered once they are durable: what a
// caller was told survives; what was not answered may or may not.  Whoever reads the state for
// somebody outside answers through WhenDurable, so that nobody sees what a failover takes back.  A
// change that fails while this member goes on leading is taken back in memory, too.
class Cluster : public meta::LeaderListener {
 public:
  using Done = Callback<absl::Status>;

  // `cache` may be null: then a new leader knows no region until stores report.  The host and what
  // it names must outlive the cluster.
  Cluster(const Host& host, std::unique_ptr<RegionCache> cache);
  ~Cluster() override;

  // Opens the region cache below the host's data directory and listens for leadership.  A cache
  // that does not open is reported and done without.
  static std::unique_ptr<Cluster> Open(const Host& host, const meta::EngineFactory& new_engine);

  void OnBecomeLeader(uint64_t term) override;
  void OnLoseLeadership(uint64_t term) override;

  const Host& host() const { return host_; }
  RegionCache* region_cache() const { return cache_.get(); }  // May be null.
  uint64_t cluster_id() const { return host_.meta->cluster_id(); }
  // Has loaded its state and is still in that term of leadership, with or without a valid lease.
  bool loaded() const { return term_ != 0; }
  // Is loaded and holds the lease.
  bool serving() const;
  bool bootstrapped() const { return serving() && bootstrapped_; }
  // Milliseconds since 1970 as the clock said when this member began to lead, steady from then on:
  // a step of the clock neither makes stores look dead nor what is due wait.
  int64_t NowMs() const;

  // Runs f(ClusterState&) under the lock.  `f` must be quick and must not call the cluster.
  template <class F>
  auto With(F f) {
    std::lock_guard lock(mu_);
    return f(state_);
  }
  template <class F>
  auto WithView(F f) {
    std::lock_guard lock(mu_);
    return f(state_, View());
  }

  // Whether With would have to wait just now.  Event loops then leave their work to the executor.
  bool Busy() const { return !std::unique_lock(mu_, std::try_to_lock).owns_lock(); }

  // Runs f(const RegionTable&) without that lock: it waits only while one region is being stored.
  // `f` may look regions up by key or id, scan them, and ask for size() and Covered().
  template <class F>
  auto WithRegions(F f) const {
    std::shared_lock lock(routing_mu_);
    return f(state_.regions);
  }
  // As RegionTable::Scan, but lets heartbeats through after every page.  The regions of a long scan
  // are in order and do not overlap, but are not all of one moment.
  std::vector<RegionPtr> ScanRegions(std::string_view start, std::string_view end,
                                     int64_t limit) const;

  // OK once all that With could show before the call is durable: inside the call when nothing is
  // being written.  Unavailable "not leader" when it may not become so.
  void WhenDurable(Done done) { writer_.Settle(std::move(done)); }
  // Why this member leads without serving, "" when it serves or does not lead.
  std::string trouble() const;

  // --- Start of a cluster ---------------------------------------------------------------------
  // InvalidArgument for a bad request, AlreadyExists when there is a cluster.
  void Bootstrap(const metapb::Store& store, const metapb::Region& region, Done done);
  // The last of `count` consecutive ids.
  void AllocIds(uint64_t count, IdAllocator::Done done);

  // --- Stores ----------------------------------------------------------------------------------
  // See StoreTable::Put and CheckStoreFormat.
  void PutStore(const metapb::Store& store, Done done);
  // Also fills cluster version, format and state of the reply.
  absl::Status StoreHeartbeat(const pdpb::StoreHeartbeatRequest& request,
                              pdpb::StoreHeartbeatResponse* reply);
  // Changes one store by `change`, then persists it.  Used by the admin API.
  void ChangeStore(StoreId id, std::function<absl::Status(ClusterState&)> change, Done done);
  // Starts to decommission a store; see StoreTable::Remove. Unless it is `destroyed`,
  // FailedPrecondition if the other stores cannot take its replicas.
  void RemoveStore(StoreId id, bool destroyed, Done done);
  // Forgets tombstones.  FailedPrecondition when one of them still holds regions.
  void RemoveTombstones(Done done);
  // Unless it is a dry run, the failed stores become tombstones at once.  InvalidArgument if one of
  // them is unknown or connected, or the cluster cannot do it; AlreadyExists while one is running.
  // FailedPrecondition if the cluster format is too low.
  void StartUnsafeRecovery(const RecoveryRequest& request, Done done);

  // --- Regions ---------------------------------------------------------------------------------
  // What is to be sent back on the stream.
  struct HeartbeatOutcome {
    absl::Status end;       // Not OK: ends the stream.
    std::string rejection;  // Not empty: an error reply of type UNKNOWN; the stream goes on.
    std::optional<pdpb::RegionHeartbeatResponse> order;
    bool busy = false;  // Nothing was done.
  };
  // Empties the request.  With a null `stream` it only updates the region table.  Unless it may
  // `wait`, it gives up when the lock is taken, as a scheduler may hold it for milliseconds.
  HeartbeatOutcome RegionHeartbeat(pdpb::RegionHeartbeatRequest* request,
                                   const std::shared_ptr<OrderSink>& stream, bool wait = true);
  // For a heartbeat that is answered with "not leader".  If only the lease has lapsed, it may come
  // back in the same term, and the operators must not then go on from an older report.
  void KeepRefusedHeartbeat(pdpb::RegionHeartbeatRequest* request);
  void CloseStream(const OrderSink* stream);
  void DropRegion(RegionId id);
  void DropAllRegions();

  // One entry per new region.  NotFound, or InvalidArgument "invalid region epoch, ...".
  void AskBatchSplit(const metapb::Region& region, uint32_t count,
                     Callback<absl::StatusOr<std::vector<pdpb::SplitID>>> done);

  // A store has applied a split: replaces the region by its parts.  See RegionTable::PutSplit.
  void ReportSplit(const std::vector<metapb::Region>& parts);

  // --- Keyspaces -------------------------------------------------------------------------------
  // A store uses API V2.  From now on regions are split at the bounds of keyspaces.
  void NoteApiV2();
  // Creates or changes one keyspace and persists the record that `change` returns.
  void ChangeKeyspace(const std::function<absl::StatusOr<Keyspace>(KeyspaceTable&)>& change,
                      Callback<absl::StatusOr<Keyspace>> done);
  // True once regions start at all four bounds of the keyspace, and at once without API V2.  False
  // after `timeout`, or when leadership ends.
  void AwaitKeyspaceRegions(uint32_t id, Duration timeout, Callback<bool> done);

  // --- Region labels ---------------------------------------------------------------------------
  // See LabelTable::Patch. A patch of more than 64 rules takes several transactions, so a failover
  // before the answer may keep only a part of it.
  void PatchLabelRules(std::vector<RegionLabelRule> sets, const std::vector<std::string>& deletes,
                       Done done);

  // --- Placement rules -------------------------------------------------------------------------
  // Lets `edit` fill a patch under the lock, and applies it; see RuleTable::Apply. New rules are
  // refused if their keys are invalid, if they match no store, while rules are disabled, and while
  // some member is too old to apply them. With `sets_max_replicas`, that setting follows the
  // default rule's count. A patch of more than 31 groups takes several transactions, so a failover
  // before the answer may keep only some of the groups.
  void ChangeRules(const std::function<void(RulePatch&)>& edit, bool sets_max_replicas, Done done);

  // --- Operators -------------------------------------------------------------------------------
  // Builds under the lock, takes the operator up and sends its first order.
  absl::Status AddOperator(
      const std::function<absl::StatusOr<Operator>(const ClusterView&, ClusterState&)>& build);
  // See Scatterer::Scatter. NotFound for an unknown region. The first order goes out with the next
  // SendDueOrders.
  absl::Status Scatter(RegionId id, const ScatterOptions& options);
  // Sends the orders of new operators, and repeats old ones. Every tick does so too.
  void SendDueOrders();
  RegionJobs& jobs() { return jobs_; }

  // --- Settings --------------------------------------------------------------------------------
  // Changes the configuration and persists it.
  void ChangeConfig(const std::function<absl::Status(Config&)>& change, Done done);
  // Changes schedulers (also on and off) and persists configuration and their settings.
  void ChangeSchedulers(const std::function<absl::Status(ClusterState&)>& change, Done done);
  // Changes anything under the lock; `change` returns what is to be persisted.
  void Change(const std::function<absl::StatusOr<std::vector<meta::Op>>(ClusterState&)>& change,
              Done done);
  // Logs sentences about settings that have no effect.
  void Warn(const std::vector<std::string>& sentences) const;
  const Keys& keys() const { return *keys_; }  // REQUIRES: has served once.

 private:
  ClusterView View();
  // Loading, on the executor.
  void Load(uint64_t term);
  RegionCache::Page ReadSavedRegions(const std::string& from, size_t limit);
  // Adds the page's regions and has the next page read.  After the last one, falls back on the
  // bootstrap's `first_region`.  REQUIRES: mu_ is held.
  void AddSavedRegions(uint64_t term, RegionCache::Page page, const std::string& first_region);
  // What the metadata store holds; `first_region` is the bootstrap's, "" without one.
  absl::Status LoadRecords(ClusterState* state, std::string* first_region) const;
  absl::Status LoadRecord(const meta::KeyValue& kv, ClusterState* state) const;
  // A change failed: brings the state back to what the store holds, on the executor.
  void Restore();
  void FinishRestore(uint64_t term);
  void Trouble(const absl::Status& why);
  void LoadSchedulers(ClusterState* state, const std::map<std::string, std::string>& configs) const;
  void LoadLabelRules(const std::vector<meta::KeyValue>& records, ClusterState* state) const;
  absl::Status LoadRules(const std::vector<meta::KeyValue>& records, ClusterState* state) const;
  void Unload(uint64_t term);
  // Stores then report all their regions, even those that sleep.  REQUIRES: mu_ is not held.
  void EndStreams();

  // Scheduling, on the executor.
  void Tick();
  void CheckRegions();
  void FlushRegions(int64_t now_ms);
  void RunSchedulers();
  void CheckStores();
  void TrackRemoval(const StoreInfo& store);  // REQUIRES: mu_ is held.
  void UpdatePrepared();
  void PauseLeaderMoves();
  // Whether the region needed an operator.  REQUIRES: mu_ is held.
  bool TryCheck(const ClusterView& view, const RegionPtr& region);

  // Answers a refusal, which what is being written may be the reason for.
  void Refuse(absl::Status why, Done done);

  // Under the lock.
  void PersistStore(const StoreInfo& store, Done done);
  void PersistDrState();
  void AdvanceRecovery(const pdpb::StoreHeartbeatRequest& request,
                       pdpb::StoreHeartbeatResponse* reply);
  // An error for an unknown store that this PD was rebuilt from.
  absl::Status AskToRegisterAgain(StoreId id) const;
  // Call when the labels of a known store may have changed.
  void NoticeLabels(const StoreInfo& before, const StoreInfo& after);
  void PersistLabelRules(const std::vector<std::string>& ids, Done done);
  // Records those of the regions that `target` has replaced which were merged into it.
  void PersistMerges(const RegionInfo& target, const std::vector<RegionPtr>& replaced);
  void AppendGroupOps(const std::string& group, std::vector<meta::Op>* ops) const;
  // Changes the configuration and the default rule with it, and returns what is to be persisted.
  absl::StatusOr<std::vector<meta::Op>> UpdateConfig(
      const std::function<absl::Status(Config&)>& change);
  void ExpireLabels();
  void RaiseClusterVersion();
  // Raises the cluster format if it may rise, and in any case to `in_use`.  Registrations take the
  // same lock and are written in the same order, so an old store either blocks it or is refused.
  void RaiseFormat(int in_use = 0);
  void ExtendIds();
  // The cluster exists from now on.  REQUIRES: mu_ is held.
  void Founded(const metapb::Cluster& cluster, const metapb::Store& first,
               const metapb::Region& region, int64_t now_s);
  meta::Op ConfigOp() const;
  meta::Op KeyspaceOp(const Keyspace& keyspace) const;
  void CreatePreallocatedKeyspaces();

  const Host host_;
  std::unique_ptr<ClusterMetrics> metrics_;  // Null: nobody counts.
  std::unique_ptr<RegionCache> cache_;
  MetaWriter writer_;
  RegionJobs jobs_{this};
  std::unique_ptr<Keys> keys_;
  std::atomic<uint64_t> term_{0};  // Served in; 0: not serving.
  std::atomic<bool> bootstrapped_{false};
  std::atomic<uint64_t> heartbeats_{0};

  std::atomic<int64_t> wall_ahead_nanos_;  // Of the monotonic clock.

  // Changing which regions `state_.regions` holds, or any of them, takes both locks, mu_ first.
  // Either one is enough to look regions up.
  mutable std::shared_mutex routing_mu_;
  mutable std::mutex mu_;
  // Guarded by mu_:
  std::string trouble_;
  ClusterState state_;
  Random random_;
  absl::btree_map<uint64_t, std::shared_ptr<OrderSink>> streams_;  // By store.
  bool bootstrapping_ = false;
  std::vector<Done> bootstrap_losers_;  // Answered when the one under way has ended.

  // Of the executor only:
  int64_t next_store_check_ms_ = 0;
  int64_t next_flush_ms_ = 0;
};

}  // namespace tikv::pd
