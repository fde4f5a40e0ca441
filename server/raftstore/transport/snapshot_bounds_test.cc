// What snapshots may take: of the engine while they wait to be sent, of the disk while they come.
#include <gtest/gtest.h>

#include <condition_variable>
#include <cstdlib>
#include <mutex>
#include <optional>
#include <thread>
#include <vector>

#include "lib/base/check.h"
#include "lib/engine/mem/mem_engine.h"
#include "lib/env/posix/clock.h"
#include "lib/env/posix/file_system.h"
#include "lib/env/posix/thread_executor.h"
#include "lib/rpc/channel.h"
#include "lib/rpc/server.h"
#include "server/raftstore/transport/raft_service.h"
#include "server/raftstore/transport/snapshot_sender.h"

namespace tikv::server {
namespace {

// Never finds anybody.
class NoAddresses : public StoreAddresses {
 public:
  NoAddresses() : StoreAddresses(nullptr, nullptr) {}
  void Find(StoreId, Callback<absl::StatusOr<std::string>> done) override {
    waiting_.push_back(std::move(done));
  }

 private:
  std::vector<Callback<absl::StatusOr<std::string>>> waiting_;
};

TEST(SnapshotSender, AsManyWaitAsAreUnderWayAndMoreFailAtOnce) {
  PosixClock clock;
  ThreadExecutor strand({.name = "snapshots"}, &clock);
  rpc::Http2StreamClient streams;
  NoAddresses addresses;
  RaftStoreConfig config;
  config.max_sending_snapshots = 2;
  std::vector<uint64_t> failed;
  SnapshotSender sender(
      &streams, &addresses, {&strand}, &clock, config,
      [&](RegionId region, PeerId, const SnapshotSender::Outcome& outcome) {
        EXPECT_FALSE(outcome.success);
        failed.push_back(region.value);
      },
      log::Logger());
  for (uint64_t region = 1; region <= 5; ++region) {
    raft_serverpb::RaftMessage message;
    message.set_region_id(region);
    sender.Send(std::move(message), nullptr);
  }
  EXPECT_EQ(failed, std::vector<uint64_t>{5});
  strand.Stop();
}

class End : public rpc::ClientStreamHandler {
 public:
  void OnMessage(std::string_view) override {}
  void OnClosed(const absl::Status& status) override { on_closed(status); }
  std::function<void(const absl::Status&)> on_closed;
};

class SnapshotReceiverTest : public testing::Test {
 protected:
  SnapshotReceiverTest() {
    dir_ = mkdtemp(dir_.data());
    config_.snapshot_dir = dir_;
  }
  ~SnapshotReceiverTest() override {
    server_.Stop();
    disk_.Stop();
    CHECK_OK(RemoveAll(&fs_, dir_));
  }

  // Sends the first message of a snapshot.
  void Begin() {
    receiver_ = std::make_shared<SnapshotReceiver>(
        engine_.get(), &fs_, std::vector<Executor*>{&disk_}, &clock_, config_,
        [](raft_serverpb::RaftMessage, std::shared_ptr<SnapshotFiles>) { FAIL() << "complete?"; },
        [this](raft_serverpb::RaftMessage, Callback<bool> answer) {
          std::move(answer)(true);
          std::lock_guard lock(mutex_);
          begun_ = true;
          changed_.notify_all();
        },
        log::Logger());
    RegisterRaftService(&server_, StoreId(2), {.messages = nullptr, .snapshots = receiver_},
                        log::Logger());
    auto handler = std::make_unique<End>();
    handler->on_closed = [this](const absl::Status& status) {
      std::lock_guard lock(mutex_);
      end_ = status;
      changed_.notify_all();
    };
    stream_ = channels_.Get(fmt::format("127.0.0.1:{}", *server_.Listen("127.0.0.1:0")))
                  ->OpenStream("/tikvpb.Tikv/Snapshot", {}, std::move(handler));
    raft_serverpb::SnapshotChunk first;
    raft_serverpb::RaftSnapshotData data;
    data.mutable_region()->set_id(7);
    first.mutable_message()->set_region_id(7);
    first.mutable_message()->mutable_to_peer()->set_store_id(2);
    first.mutable_message()->mutable_message()->set_msg_type(eraftpb::MessageType::MsgSnapshot);
    *first.mutable_message()->mutable_message()->mutable_snapshot()->mutable_data() =
        data.SerializeAsString();
    ASSERT_TRUE(stream_->Send(first.SerializeAsString()));
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [this] { return begun_; });
  }
  absl::Status WaitForEnd() {
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [this] { return end_.has_value(); });
    return *end_;
  }

  std::string dir_ = testing::TempDir() + "snapshots-XXXXXX";
  PosixFileSystem fs_;
  PosixClock clock_;
  const std::unique_ptr<engine::KvEngine> engine_ = engine::NewMemEngine(&fs_);
  ThreadExecutor disk_{{.name = "disk"}, &clock_};
  RaftStoreConfig config_;
  std::mutex mutex_;
  std::condition_variable changed_;
  bool begun_ = false;
  std::optional<absl::Status> end_;
  std::shared_ptr<SnapshotReceiver> receiver_;
  rpc::Server server_{rpc::ServerOptions{.loops = 1}};
  rpc::GrpcChannelPool channels_;
  std::shared_ptr<rpc::ClientStream> stream_;
};

TEST_F(SnapshotReceiverTest, EndsOnADiskThatFills) {
  Begin();
  engine::WriteBatch batch;
  batch.Put(engine::Cf::kDefault, "zk", "v");
  CHECK_OK(engine_->Write(&batch));
  raft_serverpb::SnapshotChunk second;
  ASSERT_TRUE(*SnapshotReader(engine_->GetSnapshot(), "", "").Next(second.mutable_data()));
  receiver_->Refuse(true);
  ASSERT_TRUE(stream_->Send(second.SerializeAsString()));
  const absl::Status end = WaitForEnd();
  EXPECT_TRUE(absl::IsUnavailable(end)) << end;
  EXPECT_TRUE(fs_.List(dir_)->empty());
}

TEST_F(SnapshotReceiverTest, WhoSendsNothingMoreLosesItsPlace) {
  config_.snapshot_stall = std::chrono::milliseconds(50);
  Begin();
  const absl::Status end = WaitForEnd();
  EXPECT_TRUE(absl::IsDeadlineExceeded(end)) << end;
  while (receiver_->sessions() > 0) std::this_thread::yield();
  EXPECT_TRUE(fs_.List(dir_)->empty());
}

}  // namespace
}  // namespace tikv::server
