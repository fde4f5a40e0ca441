// Several stores in one thread: real engines in memory, real Raft logs on disk, messages handed
// over directly, time by hand.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "lib/engine/engine.h"
#include "lib/env/posix/file_system.h"
#include "lib/env/random.h"
#include "lib/metrics/metrics.h"
#include "lib/raftlog/raft_log.h"
#include "server/raftstore/shard/shard.h"

namespace tikv::server {

class TestCluster;

// A strand whose tasks wait until they are run by hand.
class ManualStrand : public TaskRunner {
 public:
  void Post(Task task) override { tasks_.push_back(std::move(task)); }
  bool TryPost(Task&& task) override {
    Post(std::move(task));
    return true;
  }
  // Until none is left; whether there was any.
  bool Run();
  void Clear() { tasks_.clear(); }

 private:
  std::deque<Task> tasks_;
};

// One store with a single shard, and what it asked of the world.
class TestStore : public ShardOutput {
 public:
  TestStore(TestCluster* cluster, StoreId id, std::string dir);
  ~TestStore() override;

  // Opens the log (again); the engine survives as a process's files would.
  void Start();
  void Stop();
  bool running() const { return store_ != nullptr; }
  Shard& store() { return *store_; }
  const RegionMap& regions() const { return *regions_; }
  // Runs rounds and the stages that are not held until they have nothing to do; whether any had.
  bool Run();
  engine::KvEngine& engine() { return *engine_; }
  raftlog::RaftLog& log() { return *log_; }
  ReadDelegates& delegates() { return *delegates_; }
  StoreId id() const { return id_; }
  const absl::Status& fatal() const { return fatal_; }

  AdmissionController admission;
  ObserverList observers;
  // Background work that waits; run by TestCluster::Settle unless `hold_background`.
  ManualStrand background;
  bool hold_background = false;
  bool hold_rounds = false;  // Inputs queue up, as behind a busy shard.
  bool hold_log = false;     // The log's disk hangs.
  bool hold_apply = false;   // The engine stalls.
  int messages_sent = 0;     // Other than pings.
  int snapshots_sent = 0;
  bool fail_snapshots = false;
  std::optional<RaftStoreConfig> own_config;  // Instead of the cluster's, from the next start on.
  uint64_t log_cache_bytes = 16 << 20;        // Likewise.
  std::string zone;
  std::map<uint64_t, pdpb::RegionHeartbeatRequest> heartbeats;
  int questions = 0;  // AskRegion.

  void Send(raft_serverpb::RaftMessage message) override;
  void SendSnapshot(raft_serverpb::RaftMessage message,
                    std::shared_ptr<const engine::Snapshot> data) override;
  void FlushMessages() override {}
  bool InSameZone(StoreId a, StoreId b) override;
  void HandOver(SplitChild child) override;
  void Notify(MergeNotice notice) override;
  void Doubt(RegionId region) override {
    shard_strand_.Post([this, region] { store_->Doubt(region); });
  }
  bool AllShardsRun() override { return true; }
  PipelineHealth ShareHealth(PipelineHealth own) override { return own; }
  void Install(InstallTask task, Task done) override;
  void DeleteData(std::string start, std::string end, Task done) override;
  void CheckSplit(SplitCheckTask task, Callback<SplitCheckResult> done) override;
  void Checksum(ChecksumTask task, Callback<replicapb::ReplicaChecksum> done) override;
  void SyncEngine(Task done) override;
  void ReportRegion(pdpb::RegionHeartbeatRequest heartbeat) override;
  void ReportSplit(std::vector<metapb::Region> regions) override {}
  void AskSplitIds(metapb::Region region, uint32_t count,
                   Callback<absl::StatusOr<std::vector<pdpb::SplitID>>> done) override;
  void AskRegion(RegionId region, Callback<absl::StatusOr<metapb::Region>> done) override;
  void AskRegionAt(std::string key, Callback<absl::StatusOr<metapb::Region>> done) override;

 private:
  void ExpectNothingHidden(const raft_serverpb::RaftMessage& message);

  TestCluster* cluster_;
  const StoreId id_;
  const std::string dir_;
  std::unique_ptr<engine::KvEngine> engine_;
  std::unique_ptr<raftlog::RaftLog> log_;
  std::unique_ptr<Random> random_;
  std::unique_ptr<ReadDelegates> delegates_;
  std::unique_ptr<RegionMap> regions_;
  std::optional<StoreHealth> health_;
  Duration vote_delay_{0};  // Of the last start.
  NullObserver no_observer_;
  PipelineContext pipeline_;
  ManualStrand shard_strand_;
  ManualStrand log_strand_;
  ManualStrand apply_strand_;
  std::unique_ptr<LogWriter> log_writer_;
  std::unique_ptr<ApplyWorker> apply_worker_;
  std::unique_ptr<Shard> store_;
  uint64_t starts_ = 0;
  absl::Status fatal_;
};

// Region 1 spans everything; its peer on store s is 100 + s.
class TestCluster : private Clock {
 public:
  // The region starts on the first `replicas` stores.
  TestCluster(int stores, int replicas);
  ~TestCluster() override;

  TestStore& at(uint64_t store) { return *stores_.at(store); }
  // Runs rounds and hands messages over until nothing moves.
  void Settle();
  // `n` times 100 ms.
  void Tick(int n = 1);
  // Ticks until `done`; false after 20 s.
  bool Until(const std::function<bool()>& done);

  // Ticks until the region has one leader that all its replicas agree on; returns its store.
  uint64_t Leader(uint64_t region = 1);
  // What a client that knows the region would send to this store.
  RequestHeader Header(uint64_t store, uint64_t region = 1);
  // "" or the message of the region error.
  std::string Put(const std::string& key, const std::string& value, uint64_t region = 1);
  std::string PutAt(uint64_t store, RequestHeader header, const std::string& key,
                    const std::string& value);
  // Straight from the store's engine; "-" when there is none.
  std::string Stored(uint64_t store, const std::string& key);
  std::string Change(eraftpb::ConfChangeType type, uint64_t store, uint64_t region = 1);
  std::vector<metapb::Region> Split(std::vector<std::string> keys, uint64_t region = 1);
  // Gives the source's leader PD's order, and runs nothing.
  void OrderMerge(uint64_t source, uint64_t target);

  // True: the message is lost.
  std::function<bool(const raft_serverpb::RaftMessage&)> drop = [](const auto&) { return false; };
  // Changes the messages that are not.
  std::function<void(raft_serverpb::RaftMessage*)> rewrite = [](auto*) {};
  void Isolate(uint64_t store);
  void Heal() {
    drop = [](const auto&) { return false; };
  }

  // From now on, also in stores that start later.
  void AllowHibernation();

  // Who looks at a store that starts from now on.
  std::function<ReplicaObserver*(uint64_t store)> observe;
  HandoverCheck handover_check;  // Of all stores.

  RaftStoreConfig config;
  MonotonicTime now{1'000'000'000'000};
  uint64_t next_id = 1000;
  PosixFileSystem fs;

 private:
  friend class TestStore;
  struct Delivery {
    raft_serverpb::RaftMessage message;
    std::shared_ptr<SnapshotFiles> files;
  };
  // As PD would know them from the heartbeats of running stores, newest first.
  std::vector<metapb::Region> ReportedRegions() const;
  bool Step();
  MonotonicTime Now() override { return now; }
  MonotonicTime CoarseNow() override { return now; }
  WallTime Wall() override { return {now.nanos}; }

  metrics::Registry registry_;
  StoreMetrics metrics_{&registry_, this};
  std::string dir_;
  std::map<uint64_t, std::unique_ptr<TestStore>> stores_;
  std::deque<Delivery> network_;
  uint64_t next_snapshot_ = 1;
  bool hibernates_ = false;
};

}  // namespace tikv::server
