#include "server/raftstore/transport/snapshot_sender.h"

#include "lib/base/status.h"
#include "lib/rpc/typed.h"

namespace tikv::server {
namespace {

constexpr std::string_view kSnapshotPath = "/tikvpb.Tikv/Snapshot";
constexpr size_t kInFlight = size_t{1} << 20;
// In multiples of the receiver's.  Megabytes wait in buffers, where their progress does not show.
constexpr int kPatience = 20;

}  // namespace

// One snapshot on its way; a method per step, all on its strand.
class SnapshotSender::Transfer : public std::enable_shared_from_this<Transfer> {
 public:
  Transfer(SnapshotSender* owner, raft_serverpb::RaftMessage message,
           std::shared_ptr<const engine::Snapshot> data)
      : owner_(owner), message_(std::move(message)), data_(std::move(data)) {}

  RegionId region() const { return RegionId(message_.region_id()); }
  Outcome outcome(bool success) const {
    return {success, owner_->clock_->Now() - begun_, read_bytes_, sent_bytes_};
  }
  PeerId to() const { return PeerId(message_.to_peer().id()); }

  void Start(Executor* strand) {
    strand_ = strand;
    begun_ = owner_->clock_->Now();
    owner_->addresses_->Find(store(), [self = shared_from_this()](auto address) {
      self->strand_->Post([self, address = std::move(address)] {
        address.ok() ? self->Open(*address) : self->Finish(address.status());
      });
    });
  }

 private:
  class Handler : public rpc::ClientStreamHandler {
   public:
    explicit Handler(std::shared_ptr<Transfer> transfer) : transfer_(std::move(transfer)) {}
    void OnMessage(std::string_view) override { transfer_->accepted_ = true; }
    void OnDrained() override { transfer_->Pump(); }
    void OnClosed(const absl::Status& status) override {
      const bool lost = status.ok() && !transfer_->accepted_;
      transfer_->Finish(lost ? Unavailable("the stream ended before the whole snapshot was sent")
                             : status);
    }

   private:
    std::shared_ptr<Transfer> transfer_;
  };

  StoreId store() const { return StoreId(message_.to_peer().store_id()); }

  void Open(const std::string& address) {
    raft_serverpb::RaftSnapshotData header;
    if (!header.ParseFromString(message_.message().snapshot().data())) {
      return Finish(Internal("cannot parse the snapshot header"));
    }
    reader_ = std::make_unique<SnapshotReader>(std::move(data_), header.region().start_key(),
                                               header.region().end_key());
    rpc::CallOptions options;
    options.runner = strand_;
    if (owner_->compressor_ != nullptr) Compressor::Announce(&options);
    stream_ = owner_->streams_->Open(address, kSnapshotPath, std::move(options),
                                     std::make_unique<Handler>(shared_from_this()));
    raft_serverpb::SnapshotChunk first;
    *first.mutable_message() = message_;
    Watch();
    Send(first);
    Pump();
  }

  void Watch() {
    watch_ =
        strand_->PostAfter(owner_->patience_, [self = shared_from_this(), before = read_bytes_] {
          if (self->finished_) return;
          if (self->read_bytes_ != before || self->pausing_) return self->Watch();
          self->Abort(DeadlineExceeded("the receiver has stopped taking the snapshot"));
        });
  }

  // Sends until the stream has enough to do, the rate is used up, or all is sent.
  void Pump() {
    if (finished_ || pausing_ || half_closed_ || stream_ == nullptr) return;
    while (stream_->pending_bytes() < kInFlight) {
      if (next_.empty()) {
        const absl::StatusOr<bool> more = reader_->Next(&next_);
        if (!more.ok()) return Abort(more.status());
        if (!*more) {
          half_closed_ = true;
          return stream_->HalfClose();
        }
        const Duration wait = owner_->Reserve(next_.size());
        if (wait > Duration::zero()) return PumpAfter(wait);
      }
      read_bytes_ += next_.size();
      // gzip, where it is configured, does better on the plain bytes.
      const bool gzip = owner_->compressor_ != nullptr && owner_->compressor_->Covers(store());
      if (owner_->compress_ && !gzip) Compress();
      raft_serverpb::SnapshotChunk chunk;
      chunk.set_data(std::move(next_));
      next_.clear();
      if (!Send(chunk)) return;  // OnClosed says why.
    }
  }

  // Data that does not compress is tried again only now and then.
  void Compress() {
    constexpr int kChunksSkipped = 7;
    if (chunks_to_skip_ > 0) {
      --chunks_to_skip_;
      return;
    }
    const size_t plain_bytes = next_.size();
    CompressChunk(&next_);
    if (next_.size() == plain_bytes && plain_bytes >= (32 << 10)) chunks_to_skip_ = kChunksSkipped;
  }

  void PumpAfter(Duration wait) {
    pausing_ = true;
    strand_->PostAfter(wait, [self = shared_from_this()] {
      self->pausing_ = false;
      self->Pump();
    });
  }

  bool Send(const raft_serverpb::SnapshotChunk& chunk) {
    std::string bytes = rpc::SerializeFramed(chunk);
    if (owner_->compressor_ != nullptr) {
      owner_->compressor_->MaybeCompress(store(), &bytes);
    }
    sent_bytes_ += bytes.size();
    if (!stream_->Queue(&bytes)) return false;
    stream_->Flush();
    return true;
  }

  void Abort(const absl::Status& status) {
    stream_->Cancel();
    Finish(status);
  }

  void Finish(const absl::Status& status) {
    if (finished_) return;
    finished_ = true;
    strand_->Cancel(watch_);
    reader_.reset();
    stream_.reset();
    owner_->strands_.front()->Post(
        [self = shared_from_this(), status] { self->owner_->Finished(self, status); });
  }

  SnapshotSender* owner_;
  Executor* strand_ = nullptr;
  const raft_serverpb::RaftMessage message_;
  MonotonicTime begun_;
  std::shared_ptr<const engine::Snapshot> data_;
  std::unique_ptr<SnapshotReader> reader_;
  std::shared_ptr<rpc::OutgoingStream> stream_;
  std::string next_;  // Read, not yet sent.
  uint64_t read_bytes_ = 0, sent_bytes_ = 0;
  int chunks_to_skip_ = 0;
  TimerId watch_ = TimerId::kNone;
  bool accepted_ = false;
  bool pausing_ = false;
  bool half_closed_ = false;
  bool finished_ = false;
};

SnapshotSender::SnapshotSender(rpc::StreamClient* streams, StoreAddresses* addresses,
                               std::vector<Executor*> strands, Clock* clock,
                               const RaftStoreConfig& config, Done done, log::Logger log,
                               const Compressor* compressor)
    : streams_(streams),
      addresses_(addresses),
      compressor_(compressor),
      strands_(std::move(strands)),
      clock_(clock),
      patience_(kPatience * config.snapshot_stall),
      max_active_(config.max_sending_snapshots),
      pacer_(config.snapshot_bytes_per_second),
      done_(std::move(done)),
      log_(std::move(log)) {}

SnapshotSender::~SnapshotSender() = default;

void SnapshotSender::Send(raft_serverpb::RaftMessage message,
                          std::shared_ptr<const engine::Snapshot> data) {
  // Each that waits keeps the engine from forgetting what was overwritten since.  The leader takes
  // a new one when it tries again.
  if (waiting_.size() >= max_active_) {
    return done_(RegionId(message.region_id()), PeerId(message.to_peer().id()), {});
  }
  waiting_.push_back(std::make_shared<Transfer>(this, std::move(message), std::move(data)));
  StartNext();
}

void SnapshotSender::SetLimits(size_t max_active, uint64_t bytes_per_second) {
  max_active_ = max_active;
  StartNext();
  const MutexLock lock(&mutex_);
  pacer_.SetRate(bytes_per_second);
}

Duration SnapshotSender::Reserve(size_t bytes) {
  const MutexLock lock(&mutex_);
  return pacer_.Reserve(bytes, clock_->Now());
}

void SnapshotSender::StartNext() {
  while (active_ < max_active_ && !waiting_.empty()) {
    ++active_;
    const std::shared_ptr<Transfer> transfer = std::move(waiting_.front());
    waiting_.pop_front();
    transfer->Start(strands_[turn_++ % strands_.size()]);
  }
}

void SnapshotSender::Finished(const std::shared_ptr<Transfer>& transfer,
                              const absl::Status& status) {
  --active_;
  LOG_INFO(log_, "sent a snapshot", {"region_id", transfer->region().value},
           {"to", transfer->to().value}, {"result", status.ok() ? "ok" : Message(status)});
  done_(transfer->region(), transfer->to(), transfer->outcome(status.ok()));
  StartNext();
}

}  // namespace tikv::server
