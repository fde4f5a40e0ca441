#include "server/raftstore/transport/snapshot_receiver.h"

#include <algorithm>
#include <iterator>

#include "lib/base/check.h"
#include "lib/base/status.h"

namespace tikv::server {
namespace {

// Bounds of what waits for the disk: pause above, go on below.
constexpr size_t kHighWater = size_t{1024} << 10;
constexpr size_t kLowWater = size_t{768} << 10;
constexpr std::string_view kPrefix = "recv_";
// A sender that sends less than this in RaftStoreConfig::snapshot_stall takes a place that others
// need.
constexpr size_t kLeastBytes = 16 << 10;
// After each chunk, a session lets so many of its turns pass for each older one.
constexpr int kTurnsYielded = 8;
constexpr Duration kMaxYield = std::chrono::milliseconds(250);

}  // namespace

SnapshotReceiver::SnapshotReceiver(engine::KvEngine* engine, FileSystem* fs,
                                   std::vector<Executor*> disks, Clock* clock,
                                   const RaftStoreConfig& config, Deliver deliver,
                                   Precheck precheck, log::Logger log)
    : engine_(engine),
      fs_(fs),
      disks_(std::move(disks)),
      clock_(clock),
      pacer_(config.snapshot_bytes_per_second),
      dir_(config.snapshot_dir),
      stall_(config.snapshot_stall),
      max_sessions_(config.max_receiving_snapshots),
      deliver_(std::move(deliver)),
      precheck_(std::move(precheck)),
      log_(std::move(log)) {}

void SnapshotReceiver::SetRate(uint64_t bytes_per_second) {
  const MutexLock lock(&mutex_);
  pacer_.SetRate(bytes_per_second);
}

Duration SnapshotReceiver::TakeTurn(uint64_t serial, size_t bytes) {
  const MutexLock lock(&mutex_);
  writing_.insert(serial);
  return pacer_.Reserve(bytes, clock_->Now());
}

void SnapshotReceiver::StopWriting(uint64_t serial) {
  const MutexLock lock(&mutex_);
  writing_.erase(serial);
}

int64_t SnapshotReceiver::CountOlderWriters(uint64_t serial) {
  const MutexLock lock(&mutex_);
  CHECK(writing_.contains(serial));
  return std::distance(writing_.begin(), writing_.find(serial));
}

absl::Status SnapshotReceiver::CleanFolder(FileSystem* fs, const std::string& dir) {
  RETURN_IF_ERROR(fs->CreateDirs(dir));
  ASSIGN_OR_RETURN(const std::vector<std::string> names, fs->List(dir));
  for (const std::string& name : names) {
    if (name.starts_with(kPrefix)) RETURN_IF_ERROR(RemoveAll(fs, JoinPath(dir, name)));
  }
  return absl::OkStatus();
}

absl::StatusOr<std::shared_ptr<SnapshotReceiver::Session>> SnapshotReceiver::Begin(
    const raft_serverpb::RaftMessage& message, rpc::TypedStream<raft_serverpb::Done> stream) {
  raft_serverpb::RaftSnapshotData data;
  if (message.message().msg_type() != eraftpb::MessageType::MsgSnapshot ||
      !data.ParseFromString(message.message().snapshot().data()) ||
      data.region().id() != message.region_id()) {
    return InvalidArgument("a snapshot stream without a snapshot message");
  }
  if (refuse_) return Unavailable("the disk of this store is full");
  if (sessions_.fetch_add(1) >= max_sessions_) {
    --sessions_;
    return ResourceExhausted("already receiving {} snapshots, which is the limit",
                             max_sessions_.load());
  }
  const uint64_t serial = next_++;
  const std::string dir =
      JoinPath(dir_, fmt::format("{}{}_{}", kPrefix, message.region_id(), serial));
  auto builder = std::make_unique<SnapshotBuilder>(engine_, fs_, dir, data.region().start_key(),
                                                   data.region().end_key());
  LOG_INFO(log_, "receiving a snapshot", {"region_id", message.region_id()},
           {"index", message.message().snapshot().metadata().index()},
           {"from", message.from_peer().store_id()});
  auto session =
      std::make_shared<Session>(shared_from_this(), message, std::move(stream), std::move(builder));
  session->serial_ = serial;
  session->Watch();
  // While the first pieces come: a whole region is not sent to be thrown away.
  precheck_(message, [session, disk = session->disk()](bool wanted) mutable {
    disk->Post([session = std::move(session), wanted] {
      if (!wanted)
        session->Fail(Unavailable(
            "the snapshot's range overlaps another region or is still being cleaned up"));
    });
  });
  return session;
}

SnapshotReceiver::Session::Session(std::shared_ptr<SnapshotReceiver> owner,
                                   raft_serverpb::RaftMessage message,
                                   rpc::TypedStream<raft_serverpb::Done> stream,
                                   std::unique_ptr<SnapshotBuilder> builder)
    : owner_(std::move(owner)),
      message_(std::move(message)),
      stream_(std::move(stream)),
      builder_(std::move(builder)) {}

SnapshotReceiver::Session::~Session() {
  disk()->Cancel(timer_);  // Which keeps this session's memory.
  --owner_->sessions_;
}

void SnapshotReceiver::Session::Add(std::string chunk) {
  if (failed_) return;
  received_bytes_ += PlainChunkSize(chunk);
  if (queued_bytes_.fetch_add(chunk.size()) + chunk.size() > kHighWater) stream_.Pause();
  disk()->Post([self = shared_from_this(), chunk = std::move(chunk)]() mutable {
    self->queue_.push_back(std::move(chunk));
    if (self->queue_.size() == 1) self->ScheduleWrite();
  });
}

void SnapshotReceiver::Session::ScheduleWrite() {
  if (failed_) return owner_->StopWriting(serial_);
  const Duration wait = owner_->TakeTurn(serial_, PlainChunkSize(queue_.front()));
  disk()->PostAfter(wait, [self = shared_from_this(), wait] { self->WriteFirst(wait); });
}

void SnapshotReceiver::Session::WriteFirst(Duration waited) {
  CHECK(!queue_.empty() && !completed_);
  const size_t bytes = queue_.front().size();
  Write(queue_.front());
  queue_.pop_front();
  // Not only on crossing the mark: the pause may come after everything before it was written, and
  // this chunk is then the last that can end it.
  if (queued_bytes_.fetch_sub(bytes) - bytes <= kLowWater) stream_.Resume();
  if (queue_.empty()) {
    owner_->StopWriting(serial_);
    if (ended_) Complete();
    return;
  }
  // While the rate binds, older sessions get most of it.  With equal shares all would end together,
  // and nothing would come until PD has started the next ones.
  const auto older = owner_->CountOlderWriters(serial_);
  disk()->PostAfter(std::min<Duration>(kTurnsYielded * older * waited, kMaxYield),
                    [self = shared_from_this()] { self->ScheduleWrite(); });
}

void SnapshotReceiver::Session::Write(const std::string& chunk) {
  if (failed_) return;
  // What it may take of the disk: nobody can say beforehand how large a region is.
  if (owner_->refuse_) return Fail(Unavailable("the disk of this store is full"));
  if (absl::Status s = builder_->Add(chunk); !s.ok()) Fail(s);
}

void SnapshotReceiver::Session::End() {
  disk()->Post([self = shared_from_this()] {
    self->ended_ = true;
    if (self->queue_.empty()) self->Complete();
  });
}

void SnapshotReceiver::Session::Watch() {
  timer_ =
      disk()->PostAfter(owner_->stall_, [weak = weak_from_this(), before = received_bytes_.load()] {
        const std::shared_ptr<Session> self = weak.lock();
        if (self == nullptr || self->failed_ || self->completed_) return;
        // What waits for our disk holds the sender up.
        if (self->received_bytes_ < before + kLeastBytes && self->queued_bytes_ == 0) {
          return self->Fail(DeadlineExceeded("the snapshot stalled"));
        }
        self->Watch();
      });
}

void SnapshotReceiver::Session::Complete() {
  if (failed_) return;
  auto files = builder_->Finish();
  if (!files.ok()) return Fail(files.status());
  completed_ = true;
  LOG_INFO(owner_->log_, "received a snapshot", {"region_id", message_.region_id()},
           {"bytes", (*files)->bytes});
  owner_->deliver_(std::move(message_), *std::move(files));
  stream_.Send(raft_serverpb::Done());
  stream_.Finish(absl::OkStatus());
}

void SnapshotReceiver::Session::Fail(const absl::Status& status) {
  if (completed_ || failed_.exchange(true)) return;
  builder_.reset();  // With its files.
  LOG_WARN(owner_->log_, "snapshot refused", {"region_id", message_.region_id()},
           {"error", Message(status)});
  stream_.Finish(status);
}

}  // namespace tikv::server
