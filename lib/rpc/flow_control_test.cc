#include "lib/rpc/flow_control.h"

#include <gtest/gtest.h>

#include "lib/rpc/server_state.h"

namespace tikv::rpc {
namespace {

class FlowControlTest : public ::testing::Test {
 protected:
  ~FlowControlTest() override {
    for (const CallRef& call : calls_) {
      flow_.ReleaseGrant(*call.get());
      flow_.Discharge(*call.get());
    }
    EXPECT_EQ(server_->stats.unfinished_bytes, 0u);
    EXPECT_EQ(server_->granted_bytes, 0u);
  }
  // A call that has received the start of a message.
  Call& Begin(size_t message_bytes, size_t received) {
    Call& call = *calls_.emplace_back(new Call(server_, nullptr, nullptr, nullptr, 0)).get();
    std::string bytes(MessageReader::kPrefixBytes + received, 'x');
    FillPrefix(message_bytes, bytes.data());
    EXPECT_TRUE(call.reader.Feed(bytes, SIZE_MAX, [](auto&&...) { return true; }).ok());
    call.unconsumed = bytes.size();
    return call;
  }

  const std::shared_ptr<ServerState> server_ = std::make_shared<ServerState>(
      ServerOptions{.limits = {.stream_window_bytes = 200,
                               .max_unfinished_bytes_per_connection = 1'000,
                               .max_unfinished_bytes = 2'000}});
  FlowControl flow_{*server_};
  std::vector<CallRef> calls_;
};

TEST_F(FlowControlTest, OnlyACallThatIsAloneMayExceedTheLimit) {
  Call& first = Begin(5'000, 1'500);
  Call& second = Begin(10, 1);
  EXPECT_TRUE(flow_.Charge(first));
  EXPECT_TRUE(flow_.Charge(first)) << "replaces its earlier charge";
  EXPECT_FALSE(flow_.Charge(second));
  flow_.Discharge(first);
  EXPECT_TRUE(flow_.Charge(second));
}

TEST_F(FlowControlTest, HeldBytesGetCreditOnlyUnderAGrant) {
  Call& small = Begin(90, 50);
  Call& large = Begin(500, 50);
  flow_.RequestGrant(small);
  flow_.RequestGrant(large);
  EXPECT_EQ(FlowControl::TakeCredit(small), MessageReader::kPrefixBytes);
  EXPECT_EQ(FlowControl::TakeCredit(large), MessageReader::kPrefixBytes + 50);
  EXPECT_EQ(FlowControl::TakeCredit(large), 0u);
}

TEST_F(FlowControlTest, GrantsGoToTheOldestCallThatStillWaits) {
  Call* calls[] = {&Begin(900, 0), &Begin(900, 0), &Begin(900, 0), &Begin(900, 0)};
  for (Call* call : calls) flow_.RequestGrant(*call);
  EXPECT_FALSE(flow_.GrantNext());
  EXPECT_FALSE(flow_.ReleaseGrant(*calls[1]));
  EXPECT_TRUE(flow_.ReleaseGrant(*calls[0]));
  EXPECT_EQ(flow_.GrantNext().get(), calls[2]);
  EXPECT_FALSE(flow_.GrantNext());
}

TEST_F(FlowControlTest, TheServerCountsWhatHasArrivedNotWhatIsClaimed) {
  FlowControl other(*server_);
  Call& claim = Begin(1'000'000, 1);
  Call& large = Begin(5'000, 2'000);
  flow_.RequestGrant(claim);
  other.RequestGrant(large);
  EXPECT_TRUE(flow_.ChargeGranted(claim));
  EXPECT_EQ(server_->granted_bytes, 1u);
  EXPECT_FALSE(other.ChargeGranted(large));
  other.ReleaseGrant(large);
}

}  // namespace
}  // namespace tikv::rpc
