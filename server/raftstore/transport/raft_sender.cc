#include "server/raftstore/transport/raft_sender.h"

#include <google/protobuf/io/coded_stream.h>
#include <google/protobuf/wire_format_lite.h>

#include <algorithm>

#include "lib/base/status.h"
#include "proto/tikvpb.pb.h"

namespace tikv::server {
namespace {

constexpr std::string_view kBatchRaft = "/tikvpb.Tikv/BatchRaft";
constexpr size_t kMaxBatchMessages = 256;
constexpr size_t kMaxBatchBytes = size_t{8} << 20;
// What may wait while the stream is being opened.
constexpr size_t kMaxWaiting = 4096;
constexpr size_t kMaxWaitingBytes = size_t{64} << 20;
constexpr rpc::StreamOptions kStreamOptions{.max_pending_bytes = size_t{64} << 20};
// From one opening to the next: doubled while they fail.  Short, because the next store of a
// rolling restart goes as soon as this one is back, and then the quorum waits for our stream.
constexpr Duration kFirstBackoff = std::chrono::milliseconds(100);
constexpr Duration kMaxBackoff = std::chrono::milliseconds(300);
// Other stores, real and invented ones.
constexpr size_t kMaxStores = 16'384;
// So many may be without an address and yet remembered, for their backoff's sake.
constexpr size_t kMaxUnknown = 256;
constexpr Duration kReportInterval = std::chrono::seconds(1);

// A batch is a BatchRaftMessage with gRPC's prefix before it.  Its bytes are written message by
// message, so that each is serialised only once.
constexpr size_t kPrefixBytes = 5;
using Coded = google::protobuf::io::CodedOutputStream;
using Wire = google::protobuf::internal::WireFormatLite;

metrics::Counter& Flushes(metrics::Registry* registry, const char* reason) {
  return registry->AddCounter("tikv_server_raft_message_flush_total", "Batches of messages sent.",
                              {"reason", reason});
}

}  // namespace

struct RaftSender::Connection {
  std::string batch;  // Empty, or being filled.
  size_t batch_messages = 0;
  MonotonicTime batch_begin;
  std::vector<std::string> waiting;  // Batches that were full before there was a stream.
  size_t waiting_messages = 0;       // Counted while there is no stream; in `batch` too.
  size_t waiting_bytes = 0;
  std::shared_ptr<rpc::OutgoingStream> stream;
  bool opening = false;
  bool listed = false;  // In pending_.
  Duration backoff = kFirstBackoff;
  MonotonicTime last_open{INT64_MIN / 2};
  MonotonicTime last_report{INT64_MIN / 2};
  // A store that is down is tried several times a second, so only changes are logged.
  std::string logged_address;
  std::optional<absl::Status> logged_end;

  void Add(const raft_serverpb::RaftMessage& message, size_t size) {
    constexpr uint32_t kTag =
        Wire::MakeTag(tikvpb::BatchRaftMessage::kMsgsFieldNumber, Wire::WIRETYPE_LENGTH_DELIMITED);
    if (batch.empty()) batch.resize(kPrefixBytes);
    const size_t at = batch.size();
    batch.resize(at + Coded::VarintSize32(kTag) + Coded::VarintSize64(size) + size);
    auto* to = reinterpret_cast<uint8_t*>(batch.data()) + at;
    to = Coded::WriteVarint32ToArray(kTag, to);
    to = Coded::WriteVarint64ToArray(size, to);
    message.SerializeWithCachedSizesToArray(to);
    ++batch_messages;
  }
  void Finish(WallTime now) {
    constexpr uint32_t kTag = Wire::MakeTag(tikvpb::BatchRaftMessage::kLastObservedTimeFieldNumber,
                                            Wire::WIRETYPE_VARINT);
    uint8_t bytes[2 * Coded::StaticVarintSize32<UINT32_MAX>::value + 10];
    uint8_t* end = Coded::WriteVarint32ToArray(kTag, bytes);
    end = Coded::WriteVarint64ToArray(static_cast<uint64_t>(now.nanos), end);
    batch.append(reinterpret_cast<const char*>(bytes), static_cast<size_t>(end - bytes));
    batch_messages = 0;
  }
  void Drop() {
    batch.clear();
    batch_messages = waiting_messages = waiting_bytes = 0;
    waiting.clear();
  }
};

// Hears of the end of a stream, on the strand.  `sender` is gone once the strand has stopped.
class RaftSender::Handler : public rpc::ClientStreamHandler {
 public:
  Handler(RaftSender* sender, StoreId store, std::weak_ptr<Connection> connection)
      : sender_(sender), store_(store), connection_(std::move(connection)) {}
  void OnMessage(std::string_view) override {}
  void OnClosed(const absl::Status& status) override {
    if (auto connection = connection_.lock()) sender_->OnClosed(store_, connection, status);
  }

 private:
  RaftSender* sender_;
  StoreId store_;
  std::weak_ptr<Connection> connection_;
};

RaftSender::RaftSender(rpc::StreamClient* streams, StoreAddresses* addresses, Executor* strand,
                       Clock* clock, log::Logger log, std::function<void(StoreId)> on_unreachable,
                       metrics::Registry* registry, const Compressor* compressor)
    : streams_(streams),
      addresses_(addresses),
      compressor_(compressor),
      strand_(strand),
      clock_(clock),
      log_(std::move(log)),
      on_unreachable_(std::move(on_unreachable)),
      resolve_seconds_(registry->AddHistogram("tikv_server_address_resolve_duration_secs",
                                              "Time to resolve a store's address through PD.",
                                              metrics::ExponentialBounds(0.0001, 2, 20))),
      wait_seconds_(registry->AddHistogram(
          "tikv_server_raft_message_duration_seconds", "Latency of Raft messages between stores.",
          metrics::ExponentialBounds(0.00001, 2, 26), {"type", "send_wait"})),
      full_(Flushes(registry, "full")),
      complete_(Flushes(registry, "eof")) {}

RaftSender::~RaftSender() = default;

void RaftSender::Send(const raft_serverpb::RaftMessage& message) {
  const uint64_t store = message.to_peer().store_id();
  if (connections_.size() >= kMaxStores && !connections_.contains(store)) return;
  auto& connection = connections_[store];
  if (connection == nullptr) connection = std::make_shared<Connection>();
  const size_t size = message.ByteSizeLong();
  if (connection->stream == nullptr) {
    if (connection->waiting_messages >= kMaxWaiting ||
        connection->waiting_bytes > kMaxWaitingBytes) {
      return Lost(StoreId(store), connection.get());
    }
    ++connection->waiting_messages;
    connection->waiting_bytes += size;
  }
  if (connection->batch_messages == 0) connection->batch_begin = clock_->Now();
  connection->Add(message, size);
  if (connection->batch_messages >= kMaxBatchMessages ||
      connection->batch.size() >= kMaxBatchBytes) {
    EndBatch(StoreId(store), connection.get(), &full_);
  }
  if (connection->listed) return;
  connection->listed = true;
  pending_.push_back(store);
}

void RaftSender::Flush() {
  if (pending_.empty()) return;
  std::vector<uint64_t> pending;
  pending.swap(pending_);
  for (const uint64_t store : pending) {
    const std::shared_ptr<Connection> connection = connections_.at(store);
    connection->listed = false;
    if (connection->stream == nullptr) {
      Open(StoreId(store), connection);
      continue;
    }
    EndBatch(StoreId(store), connection.get(), &complete_);
    connection->stream->Flush();
  }
  pending.clear();
  if (pending_.empty()) pending_.swap(pending);  // Keeps the allocation.
}

// Hands the batch to the stream, or has it wait for one.
void RaftSender::EndBatch(StoreId store, Connection* connection, metrics::Counter* reason) {
  if (connection->batch_messages == 0) return;
  reason->Add();
  const Duration waited = clock_->Now() - connection->batch_begin;
  wait_seconds_.Observe(waited, connection->batch_messages);
  connection->Finish(clock_->Wall());
  if (connection->stream == nullptr) {
    connection->waiting.push_back(std::move(connection->batch));
    connection->batch.clear();
    return;
  }
  if (compressor_ != nullptr) compressor_->MaybeCompress(store, &connection->batch);
  if (!connection->stream->Queue(&connection->batch)) {
    connection->batch.clear();
    Lost(store, connection);
  }
}

void RaftSender::Open(StoreId store, const std::shared_ptr<Connection>& connection) {
  if (connection->opening) return;
  const MonotonicTime now = clock_->Now();
  const Duration since = now - connection->last_open;
  if (since < connection->backoff) {
    connection->Drop();
    return Lost(store, connection.get());
  }
  // What stood longer than the longest wait was not a failure to connect.
  connection->backoff =
      since > 2 * kMaxBackoff ? kFirstBackoff : std::min(connection->backoff * 2, kMaxBackoff);
  connection->opening = true;
  connection->last_open = now;
  addresses_->Find(store, [this, store, weak = std::weak_ptr(connection)](auto address) {
    Task resume = [this, store, weak, address = std::move(address)]() mutable {
      if (auto alive = weak.lock()) OnAddress(store, alive, std::move(address));
    };
    // The senders of all shards share the addresses.
    strand_->InThread() ? std::move(resume)() : strand_->Post(std::move(resume));
  });
}

void RaftSender::OnAddress(StoreId store, const std::shared_ptr<Connection>& connection,
                           absl::StatusOr<std::string> address) {
  connection->opening = false;
  const Duration asked = clock_->Now() - connection->last_open;
  resolve_seconds_.Observe(asked);
  if (!address.ok()) {
    LOG_WARN(log_, "cannot resolve a store's address", {"store_id", store.value},
             {"error", Message(address.status())});
    connection->Drop();
    Lost(store, connection.get());
    // Little is kept of stores that a stranger made up.
    if (absl::IsNotFound(address.status()) && !connection->listed &&
        connections_.size() > kMaxUnknown) {
      connections_.erase(store.value);
    }
    return;
  }
  rpc::CallOptions options;
  options.runner = strand_;
  if (compressor_ != nullptr) Compressor::Announce(&options);
  connection->stream =
      streams_->Open(*address, kBatchRaft, std::move(options),
                     std::make_unique<Handler>(this, store, connection), kStreamOptions);
  if (std::exchange(connection->logged_address, *address) != *address)
    LOG_INFO(log_, "raft stream to store", {"store_id", store.value}, {"address", *address});
  std::vector<std::string> waiting = std::exchange(connection->waiting, {});
  connection->waiting_messages = connection->waiting_bytes = 0;
  for (std::string& batch : waiting) connection->stream->Queue(&batch);
  EndBatch(store, connection.get(), &complete_);
  connection->stream->Flush();
}

void RaftSender::OnClosed(StoreId store, const std::shared_ptr<Connection>& connection,
                          const absl::Status& status) {
  if (std::exchange(connection->logged_end, status) != status)
    LOG_INFO(log_, "raft stream ended", {"store_id", store.value}, {"reason", Message(status)});
  connection->stream = nullptr;
  Lost(store, connection.get());
}

void RaftSender::Lost(StoreId store, Connection* connection) {
  const MonotonicTime now = clock_->Now();
  if (now - connection->last_report < kReportInterval) return;
  connection->last_report = now;
  // Not from inside whatever the store is doing.
  strand_->Post([this, store] { on_unreachable_(store); });
}

}  // namespace tikv::server
