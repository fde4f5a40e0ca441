#include "server/raftstore/transport/raft_service.h"

#include <utility>

#include "lib/base/status.h"
#include "lib/rpc/typed.h"
#include "proto/tikvpb.pb.h"

namespace tikv::server {
namespace {

using raft_serverpb::Done;
using raft_serverpb::RaftMessage;

absl::Status StoreNotMatch(const RaftMessage& message, StoreId mine) {
  return InvalidArgument("store not match: request to store {}, this is store {}",
                         message.to_peer().store_id(), mine.value);
}

// Common to both: checks the store and hands over.
void Intake(StoreId store, const RaftServiceSinks& sinks, const rpc::ServerStream& stream,
            std::vector<RaftMessage> messages) {
  for (const RaftMessage& message : messages) {
    if (message.to_peer().store_id() == store.value) continue;
    return stream.Finish(StoreNotMatch(message, store));
  }
  sinks.messages(std::move(messages));
}

// Parses for itself, so that entries are moved on instead of copied.
class BatchRaftHandler : public rpc::StreamHandler {
 public:
  BatchRaftHandler(StoreId store, std::shared_ptr<RaftServiceSinks> sinks, rpc::ServerStream stream)
      : store_(store), sinks_(std::move(sinks)), stream_(std::move(stream)) {}
  void OnMessage(std::string_view bytes) override {
    tikvpb::BatchRaftMessage batch;
    absl::Status s = rpc::ParseMessage(bytes, "/tikvpb.Tikv/BatchRaft", &batch);
    if (!s.ok()) return stream_.Finish(std::move(s));
    if (batch.last_observed_time() != 0) {
      sinks_->sent(WallTime{static_cast<int64_t>(batch.last_observed_time())});
    }
    Intake(store_, *sinks_, stream_,
           {std::make_move_iterator(batch.mutable_msgs()->begin()),
            std::make_move_iterator(batch.mutable_msgs()->end())});
  }
  void OnHalfClose() override { stream_.Finish(absl::OkStatus()); }

 private:
  const StoreId store_;
  std::shared_ptr<RaftServiceSinks> sinks_;
  rpc::ServerStream stream_;
};

class SnapshotHandler : public rpc::TypedStreamHandler<raft_serverpb::SnapshotChunk> {
 public:
  SnapshotHandler(StoreId store, std::shared_ptr<SnapshotReceiver> receiver,
                  rpc::TypedStream<Done> stream)
      : store_(store), receiver_(std::move(receiver)), stream_(std::move(stream)) {}

  void OnMessage(const raft_serverpb::SnapshotChunk& chunk) override {
    if (session_ != nullptr) return session_->Add(chunk.data());
    if (!chunk.has_message()) {
      return stream_.Finish(InvalidArgument("a snapshot stream must begin with its Raft message"));
    }
    if (chunk.message().to_peer().store_id() != store_.value) {
      return stream_.Finish(StoreNotMatch(chunk.message(), store_));
    }
    auto session = receiver_->Begin(chunk.message(), stream_);
    if (!session.ok()) return stream_.Finish(session.status());
    session_ = *std::move(session);
  }
  void OnHalfClose() override {
    if (session_ != nullptr) return session_->End();
    stream_.Finish(InvalidArgument("an empty snapshot stream"));
  }
  void OnClosed(const absl::Status&) override {
    if (session_ != nullptr) session_->Abandon();
  }

 private:
  const StoreId store_;
  std::shared_ptr<SnapshotReceiver> receiver_;
  rpc::TypedStream<Done> stream_;
  std::shared_ptr<SnapshotReceiver::Session> session_;
};

}  // namespace

void RegisterRaftService(rpc::Server* server, StoreId store, RaftServiceSinks sinks,
                         log::Logger log) {
  auto shared = std::make_shared<RaftServiceSinks>(std::move(sinks));
  server->RegisterStream(
      "/tikvpb.Tikv/BatchRaft", [=](rpc::ServerStream stream, const rpc::CallContext& context) {
        LOG_INFO(log, "raft stream from a store", {"peer", context.peer()});
        return std::make_unique<BatchRaftHandler>(store, shared, std::move(stream));
      });
  rpc::EachMessage<RaftMessage, Done>(
      *server, "/tikvpb.Tikv/Raft", rpc::AtHalfClose::kFinish,
      [=](const RaftMessage& message, const auto& out) { Intake(store, *shared, out, {message}); });
  rpc::Stream<raft_serverpb::SnapshotChunk, Done>(
      *server, "/tikvpb.Tikv/Snapshot",
      [=](rpc::TypedStream<Done> stream, const rpc::CallContext&) {
        return std::make_unique<SnapshotHandler>(store, shared->snapshots, std::move(stream));
      });
}

}  // namespace tikv::server
