#include "server/service/forwarder.h"

#include <gtest/gtest.h>

#include "lib/base/status.h"
#include "lib/env/posix/clock.h"
#include "lib/env/posix/thread_executor.h"
#include "lib/rpc/testing/fixtures.h"
#include "lib/sim/manual_clock.h"

namespace tikv::server {
namespace {

std::vector<metapb::Store> OneStoreAt(const std::string& address,
                                      metapb::StoreState state = metapb::Up) {
  metapb::Store store;
  store.set_address(address);
  store.set_state(state);
  return {store};
}

TEST(ForwardTargetsTest, FollowsPdWithFewRequests) {
  sim::ManualClock clock;
  ForwardTargets::Stores stores = OneStoreAt("a");
  int lists = 0;
  ForwardTargets addresses(
      [&](Callback<ForwardTargets::Stores> done) {
        ++lists;
        std::move(done)(stores);
      },
      &clock);
  const auto known = [&](const std::string& address) {
    bool ok = false;
    addresses.Check(address, [&](const absl::Status& status) { ok = status.ok(); });
    return ok;
  };
  EXPECT_TRUE(known("a"));
  EXPECT_FALSE(known("b"));
  EXPECT_EQ(lists, 1);
  stores = OneStoreAt("b");
  clock.Advance(std::chrono::seconds(1));
  EXPECT_TRUE(known("b"));
  EXPECT_FALSE(known("a"));
  stores = Unavailable("PD is down");
  clock.Advance(std::chrono::minutes(1));
  EXPECT_TRUE(known("b"));
  stores = OneStoreAt("b", metapb::Tombstone);
  clock.Advance(std::chrono::minutes(1));
  EXPECT_FALSE(known("b"));
}

// A client, a proxy and a target on loopback ports.
class ForwarderTest : public testing::Test {
 protected:
  static constexpr char kGet[] = "/tikvpb.Tikv/KvGet";
  static constexpr char kBatch[] = "/tikvpb.Tikv/BatchCommands";
  static constexpr size_t kMessages = 128, kMessageBytes = 512 << 10;

  // Echoes, and does not read while its output waits.
  class Echo final : public rpc::StreamHandler {
   public:
    Echo(rpc::ServerStream stream, ForwarderTest* test) : stream_(std::move(stream)), test_(test) {}
    void OnMessage(std::string_view message) override {
      test_->arrived_.Set(true);
      if (++messages_ == kMessages) test_->all_arrived_.Set(true);
      stream_.Pause();
      stream_.Send(std::string(message));
    }
    void OnDrained() override { stream_.Resume(); }
    void OnHalfClose() override { stream_.Finish(absl::OkStatus()); }
    void OnClosed(const absl::Status&) override { test_->ended_.Set(true); }

   private:
    const rpc::ServerStream stream_;
    ForwarderTest* const test_;
    size_t messages_ = 0;
  };

  void Start(ForwardLimits limits = {}) {
    for (rpc::Server* server : {&target_, &proxy_}) {
      for (const char* path : {kGet, "/tikvpb.Tikv/CheckLeader"}) {
        server->RegisterUnary(path, std::bind_front(&ForwarderTest::Answer, this,
                                                    server == &target_ ? "target" : "proxy"));
      }
      for (const char* path : {kBatch, "/tikvpb.Tikv/BatchRaft"}) {
        server->RegisterStream(path, [this](rpc::ServerStream stream, const rpc::CallContext&) {
          return std::make_unique<Echo>(std::move(stream), this);
        });
      }
    }
    const std::string address = fmt::format("127.0.0.1:{}", *target_.Listen("127.0.0.1:0"));
    options_.metadata = {{"tikv-forwarded-host", address}};
    const auto list = [this, address](Callback<ForwardTargets::Stores> done) {
      pd_.Post([this, address, done = std::move(done)]() mutable {
        std::move(done)(OneStoreAt(address, target_state_));
      });
    };
    forwarder_.emplace(&channels_, list, &clock_, std::move(limits)).Register(&proxy_);
    channel_ = channels_.Get(fmt::format("127.0.0.1:{}", *proxy_.Listen("127.0.0.1:0")));
  }
  ~ForwarderTest() override {
    proxy_.Stop();
    target_.Stop();
    pd_.Stop();
  }

  void Answer(std::string reply, rpc::UnaryCall& call, rpc::RawResponder responder) {
    if (call.request() == "invalid") return responder.Fail(InvalidArgument("wrong cluster"));
    if (call.request() == "internal") return responder.Fail(Internal("reset"));
    if (call.request() == "hang") {
      call.context().OnCancel([this] { ended_.Set(true); });
      hanging_ = std::move(responder);
      return arrived_.Set(true);
    }
    if (call.context().Find("tikv-forwarded-host")) reply += " with host";
    if (call.context().time_left()) reply += " with deadline";
    responder.Reply(std::move(reply));
  }

  absl::StatusOr<std::string> Get(std::string request = "") {
    return channel_->UnaryAndWait(kGet, std::move(request), options_);
  }
  std::shared_ptr<rpc::ClientCall> Hang() {
    auto call = channel_->Unary(
        kGet, "hang", options_,
        [this](const absl::StatusOr<std::string>& reply) { hang_status_.Set(reply.status()); });
    arrived_.Get();
    return call;
  }
  std::shared_ptr<rpc::ClientStream> Open(const char* path = kBatch) {
    return channel_->OpenStream(path, options_, log_.NewHandler());
  }
  // Sends 64 MiB and reads nothing until `read_` is set.
  std::shared_ptr<rpc::ClientStream> SendWithoutReading() {
    reader_.Post([this] { read_.Get(); });
    options_.runner = &reader_;
    auto stream = Open();
    for (size_t i = 0; i < kMessages; ++i)
      EXPECT_TRUE(stream->Send(std::string(kMessageBytes, static_cast<char>(i))));
    stream->HalfClose();
    arrived_.Get();
    EXPECT_FALSE(all_arrived_.WaitFor(std::chrono::milliseconds(500)));
    EXPECT_GT(stream->pending_bytes(), 0u);
    EXPECT_LT(proxy_.stats().output_bytes, 2 * kMessageBytes);
    return stream;
  }

  rpc::Awaited<bool> arrived_, all_arrived_, ended_, read_;
  rpc::Awaited<absl::Status> hang_status_;
  rpc::StreamLog log_;
  metapb::StoreState target_state_ = metapb::Up;
  PosixClock clock_;
  ThreadExecutor pd_{{.name = "pd"}, &clock_}, reader_{{.name = "reader"}, &clock_};
  rpc::GrpcChannelPool channels_;
  std::optional<Forwarder> forwarder_;
  rpc::Server target_{rpc::ServerOptions()}, proxy_{rpc::ServerOptions()};
  rpc::RawResponder hanging_;
  std::shared_ptr<rpc::Channel> channel_;
  rpc::CallOptions options_;
};

TEST_F(ForwarderTest, RelaysOneHopWithTheDeadline) {
  Start();
  EXPECT_EQ(*channel_->UnaryAndWait(kGet, "", {}), "proxy");
  EXPECT_EQ(*Get(), "target");
  options_.timeout = std::chrono::hours(1);
  EXPECT_EQ(*Get(), "target with deadline");
  EXPECT_TRUE(absl::IsInvalidArgument(Get("invalid").status()));
  EXPECT_TRUE(absl::IsUnavailable(Get("internal").status()));
}

TEST_F(ForwarderTest, RefusesAnAddressOfNoStore) {
  target_state_ = metapb::Tombstone;
  Start();
  EXPECT_TRUE(absl::IsUnavailable(Get().status()));
  const auto stream = Open();
  stream->Send("a");
  EXPECT_TRUE(absl::IsUnavailable(log_.WaitClosed()));
  EXPECT_EQ(target_.stats().accepted, 0u);
}

TEST_F(ForwarderTest, RefusesMethodsBetweenStores) {
  Start();
  EXPECT_TRUE(absl::IsPermissionDenied(
      channel_->UnaryAndWait("/tikvpb.Tikv/CheckLeader", "", options_).status()));
  const auto stream = Open("/tikvpb.Tikv/BatchRaft");
  EXPECT_TRUE(absl::IsPermissionDenied(log_.WaitClosed()));
  EXPECT_EQ(target_.stats().accepted, 0u);
}

TEST_F(ForwarderTest, ALostAnswerIsUnavailable) {
  Start();
  Hang();
  const auto stream = Open();
  stream->Send("a");
  log_.WaitForMessages(1);
  target_.Stop();
  EXPECT_TRUE(absl::IsUnavailable(hang_status_.Get()));
  EXPECT_TRUE(absl::IsUnavailable(log_.WaitClosed()));
}

TEST_F(ForwarderTest, BoundsCallsAndPassesCancellationOn) {
  Start({.max_calls = 1});
  const auto call = Hang();
  EXPECT_TRUE(absl::IsUnavailable(Get().status()));
  call->Cancel();
  EXPECT_TRUE(ended_.Get());
}

TEST_F(ForwarderTest, BoundsRequestBytes) {
  Start({.max_request_bytes = 10});
  EXPECT_TRUE(Get("large, but alone").ok());
  Hang();
  EXPECT_TRUE(Get("small").ok());
  EXPECT_TRUE(absl::IsUnavailable(Get("large, and not alone").status()));
  const auto stream = Open();
  stream->Send("large, and not alone");
  EXPECT_TRUE(absl::IsUnavailable(log_.WaitClosed()));
}

TEST_F(ForwarderTest, RefusesWhenMemoryIsFull) {
  Start({.memory_full = [](size_t) { return true; }});
  EXPECT_TRUE(absl::IsUnavailable(Get().status()));
}

TEST_F(ForwarderTest, AStreamWaitsForItsReader) {
  Start();
  const auto stream = SendWithoutReading();
  read_.Set(true);
  ASSERT_EQ(log_.WaitClosed(), absl::OkStatus());
  const std::vector<std::string> echoed = log_.WaitForMessages(kMessages);
  ASSERT_EQ(echoed.size(), kMessages);
  for (size_t i = 0; i < kMessages; ++i) EXPECT_EQ(echoed[i].back(), static_cast<char>(i));
}

TEST_F(ForwarderTest, AStalledStreamEndsWithTheProxy) {
  Start();
  const auto stream = SendWithoutReading();
  proxy_.Stop();
  EXPECT_TRUE(ended_.Get());
  read_.Set(true);
  EXPECT_FALSE(log_.WaitClosed().ok());
}

}  // namespace
}  // namespace tikv::server
