// RaftSender against a server that keeps what it gets.
#include "server/raftstore/transport/raft_sender.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <condition_variable>
#include <mutex>

#include "lib/base/check.h"
#include "lib/base/status.h"
#include "lib/base/testing_ports.h"
#include "lib/env/posix/clock.h"
#include "lib/env/posix/thread_executor.h"
#include "lib/rpc/server.h"
#include "proto/tikvpb.pb.h"

namespace tikv::server {
namespace {

using raft_serverpb::RaftMessage;
using tikvpb::BatchRaftMessage;

class Receiver {
 public:
  Receiver() {
    server_.RegisterStream("/tikvpb.Tikv/BatchRaft",
                           [this](rpc::ServerStream stream, const rpc::CallContext&) {
                             return std::make_unique<Handler>(this, std::move(stream));
                           });
    address = fmt::format("127.0.0.1:{}", *server_.Listen(ReserveTestAddress()));
  }
  ~Receiver() { server_.Stop(); }

  // All batches, once they hold `n` messages.
  std::vector<BatchRaftMessage> WaitFor(size_t n) {
    std::unique_lock lock(mutex_);
    CHECK(changed_.wait_for(lock, std::chrono::seconds(20), [&] { return messages_ >= n; }))
        << messages_;
    return batches_;
  }

  std::string address;

 private:
  struct Handler : rpc::StreamHandler {
    Handler(Receiver* r, rpc::ServerStream s) : receiver(r), stream(std::move(s)) {}
    void OnMessage(std::string_view bytes) override {
      BatchRaftMessage batch;
      CHECK(batch.ParseFromArray(bytes.data(), static_cast<int>(bytes.size())));
      std::lock_guard lock(receiver->mutex_);
      receiver->messages_ += static_cast<size_t>(batch.msgs_size());
      receiver->batches_.push_back(std::move(batch));
      receiver->changed_.notify_all();
    }
    void OnHalfClose() override {}
    void OnClosed(const absl::Status&) override {}
    Receiver* receiver;
    rpc::ServerStream stream;
  };

  std::mutex mutex_;
  std::condition_variable changed_;
  size_t messages_ = 0;
  std::vector<BatchRaftMessage> batches_;
  rpc::Server server_{rpc::ServerOptions{.loops = 1}};
};

// A table; answers at once, or when Release says.
class Table : public StoreAddresses {
 public:
  Table() : StoreAddresses(nullptr, nullptr) {}
  void Find(StoreId store, Callback<absl::StatusOr<std::string>> done) override {
    if (held) return waiting.push_back(std::move(done));
    Answer(store, std::move(done));
  }
  void Release(StoreId store) {
    held = false;
    for (auto& done : std::exchange(waiting, {})) Answer(store, std::move(done));
  }
  std::map<uint64_t, std::string> addresses;
  bool held = false;
  std::vector<Callback<absl::StatusOr<std::string>>> waiting;

 private:
  void Answer(StoreId store, Callback<absl::StatusOr<std::string>> done) {
    const auto it = addresses.find(store.value);
    if (it == addresses.end()) return std::move(done)(NotFound("no store {}", store.value));
    std::move(done)(it->second);
  }
};

class RaftSenderTest : public ::testing::Test {
 protected:
  ~RaftSenderTest() override { strand_.Stop(); }

  // Runs on the strand and waits.
  void On(std::function<void()> work) {
    std::mutex mutex;
    std::condition_variable done;
    bool ran = false;
    strand_.Post([&] {
      work();
      std::lock_guard lock(mutex);
      ran = true;
      done.notify_all();
    });
    std::unique_lock lock(mutex);
    done.wait(lock, [&] { return ran; });
  }
  static RaftMessage Message(uint64_t index, size_t bytes = 10, uint64_t store = 2) {
    RaftMessage message;
    message.set_region_id(7);
    message.mutable_to_peer()->set_store_id(store);
    message.mutable_message()->set_index(index);
    message.mutable_message()->add_entries()->set_data(std::string(bytes, 'e'));
    return message;
  }
  // Messages are in order and as sent.
  static void Check(const std::vector<BatchRaftMessage>& batches, size_t n, size_t bytes = 10) {
    uint64_t index = 0;
    for (const BatchRaftMessage& batch : batches) {
      EXPECT_LE(batch.msgs_size(), 256);
      EXPECT_GT(batch.last_observed_time(), 0u);
      for (const RaftMessage& message : batch.msgs()) {
        EXPECT_EQ(message.SerializeAsString(), Message(index++, bytes).SerializeAsString());
      }
    }
    EXPECT_EQ(index, n);
  }

  PosixClock clock_;
  ThreadExecutor strand_{{.name = "raft"}, &clock_};
  rpc::Http2StreamClient streams_;
  Table table_;
  std::atomic<int> lost_{0};
  std::mutex lost_mutex_;
  std::condition_variable lost_changed_;
  metrics::Registry metrics_;
  RaftSender sender_{&streams_,
                     &table_,
                     &strand_,
                     &clock_,
                     log::Logger(),
                     [this](StoreId) {
                       ++lost_;
                       std::lock_guard lock(lost_mutex_);
                       lost_changed_.notify_all();
                     },
                     &metrics_};
  void WaitLost() {
    std::unique_lock lock(lost_mutex_);
    EXPECT_TRUE(lost_changed_.wait_for(lock, std::chrono::seconds(20), [&] { return lost_ > 0; }));
  }
};

TEST_F(RaftSenderTest, ManyMessagesInBatches) {
  Receiver receiver;
  table_.addresses[2] = receiver.address;
  for (uint64_t round = 0; round < 3; ++round) {
    On([&] {
      for (uint64_t i = 0; i < 600; ++i) sender_.Send(Message(round * 600 + i));
      sender_.Flush();
    });
    Check(receiver.WaitFor((round + 1) * 600), (round + 1) * 600);
  }
  EXPECT_EQ(lost_, 0);
  const std::string text = metrics_.Text();
  using testing::HasSubstr;
  EXPECT_THAT(text, HasSubstr(R"(tikv_server_raft_message_flush_total{reason="full"} 6)"));
  EXPECT_THAT(text, HasSubstr(R"(tikv_server_raft_message_flush_total{reason="eof"} 3)"));
  EXPECT_THAT(text, HasSubstr("tikv_server_address_resolve_duration_secs_count 1"));
  EXPECT_THAT(
      text, HasSubstr(R"(tikv_server_raft_message_duration_seconds_count{type="send_wait"} 1800)"));
}

TEST_F(RaftSenderTest, LargeMessagesShareNoBatch) {
  Receiver receiver;
  table_.addresses[2] = receiver.address;
  constexpr size_t kBytes = size_t{9} << 20;
  On([&] {
    for (uint64_t i = 0; i < 3; ++i) sender_.Send(Message(i, kBytes));
    sender_.Flush();
  });
  const std::vector<BatchRaftMessage> batches = receiver.WaitFor(3);
  EXPECT_EQ(batches.size(), 3u);
  Check(batches, 3, kBytes);
}

TEST_F(RaftSenderTest, WhatWaitsForAnAddressIsBounded) {
  Receiver receiver;
  table_.addresses[2] = receiver.address;
  table_.held = true;
  On([&] {
    for (uint64_t i = 0; i < 5'000; ++i) sender_.Send(Message(i));
    sender_.Flush();
  });
  WaitLost();
  On([&] { table_.Release(StoreId(2)); });
  Check(receiver.WaitFor(4096), 4096);
  On([&] {
    sender_.Send(Message(4096));
    sender_.Flush();
  });
  Check(receiver.WaitFor(4097), 4097);
}

TEST_F(RaftSenderTest, NoAddress) {
  On([&] {
    for (int i = 0; i < 10; ++i) {
      sender_.Send(Message(0));
      sender_.Flush();
    }
  });
  WaitLost();
  EXPECT_EQ(lost_, 1);  // At most once a second.
}

// The store is gone, and then somewhere else.
TEST_F(RaftSenderTest, AStoreThatMoves) {
  auto receiver = std::make_unique<Receiver>();
  table_.addresses[2] = receiver->address;
  On([&] {
    sender_.Send(Message(0));
    sender_.Flush();
  });
  receiver->WaitFor(1);
  receiver.reset();
  WaitLost();
  Receiver other;
  On([&] { table_.addresses[2] = other.address; });
  std::atomic<bool> arrived = false;
  std::function<void()> again = [&] {
    if (arrived) return;
    sender_.Send(Message(1));
    sender_.Flush();
    strand_.PostAfter(std::chrono::milliseconds(20), [&] { again(); });
  };
  On([&] { again(); });
  EXPECT_EQ(other.WaitFor(1)[0].msgs(0).message().index(), 1u);
  arrived = true;
  strand_.Stop();
}

}  // namespace
}  // namespace tikv::server
