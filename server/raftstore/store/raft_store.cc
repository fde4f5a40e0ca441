#include "server/raftstore/store/raft_store.h"

#include <algorithm>

#include "lib/base/check.h"
#include "lib/base/status.h"
#include "lib/raft/event_log.h"
#include "server/raftstore/store/background.h"

namespace tikv::server {
namespace {

RegionError Closing() { return RegionError::FromMessage("TiKV is Closing"); }
constexpr Duration kReadPatience = std::chrono::minutes(1);
constexpr size_t kMessageBytes = 256;  // What a request costs beside its payload.
// What comes during a round is the next one's: in a flood each would be longer than the one before,
// nobody is answered until its end, and followers that hear nothing for so long elect another.
constexpr int kMaxPerRound = 512;
constexpr size_t kMaxBytesPerRound = 4 << 20;

}  // namespace

// Elections and membership at Info; the rest of what Raft says is for debugging.
class RaftStore::EventLog : public raft::EventLog {
 public:
  explicit EventLog(log::Logger logger) : logger_(std::move(logger)) {}
  bool Enabled(Level level) const override { return logger_.Enabled(ToLog(level)); }
  void Write(Level level, const std::string& text) override {
    TIKV_LOG(logger_, ToLog(level), text);
  }

 private:
  static log::Level ToLog(Level level) {
    switch (level) {
      case Level::kDebug:
        return log::Level::kDebug;
      case Level::kInfo:
        return log::Level::kInfo;
      case Level::kWarn:
        return log::Level::kWarn;
      default:
        return log::Level::kError;
    }
  }
  log::Logger logger_;
};

RaftStore::RaftStore(RaftStoreOptions options)
    : options_(std::move(options)),
      own_registry_(options_.metrics == nullptr ? std::make_unique<metrics::Registry>() : nullptr),
      metrics_(options_.metrics == nullptr ? own_registry_.get() : options_.metrics,
               options_.clock),
      config_(options_.config),
      raft_(options_.raft_thread),
      events_(std::make_unique<EventLog>(options_.logger)),
      random_(options_.seed, "raftstore"),
      delegates_(options_.store),
      addresses_(options_.pd, options_.raft_thread),
      sender_(
          options_.streams, &addresses_, options_.raft_thread, options_.clock, options_.logger,
          [this](StoreId store) {
            if (addresses_.Known(store)) metrics_.CountFailureOf(store, "unreachable");
            store_.OnUnreachable(store);
            ScheduleRound();
          },
          options_.metrics == nullptr ? own_registry_.get() : options_.metrics),
      snapshot_sender_(
          options_.streams, &addresses_, options_.snapshot_thread, options_.clock, options_.config,
          [this](RegionId region, PeerId to, bool success, Duration took, uint64_t bytes) {
            --stats_.sending_snapshots;
            metrics_.CountSnapshot("generate", success ? "success" : "fail");
            metrics_.snapshot_read.Add(bytes);
            metrics_.snapshot_sent.Add(bytes);
            if (!success) metrics_.CountSnapshotTask("send_dropped");
            if (success)
              metrics_.snapshot_send.Observe(std::chrono::duration<double>(took).count());
            Enter([=, this] { store_.OnSnapshotSent(region, to, success); });
          },
          options_.logger),
      snapshot_receiver_(std::make_shared<SnapshotReceiver>(
          options_.engine, options_.fs, options_.snapshot_thread, options_.config,
          [this](raft_serverpb::RaftMessage message, std::shared_ptr<SnapshotFiles> files) {
            metrics_.CountSnapshotTask("recv");
            metrics_.snapshot_received.Add(files->bytes);
            Enter([this, message = std::move(message), files = std::move(files)]() mutable {
              store_.OnMessage(std::move(message), std::move(files), options_.clock->Now());
            });
          },
          [this](raft_serverpb::RaftMessage message, Callback<bool> answer) {
            Enter([this, message = std::move(message), answer = std::move(answer)]() mutable {
              std::move(answer)(store_.MayTakeSnapshot(message));
            });
          },
          options_.logger)),
      store_(PeerContext{.config = &config_,
                         .store = options_.store,
                         .engine = options_.engine,
                         .log = options_.log,
                         .random = &random_,
                         .delegates = &delegates_,
                         .events = events_.get(),
                         .metrics = &metrics_,
                         .observer = options_.observer,
                         .handover_check = &handover_check_},
             this) {}

RaftStore::~RaftStore() { store_.FailEverything(&Closing); }

absl::Status RaftStore::Start() {
  RETURN_IF_ERROR(SnapshotReceiver::CleanFolder(options_.fs, options_.config.snapshot_dir));
  RETURN_IF_ERROR(store_.Recover(options_.clock->Now()));
  LOG_INFO(options_.logger, "raftstore recovered", {"regions", store_.region_count()});
  ListenToPd();
  Enter([this] { Tick(); });
  return absl::OkStatus();
}

void RaftStore::Reconfigure(const RaftStoreConfig& config) {
  Enter([this, config = RaftStoreConfig(config)]() mutable {
    // Replicas were made with these.
    config.tick_interval = config_.tick_interval;
    config.heartbeat_ticks = config_.heartbeat_ticks;
    config.election_ticks = config_.election_ticks;
    config_ = std::move(config);
  });
  options_.snapshot_thread->Post([this, config] {
    snapshot_sender_.SetLimits(config.max_sending_snapshots, config.snapshot_bytes_per_second);
  });
  snapshot_receiver_->SetLimit(config.max_receiving_snapshots);
}

void RaftStore::SetDiskUsage(DiskUsage usage) {
  snapshot_receiver_->Refuse(usage == DiskUsage::kAlreadyFull);
  Enter([this, usage] { store_.SetDiskUsage(usage); });
}

void RaftStore::OnDataShrunk(std::vector<engine::KeyRange> ranges) {
  Enter([this, ranges = std::move(ranges)] {
    for (const engine::KeyRange& range : ranges) store_.OnDataShrunk(range.begin, range.end);
  });
}

void RaftStore::SetWritePressure(double share) {
  refused_share_ = static_cast<uint32_t>(std::clamp(share, 0.0, 1.0) * UINT32_MAX);
  metrics_.refused_writes.Set(std::clamp(share, 0.0, 1.0) * 10'000'000);
}

// Evenly: steps of the golden ratio leave no long runs of either kind.
bool RaftStore::MustRefuseWrite() {
  constexpr uint32_t kStep = 0x9E3779B9;
  const uint32_t share = refused_share_.load(std::memory_order_relaxed);
  if (share == 0 || refusal_turn_.fetch_add(kStep, std::memory_order_relaxed) > share) return false;
  ++stats_.refused;
  return true;
}

bool RaftStore::StandsStill(const RequestHeader& header) const {
  const RaftStoreConfig& config = options_.config;
  const Duration limit = config.tick_interval * (2 * config.election_ticks);
  return header.begin.nanos > moved_.load(std::memory_order_relaxed) &&
         header.begin - MonotonicTime{moved_} > limit;
}

void RaftStore::ListenToPd() {
  options_.pd->SetRegionHeartbeatHandler(
      [this](const pdpb::RegionHeartbeatResponse& order) {
        Enter([this, order] { store_.OnPdOrder(order); });
      },
      [this] { Enter([this] { store_.OnPdReconnected(); }); });
}

void RaftStore::RegisterServices(rpc::Server* server) {
  RaftServiceSinks sinks;
  sinks.snapshots = snapshot_receiver_;
  sinks.sent = [this](WallTime when) {
    const double delay = std::chrono::duration<double>(options_.clock->Wall() - when).count();
    if (delay >= 0) metrics_.message_delay.Observe(delay);
  };
  sinks.messages = [this](std::vector<raft_serverpb::RaftMessage> messages) {
    size_t bytes = 0;
    for (const auto& message : messages) bytes += message.ByteSizeLong();
    // Also while closing: the others may need this one's votes to the last.
    metrics_.message_batch.Observe(static_cast<double>(messages.size()));
    if (!Reserve(bytes)) {  // Lost, as on a bad network.
      metrics_.rejected_messages.Add(messages.size());
      return;
    }
    stats_.messages_received += messages.size();
    Enter(bytes, [this, messages = std::move(messages)]() mutable {
      const MonotonicTime now = options_.clock->Now();
      for (auto& message : messages) store_.OnMessage(std::move(message), nullptr, now);
    });
  };
  RegisterRaftService(server, options_.store, std::move(sinks), options_.logger);
}

RegionError RaftStore::Admit(size_t bytes) {
  if (closing_.load(std::memory_order_relaxed)) return Closing();
  if (Reserve(bytes)) return {};
  return RegionError::ServerIsBusy("raftstore is busy");
}

bool RaftStore::Reserve(size_t bytes) {
  const size_t cost = bytes + kMessageBytes;
  const bool many = queued_.fetch_add(1) >= options_.config.max_inbox_messages;
  // One request of any size may always wait.
  const bool large = queued_bytes_.fetch_add(cost) >= options_.config.max_inbox_bytes;
  if (!many && !large) return true;
  Leave(bytes);
  ++stats_.refused;
  return false;
}

void RaftStore::Leave(size_t bytes) {
  --queued_;
  queued_bytes_.fetch_sub(bytes + kMessageBytes);
}

void RaftStore::Enter(Task task) {
  raft_->Post([this, task = std::move(task)]() mutable {
    std::move(task)();
    OnEntered(0);
  });
}

template <class Work>
void RaftStore::Enter(size_t reserved, Work work) {
  raft_->Post([this, reserved, work = std::move(work)]() mutable {
    Leave(reserved);
    work();
    OnEntered(reserved);
  });
}

void RaftStore::OnEntered(size_t bytes) {
  ScheduleRound();
  entered_bytes_ += bytes;
  if (++entered_ >= kMaxPerRound || entered_bytes_ >= kMaxBytesPerRound) Round();
}

void RaftStore::ScheduleRound() {
  if (round_scheduled_) return;
  round_scheduled_ = true;
  round_asked_ = options_.clock->Now();
  raft_->Post([this] { Round(); });
}

void RaftStore::Round() {
  round_scheduled_ = false;
  entered_ = 0;
  entered_bytes_ = 0;
  ++stats_.rounds;
  const MonotonicTime now = options_.clock->Now();
  moved_ = now.nanos;
  metrics_.round_wait.Observe(std::chrono::duration<double>(now - round_asked_).count());
  store_.Round(now);
}

void RaftStore::Tick() {
  // The next one a whole interval after this one began its work: a stall is not made up for,
  // since a burst of ticks would end leases and elections early.
  raft_->PostAfter(options_.config.tick_interval, [this] { Tick(); });
  store_.Tick(options_.clock->Now());
  stats_.regions = store_.region_count();
  stats_.leaders = store_.leader_count();
  stats_.receiving_snapshots = snapshot_receiver_->sessions();
  ScheduleRound();
}

bool RaftStore::TryLocalRead(const RequestHeader& header, ReadMode mode, RegionView* view) {
  std::shared_ptr<const RegionRange> range = delegates_.Find(header, options_.clock->Now());
  if (range == nullptr) {
    metrics_.local_read_rejects.Add();
    return false;
  }
  std::shared_ptr<const engine::Snapshot> snapshot;
  if (mode == ReadMode::kSnapshot) {
    // After the check: an earlier one may lack what another leader wrote before this one's lease
    // began.  And checked again: the region may have been cut or deleted in between.
    snapshot = options_.engine->GetSnapshot();
    if (!range->current.load(std::memory_order_acquire)) return false;
  }
  if (options_.observer != nullptr) options_.observer->OnRead(range->id, range->peer, true);
  metrics_.local_reads.Add();
  const engine::Reader* reader = options_.engine;
  if (snapshot != nullptr) reader = snapshot.get();
  *view = RegionView(std::move(range), reader, std::move(snapshot));
  return true;
}

void RaftStore::AsyncRead(const RequestHeader& header, Callback<ReadResult> done) {
  // Who waited here would wait for as long as the disk does, instead of asking for the new leader.
  if (StandsStill(header)) {
    return std::move(done)({RegionError::NotLeader(header.region, nullptr), {}});
  }
  if (RegionError error = Admit(0)) return std::move(done)(ReadResult{std::move(error), {}});
  ++stats_.reads;
  if (header.replica_read) metrics_.follower_reads_asked.Add();
  if (header.stale_read) metrics_.stale_reads_asked.Add();
  Enter(0, [this, header = RequestHeader(header), done = std::move(done)]() mutable {
    const MonotonicTime now = options_.clock->Now();
    // Who does not say how long: an index that never comes must not be waited for until the end.
    header.deadline = std::min(header.deadline, now + kReadPatience);
    if (now > header.deadline) {
      return std::move(done)({RegionError::ServerIsBusy("deadline is exceeded"), {}});
    }
    store_.Read(header, now, std::move(done));
  });
}

void RaftStore::AsyncWrite(const RequestHeader& header, WriteCommand command,
                           Callback<WriteResult> done) {
  if (StandsStill(header)) {
    return std::move(done)({RegionError::NotLeader(header.region, nullptr), 0});
  }
  if (MustRefuseWrite()) {
    return std::move(done)({RegionError::ServerIsBusy("compaction is behind"), 0});
  }
  const size_t bytes = command.byte_size();
  if (RegionError error = Admit(bytes)) return std::move(done)(WriteResult{std::move(error), 0});
  ++stats_.writes;
  stats_.bytes_written += bytes;
  stats_.keys_written += command.operations();
  Enter(bytes, [this, header = RequestHeader(header), command = std::move(command),
                done = std::move(done)]() mutable {
    const MonotonicTime now = options_.clock->Now();
    if (header.begin == MonotonicTime()) header.begin = now;
    metrics_.ObserveArrival(now - header.begin);
    if (now > header.deadline) {
      return std::move(done)(
          {RegionError::ServerIsBusy("deadline is exceeded"), 0, {.proposed = now}});
    }
    store_.Write(header, std::move(command), std::move(done));
  });
}

void RaftStore::SetHandoverCheck(HandoverCheck check) {
  Enter([this, check = std::move(check)]() mutable { handover_check_ = std::move(check); });
}

void RaftStore::SplitRegion(const RequestHeader& header, std::vector<std::string> keys,
                            Callback<SplitResult> done) {
  size_t bytes = 0;
  for (const std::string& key : keys) bytes += key.size();
  if (RegionError error = Admit(bytes)) return std::move(done)({std::move(error), {}});
  Enter(bytes, [this, header, keys = std::move(keys), done = std::move(done)]() mutable {
    store_.SplitRegion(header, std::move(keys), std::move(done));
  });
}

void RaftStore::ListRegions(Callback<std::vector<RegionId>> done) {
  Enter([this, done = std::move(done)]() mutable { std::move(done)(store_.Regions()); });
}

void RaftStore::DescribeRegion(RegionId region, Callback<absl::StatusOr<RegionDetails>> done) {
  Enter([this, region, done = std::move(done)]() mutable {
    std::move(done)(store_.Describe(region));
  });
}

void RaftStore::RaftEntry(RegionId region, uint64_t index,
                          Callback<absl::StatusOr<eraftpb::Entry>> done) {
  Enter([this, region, index, done = std::move(done)]() mutable {
    std::move(done)(store_.RaftEntry(region, index));
  });
}

void RaftStore::HandLeadersOver(Callback<> done) {
  Enter([this, done = std::move(done)]() mutable {
    HandOverStep(options_.clock->Now() + config_.shutdown_transfer_timeout, std::move(done));
  });
}

// Goes on until the raft thread stops: the placement driver, which does not know, may send a leader
// here at any time.  Requests are served meanwhile, most of them by the name of the new leader.
void RaftStore::HandOverStep(MonotonicTime deadline, Callback<> done) {
  const size_t left = store_.TransferLeadersAway();
  ScheduleRound();
  if (done && (left == 0 || options_.clock->Now() >= deadline)) {
    LOG_INFO(options_.logger, "leaders handed over", {"left", left});
    std::move(done)();
    done = nullptr;
  }
  raft_->PostAfter(options_.config.tick_interval,
                   [this, deadline, done = std::move(done)]() mutable {
                     HandOverStep(deadline, std::move(done));
                   });
}

}  // namespace tikv::server
