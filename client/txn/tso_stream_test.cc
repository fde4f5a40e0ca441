#include "client/txn/tso_stream.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "lib/sim/scheduler.h"

namespace tikv::client {
namespace {

using testing::ElementsAre;

class TsoStreamTest : public testing::Test {
 protected:
  struct CountingStream : pdchannel::PdStream {
    explicit CountingStream(std::vector<uint32_t>* c) : counts(c) {}
    bool Send(std::string message) override {
      pdpb::TsoRequest request;
      request.ParseFromString(message);
      counts->push_back(request.count());
      return true;
    }
    std::vector<uint32_t>* counts;
  };

  ~TsoStreamTest() override { machine_.Kill(); }

  void Ask() {
    tso_.Next([this](const absl::StatusOr<uint64_t>& ts) { answers_.push_back(ts.value_or(0)); });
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
  std::vector<uint32_t> requested_;
  std::vector<uint64_t> answers_;  // 0: an error.
  int streams_ = 0;
  std::unique_ptr<pdchannel::PdStreamHandler> handler_;
  TsoStream tso_{{[this](std::unique_ptr<pdchannel::PdStreamHandler> handler) {
                    ++streams_;
                    handler_ = std::move(handler);
                    return std::make_shared<CountingStream>(&requested_);
                  },
                  [] { return ClusterId(1); }},
                 strand_.get(),
                 machine_.clock(),
                 std::chrono::seconds(4)};
};

TEST_F(TsoStreamTest, LaterWaitersShareTheNextRequest) {
  for (int i = 0; i < 3; ++i) Ask();
  Answer(1, 10);
  Answer(2, 21);
  EXPECT_THAT(requested_, ElementsAre(1, 2));
  EXPECT_THAT(answers_, ElementsAre(10, 20, 21));
}

TEST_F(TsoStreamTest, WaitersOutliveABrokenStreamAndABadReply) {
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

TEST_F(TsoStreamTest, ATimestampRequestedForAnExpiredWaiterGoesToNobody) {
  Ask();
  scheduler_.RunFor(std::chrono::seconds(5));
  EXPECT_EQ(streams_, 2) << "a silent stream is replaced";
  Ask();
  Answer(1, 10);
  Answer(1, 20);
  EXPECT_THAT(answers_, ElementsAre(0, 20));
}

}  // namespace
}  // namespace tikv::client
