#include "lib/sim/network.h"

#include <gtest/gtest.h>

#include <optional>

#include "lib/base/status.h"

namespace tikv::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr char kAddress[] = "server:1";

// What one end heard, as text; survives the end.
using Heard = std::vector<std::string>;

class Ear : public StreamHandler {
 public:
  explicit Ear(Heard* heard) : heard_(heard) {}
  void OnMessage(std::string message) override { heard_->push_back(std::move(message)); }
  void OnHalfClose() override { heard_->push_back("half-close"); }
  void OnDrained() override { heard_->push_back("drained"); }
  void OnClosed(const absl::Status& status) override {
    heard_->push_back(std::string(absl::StatusCodeToString(status.code())));
  }

 private:
  Heard* heard_;
};

// Answers "/echo" once the caller has said all; keeps other streams for the test.
class Service : public NetworkService {
 public:
  class Echo : public StreamHandler {
   public:
    explicit Echo(Stream stream) : stream_(std::move(stream)) {}
    void OnMessage(std::string message) override { stream_.Send("re: " + message); }
    void OnHalfClose() override { stream_.Close(absl::OkStatus()); }
    void OnClosed(const absl::Status& status) override {}

   private:
    Stream stream_;
  };

  std::unique_ptr<StreamHandler> Accept(const StreamHead& head, Stream stream) override {
    if (head.path == "/unknown") return nullptr;
    if (head.path == "/echo") return std::make_unique<Echo>(std::move(stream));
    streams.push_back(std::move(stream));
    return std::make_unique<Ear>(&heard);
  }

  Heard heard;
  std::vector<Stream> streams;
};

class CallHandler final : public StreamHandler {
 public:
  explicit CallHandler(Callback<absl::StatusOr<std::string>> done) : done_(std::move(done)) {}

  void OnMessage(std::string message) override { reply_ = std::move(message); }
  void OnClosed(const absl::Status& status) override {
    if (timer_ != TimerId::kNone) strand_->Cancel(timer_);
    if (!status.ok()) return std::move(done_)(status);
    if (!reply_) return std::move(done_)(Internal("the call ended without an answer"));
    std::move(done_)(*std::move(reply_));
  }
  Callback<absl::StatusOr<std::string>> Take() { return std::move(done_); }
  void SetTimer(Executor* strand, TimerId timer) {
    strand_ = strand;
    timer_ = timer;
  }

 private:
  Callback<absl::StatusOr<std::string>> done_;
  std::optional<std::string> reply_;
  Executor* strand_ = nullptr;
  TimerId timer_ = TimerId::kNone;
};

// One message there, one back.  `done` runs once, on the caller's network strand, unless its
// process dies: with Unavailable when nobody knows what became of the call, DeadlineExceeded
// after `timeout` of the caller's clock (zero: none), or the server's own error.
void CallUnary(Network* network, Machine* from, const std::string& address, StreamHead head,
               std::string request, Callback<absl::StatusOr<std::string>> done) {
  const Duration timeout = head.timeout;
  auto owned = std::make_unique<CallHandler>(std::move(done));
  CallHandler* handler = owned.get();
  const Stream stream = network->Open(from, address, std::move(head), std::move(owned));
  stream.Send(std::move(request));
  stream.HalfClose();
  if (timeout <= Duration(0)) return;
  Executor* strand = network->StrandOf(from);
  // The timer is cancelled when the handler hears of the end, so it lives when the timer fires.
  handler->SetTimer(strand, strand->PostAfter(timeout, [stream, handler] {
    Callback<absl::StatusOr<std::string>> expired = handler->Take();
    stream.Close(absl::CancelledError("the caller's deadline has passed"));
    std::move(expired)(DeadlineExceeded("no answer in time"));
  }));
}

class NetworkTest : public ::testing::Test {
 protected:
  NetworkTest() { network_.Listen(&server_, kAddress, &service_); }
  ~NetworkTest() override { service_.streams.clear(); }

  Stream Open() {
    return network_.Open(&client_, kAddress, {.path = "/stream"}, std::make_unique<Ear>(&heard_));
  }
  // The result's text, or its code.
  std::string Call(std::string path, Duration timeout = seconds(5)) {
    std::string result = "none";
    CallUnary(&network_, &client_, kAddress, {.path = std::move(path), .timeout = timeout}, "hello",
              [&](absl::StatusOr<std::string> reply) {
                result = reply.ok() ? *reply : absl::StatusCodeToString(reply.status().code());
              });
    scheduler_.RunUntil([&] { return result != "none"; }, seconds(60));
    return result;
  }

  Scheduler scheduler_{{.seed = 3}};
  Machine client_{&scheduler_, "client"}, server_{&scheduler_, "server"};
  Network network_{&scheduler_, Random(3, "network")};
  Service service_;
  Heard heard_;
};

TEST_F(NetworkTest, CallsAreAnsweredRefusedOrTimedOut) {
  EXPECT_EQ(Call("/echo"), "re: hello");
  EXPECT_EQ(Call("/unknown"), "UNIMPLEMENTED");
  EXPECT_EQ(Call("/stream", milliseconds(500)), "DEADLINE_EXCEEDED");
  network_.StopListening(kAddress);
  EXPECT_EQ(Call("/echo"), "UNAVAILABLE");
  scheduler_.RunFor(seconds(1));
  EXPECT_EQ(network_.open_streams(), 0u);
}

TEST_F(NetworkTest, StreamsKeepTheirOrderWhateverTheDelays) {
  network_.SetQuality({.jitter = milliseconds(50), .slow_one_in = 3, .slow_delay = seconds(1)});
  const Stream stream = Open();
  Heard expected;
  for (int i = 0; i < 100; ++i) {
    expected.push_back(fmt::format("{}", i));
    stream.Send(expected.back());
    scheduler_.RunFor(milliseconds(7));
  }
  stream.HalfClose();
  expected.push_back("half-close");
  scheduler_.RunFor(seconds(3));
  EXPECT_EQ(service_.heard, expected);
  service_.streams[0].Send("bye");
  service_.streams[0].Close(absl::AbortedError("enough"));
  scheduler_.RunFor(seconds(3));
  EXPECT_EQ(heard_, (Heard{"bye", "ABORTED"}));
  EXPECT_FALSE(stream.Send("too late"));
}

TEST_F(NetworkTest, AShortCutDelaysALongOneBreaksBothEnds) {
  const Stream stream = Open();
  scheduler_.RunFor(seconds(1));
  network_.Cut(&client_, &server_);
  stream.Send("a");
  service_.streams[0].Send("the other way is open");
  scheduler_.RunFor(seconds(2));
  EXPECT_EQ(service_.heard, Heard{});
  EXPECT_EQ(heard_, Heard{"the other way is open"});
  network_.Heal(&client_, &server_);
  scheduler_.RunFor(seconds(1));
  EXPECT_EQ(service_.heard, Heard{"a"});

  network_.Cut(&client_, &server_);
  EXPECT_EQ(Call("/echo"), "UNAVAILABLE");
  scheduler_.RunFor(seconds(14));
  EXPECT_EQ(heard_.back(), "UNAVAILABLE");
  EXPECT_EQ(service_.heard.back(), "UNAVAILABLE");
  network_.HealAll();
  EXPECT_EQ(Call("/echo"), "re: hello");
}

TEST_F(NetworkTest, AKilledProcessResetsAPulledPlugIsSilent) {
  Open();
  scheduler_.RunFor(seconds(1));
  service_.streams.clear();
  server_.Kill();
  scheduler_.RunFor(milliseconds(10));
  EXPECT_EQ(heard_, Heard{"UNAVAILABLE"});
  EXPECT_EQ(service_.heard, Heard{}) << "the dead hear nothing";
  EXPECT_EQ(Call("/echo"), "UNAVAILABLE");

  network_.Listen(&server_, kAddress, &service_);
  heard_.clear();
  Open();
  scheduler_.RunFor(seconds(1));
  network_.Unplug(&server_);
  server_.Kill();
  scheduler_.RunFor(seconds(2));
  EXPECT_EQ(heard_, Heard{});
  scheduler_.RunFor(seconds(12));
  EXPECT_EQ(heard_, Heard{"UNAVAILABLE"});
}

TEST_F(NetworkTest, ForgottenConnectionsAreSilentNewOnesWork) {
  const Stream stream = Open();
  scheduler_.RunFor(seconds(1));
  network_.Forget(&client_, &server_);
  stream.Send("a");
  service_.streams[0].Send("b");
  EXPECT_EQ(Call("/echo"), "re: hello");
  EXPECT_EQ(heard_, Heard{});
  EXPECT_EQ(service_.heard, Heard{});
  scheduler_.RunFor(seconds(14));
  EXPECT_EQ(heard_, Heard{"UNAVAILABLE"});
  EXPECT_EQ(service_.heard, Heard{"UNAVAILABLE"});
  EXPECT_EQ(network_.open_streams(), 0u);
}

TEST_F(NetworkTest, ASlowReceiverIsNoticed) {
  const Stream stream = Open();
  scheduler_.RunFor(seconds(1));
  service_.streams[0].Pause();
  for (int i = 0; i < 10; ++i) stream.Send(std::string(100'000, 'x'));
  scheduler_.RunFor(seconds(1));
  EXPECT_GT(stream.pending_bytes(), 500'000u);
  EXPECT_EQ(network_.waiting_bytes(), 1'000'000u);
  EXPECT_EQ(service_.heard.size(), 0u);
  service_.streams[0].Resume();
  scheduler_.RunFor(seconds(1));
  EXPECT_EQ(stream.pending_bytes(), 0u);
  EXPECT_EQ(network_.waiting_bytes(), 0u);
  EXPECT_EQ(service_.heard.size(), 10u);
  EXPECT_EQ(heard_, Heard{"drained"});
}

TEST_F(NetworkTest, LooseStreamsRepeatAndReorder) {
  network_.SetLoose("/stream");
  network_.SetQuality({.repeat_one_in = 3, .overtake_one_in = 3});
  const Stream stream = Open();
  for (int i = 0; i < 100; ++i) {
    stream.Send(fmt::format("{:02}", i));
    scheduler_.RunFor(milliseconds(1));
  }
  scheduler_.RunFor(seconds(1));
  EXPECT_GT(service_.heard.size(), 110u);
  EXPECT_FALSE(std::ranges::is_sorted(service_.heard));
  const std::set<std::string> all(service_.heard.begin(), service_.heard.end());
  EXPECT_EQ(all.size(), 100u) << "none is lost";
}

TEST_F(NetworkTest, CheckedStreamsArriveDamagedAfterTheirFirstMessage) {
  network_.SetQuality({.damage_one_in = 1});
  Open().Send("unchecked");
  scheduler_.RunFor(seconds(1));
  network_.SetChecked("/stream");
  const Stream stream = Open();
  for (const char* message : {"head", "body"}) stream.Send(message);
  scheduler_.RunFor(seconds(1));
  ASSERT_EQ(service_.heard.size(), 3u);
  EXPECT_EQ(service_.heard[0], "unchecked");
  EXPECT_EQ(service_.heard[1], "head");
  EXPECT_NE(service_.heard[2], "body");
}

TEST_F(NetworkTest, BandwidthAndBreaks) {
  network_.SetQuality({.bytes_per_second = 1'000'000});
  Open().Send(std::string(500'000, 'x'));
  scheduler_.RunFor(milliseconds(400));
  EXPECT_EQ(service_.heard.size(), 0u);
  scheduler_.RunFor(milliseconds(200));
  EXPECT_EQ(service_.heard.size(), 1u);
  network_.SetQuality({.break_one_in = 1});
  EXPECT_EQ(Call("/echo"), "UNAVAILABLE");
}

}  // namespace
}  // namespace tikv::sim
