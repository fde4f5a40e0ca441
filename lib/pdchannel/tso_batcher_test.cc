// The orders in which requests, timers and the events of a stream can meet.
#include "lib/pdchannel/tso_batcher.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "lib/sim/scheduler.h"

namespace tikv::pdchannel {
namespace {

using testing::ElementsAre;

class TsoBatcherTest : public testing::Test {
 protected:
  // Notes how many timestamps each message asks for.
  struct RecordingStream : PdStream {
    bool Send(std::string message) override {
      pdpb::TsoRequest request;
      if (stands && request.ParseFromString(message)) counts.push_back(request.count());
      return stands;
    }
    bool stands = true;
    std::vector<uint32_t> counts;
  };

  ~TsoBatcherTest() override { machine_.Kill(); }

  void Start(TsoOptions options) {
    const auto open = [this](std::unique_ptr<PdStreamHandler> handler) {
      ++streams_;
      handler_ = std::move(handler);
      return stream_;
    };
    batcher_ = std::make_shared<TsoBatcher>(TsoBatcher::Channel{open, [] { return ClusterId(1); }},
                                            options);
  }
  void StartWithTimeout() {
    Start({.timeout = {{std::chrono::seconds(4), strand_.get(), machine_.clock()}}});
  }
  void Ask() {
    batcher_->Next(
        [this](const absl::StatusOr<uint64_t>& ts) { answers_.push_back(ts.value_or(0)); });
  }
  void Answer(uint32_t count, int64_t last) {
    pdpb::TsoResponse response;
    response.set_count(count);
    response.mutable_timestamp()->set_logical(last);
    handler_->OnMessage(response.SerializeAsString());
  }

  sim::Scheduler scheduler_;
  sim::Machine machine_{&scheduler_, "client"};
  const std::unique_ptr<Executor> strand_ = machine_.NewStrand("client");
  const std::shared_ptr<RecordingStream> stream_ = std::make_shared<RecordingStream>();
  std::vector<uint64_t> answers_;  // 0: an error.
  int streams_ = 0;
  std::unique_ptr<PdStreamHandler> handler_;
  std::shared_ptr<TsoBatcher> batcher_;
};

TEST_F(TsoBatcherTest, LaterWaitersShareTheNextRequest) {
  Start({});
  for (int i = 0; i < 3; ++i) Ask();
  Answer(1, 10);
  Answer(2, 21);
  EXPECT_THAT(stream_->counts, ElementsAre(1, 2));
  EXPECT_THAT(answers_, ElementsAre(10, 20, 21));
}

TEST_F(TsoBatcherTest, WhatCallbacksAskForLeavesTogether) {
  Start({});
  batcher_->Next([this](const auto&) {
    Ask();
    Ask();
  });
  Answer(1, 10);
  EXPECT_THAT(stream_->counts, ElementsAre(1, 2));
  EXPECT_TRUE(answers_.empty());
}

TEST_F(TsoBatcherTest, ARequestSentJustBeforeOnOpenIsAnswered) {
  Start({});
  Ask();
  handler_->OnOpen();
  Answer(1, 7);
  EXPECT_THAT(stream_->counts, ElementsAre(1));
  EXPECT_THAT(answers_, ElementsAre(7));
}

TEST_F(TsoBatcherTest, WhatABrokenStreamLostIsAskedAgain) {
  Start({});
  Ask();
  stream_->stands = false;
  handler_->OnBroken(Unavailable("not leader"));
  Ask();
  stream_->stands = true;
  handler_->OnOpen();
  Answer(2, 8);
  EXPECT_THAT(stream_->counts, ElementsAre(1, 2));
  EXPECT_THAT(answers_, ElementsAre(7, 8));
}

TEST_F(TsoBatcherTest, CallersBeyondTheBoundAreRefused) {
  Start({.max_waiting = 1});
  Ask();
  Ask();
  Answer(1, 7);
  EXPECT_THAT(answers_, ElementsAre(0, 7));
}

TEST_F(TsoBatcherTest, WithoutATimeoutABadReplyFailsOnlyItsCallers) {
  Start({});
  Ask();
  Ask();
  Answer(5, 10);
  Answer(1, 11);
  EXPECT_THAT(answers_, ElementsAre(0, 11));
}

TEST_F(TsoBatcherTest, WithATimeoutWaitersOutliveABrokenStreamAndABadReply) {
  StartWithTimeout();
  Ask();
  Answer(1, 10);
  Ask();
  handler_->OnBroken(absl::UnavailableError("gone"));
  handler_->OnOpen();
  Answer(1, 10);  // Not newer.
  scheduler_.RunFor(std::chrono::seconds(1));
  Answer(1, 11);
  EXPECT_THAT(answers_, ElementsAre(10, 11));
}

TEST_F(TsoBatcherTest, ATimestampRequestedForAnExpiredWaiterGoesToNobody) {
  StartWithTimeout();
  Ask();
  scheduler_.RunFor(std::chrono::seconds(5));
  EXPECT_EQ(streams_, 2) << "a silent stream is replaced";
  Ask();
  Answer(1, 10);
  Answer(1, 20);
  EXPECT_THAT(answers_, ElementsAre(0, 20));
}

TEST_F(TsoBatcherTest, ItsStreamAndTimerMayOutliveIt) {
  StartWithTimeout();
  Ask();
  batcher_ = nullptr;
  Answer(1, 10);
  scheduler_.RunFor(std::chrono::seconds(5));
  EXPECT_TRUE(answers_.empty());
}

}  // namespace
}  // namespace tikv::pdchannel
