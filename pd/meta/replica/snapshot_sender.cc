#include "pd/meta/replica/snapshot_sender.h"

#include "pd/meta/replica/snapshot_file.h"

namespace tikv::pd::meta {
namespace {

constexpr size_t kMaxPendingChunkBytes = 4 << 20;

// One transfer.  Chunks are read by one pool task at a time: the next one is posted when the
// stream has taken what was sent.
class Sender final : public SnapshotTransfer, public std::enable_shared_from_this<Sender> {
 public:
  Sender(TaskRunner* pool, std::shared_ptr<const engine::Snapshot> state,
         std::function<void(bool)> done)
      : pool_(pool),
        chunks_(std::make_unique<ChunkReader>(std::move(state))),
        done_(std::move(done)) {}

  void Start(rpc::Channel& channel, std::string_view path, rpc::CallOptions options,
             std::string head) {
    auto stream =
        channel.OpenStream(path, std::move(options), std::make_unique<Handler>(shared_from_this()));
    stream->Send(std::move(head));
    {
      std::lock_guard lock(mutex_);
      stream_ = std::move(stream);
    }
    Continue();
  }

  void Stop() override {
    std::unique_ptr<ChunkReader> chunks;
    std::shared_ptr<rpc::ClientStream> stream;
    std::lock_guard lock(mutex_);
    stopped_ = true;
    chunks = std::move(chunks_);
    stream = std::move(stream_);  // Dropped after the lock is released, which cancels it.
  }

 private:
  class Handler : public rpc::ClientStreamHandler {
   public:
    explicit Handler(std::shared_ptr<Sender> sender) : sender_(std::move(sender)) {}
    void OnMessage(std::string_view) override {}
    void OnDrained() override { sender_->Continue(); }
    void OnClosed(const absl::Status& status) override { sender_->Finish(status.ok()); }

   private:
    std::shared_ptr<Sender> sender_;
  };

  void Continue() {
    std::unique_ptr<ChunkReader> chunks;
    {
      std::lock_guard lock(mutex_);
      if (chunks_ == nullptr) return;
      chunks = std::move(chunks_);
    }
    // The task owns the reader: if the pool ends before its turn, both go.
    pool_->Post([self = shared_from_this(), chunks = std::move(chunks)]() mutable {
      self->ReadSome(std::move(chunks));
    });
  }

  void ReadSome(std::unique_ptr<ChunkReader> chunks) {
    std::shared_ptr<rpc::ClientStream> stream;
    {
      std::lock_guard lock(mutex_);
      stream = stream_;
    }
    while (stream != nullptr && stream->pending_bytes() < kMaxPendingChunkBytes) {
      absl::StatusOr<std::string> chunk = chunks->Next();
      if (!chunk.ok() || !stream->Send(*std::move(chunk))) return stream->Cancel();
      if (chunks->done()) return stream->HalfClose();
    }
    bool again = false;
    {
      std::lock_guard lock(mutex_);
      if (stopped_) return;
      chunks_ = std::move(chunks);
      // What was sent may have drained while we still counted as reading.
      again = stream_ != nullptr && stream_->pending_bytes() < kMaxPendingChunkBytes;
    }
    if (again) Continue();
  }

  void Finish(bool success) {
    std::function<void(bool)> done;
    {
      std::lock_guard lock(mutex_);
      stream_ = nullptr;
      done = std::exchange(done_, nullptr);
    }
    if (done) done(success);
  }

  TaskRunner* const pool_;
  std::mutex mutex_;                     // Guards the rest.
  std::unique_ptr<ChunkReader> chunks_;  // Null while a task reads, and when there is no more to.
  std::shared_ptr<rpc::ClientStream> stream_;
  std::function<void(bool)> done_;
  bool stopped_ = false;
};

}  // namespace

std::shared_ptr<SnapshotTransfer> SendSnapshotOver(rpc::Channel& channel, std::string_view path,
                                                   rpc::CallOptions options, TaskRunner* pool,
                                                   std::string head,
                                                   std::shared_ptr<const engine::Snapshot> state,
                                                   std::function<void(bool)> done) {
  auto sender = std::make_shared<Sender>(pool, std::move(state), std::move(done));
  sender->Start(channel, path, std::move(options), std::move(head));
  return sender;
}

}  // namespace tikv::pd::meta
