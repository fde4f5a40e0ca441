// The orders in which requests and the events of a stream can meet.
#include "server/pdclient/tso_batcher.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace tikv::server {
namespace {

using testing::ElementsAre;

// Notes how many timestamps each message asks for.
struct RecordingStream : pdchannel::PdStream {
  bool Send(std::string message) override {
    pdpb::TsoRequest request;
    if (stands && request.ParseFromString(message)) counts.push_back(request.count());
    return stands;
  }
  bool stands = false;
  std::vector<uint32_t> counts;
};

class TsoBatcherTest : public testing::Test {
 protected:
  TsoBatcherTest() {
    batcher_->Start([this](std::string, std::unique_ptr<pdchannel::PdStreamHandler> handler) {
      handler_ = std::move(handler);
      return stream_;
    });
  }
  void Get() {
    batcher_->Get([this](absl::StatusOr<Timestamp> ts) { answers_.push_back(ts.value_or(0)); });
  }
  void Reply(uint32_t count, int64_t last) {
    pdpb::TsoResponse response;
    response.set_count(count);
    response.mutable_timestamp()->set_logical(last);
    handler_->OnMessage(response.SerializeAsString());
  }

  const std::shared_ptr<RecordingStream> stream_ = std::make_shared<RecordingStream>();
  std::unique_ptr<pdchannel::PdStreamHandler> handler_;
  const std::shared_ptr<TsoBatcher> batcher_ =
      std::make_shared<TsoBatcher>([] { return ClusterId(1); });
  std::vector<Timestamp> answers_;  // 0: an error.
};

TEST_F(TsoBatcherTest, ARequestSentJustBeforeOnOpenIsAnswered) {
  stream_->stands = true;
  Get();
  handler_->OnOpen();
  Reply(1, 7);
  EXPECT_THAT(stream_->counts, ElementsAre(1));
  EXPECT_THAT(answers_, ElementsAre(7));
}

TEST_F(TsoBatcherTest, WhatABrokenStreamLostIsAskedAgain) {
  Get();
  stream_->stands = true;
  handler_->OnOpen();
  stream_->stands = false;
  handler_->OnBroken(Unavailable("not leader"));
  Get();
  stream_->stands = true;
  handler_->OnOpen();
  Reply(2, 8);
  EXPECT_THAT(stream_->counts, ElementsAre(1, 2));
  EXPECT_THAT(answers_, ElementsAre(7, 8));
}

}  // namespace
}  // namespace tikv::server
