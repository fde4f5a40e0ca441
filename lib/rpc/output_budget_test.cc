#include "lib/rpc/output_budget.h"

#include <gtest/gtest.h>

#include "lib/rpc/server_state.h"

namespace tikv::rpc {
namespace {

class OutputBudgetTest : public ::testing::Test {
 protected:
  ~OutputBudgetTest() override {
    for (const CallRef& call : calls_) Send(*call.get(), call->out.bytes());
    EXPECT_EQ(server_->stats.output_bytes, 0u);
  }
  Call& Queue(const Method* method, size_t bytes) {
    Call& call = *calls_.emplace_back(new Call(server_, nullptr, nullptr, nullptr, 0)).get();
    call.method = method;
    call.out.Push({.bytes = std::string(bytes, 'x'), .raw = true});
    budget_.Add(call, bytes);
    return call;
  }
  void Send(Call& call, size_t bytes) {
    std::string sent;
    call.out.Take(bytes, &sent);
    budget_.Remove(call, bytes);
  }

  const std::shared_ptr<ServerState> server_ = std::make_shared<ServerState>(ServerOptions{});
  ServerLimits limits_{.max_output_bytes_per_connection = 800,
                       .max_streams_with_own_output_budget = 1};
  const Method unary_{};
  const Method stream_{.stream = [](auto&&...) { return std::unique_ptr<StreamHandler>(); }};
  OutputBudget budget_{limits_, server_->stats};
  std::vector<CallRef> calls_;
};

TEST_F(OutputBudgetTest, UnaryCallsShareABudgetAndResumeAtHalf) {
  Call& large = Queue(&unary_, 800);
  EXPECT_FALSE(budget_.Exceeded(large));
  EXPECT_TRUE(budget_.Exceeded(Queue(&unary_, 1)));
  Send(large, 400);
  EXPECT_FALSE(budget_.SharedHasRoom());
  Send(large, 1);
  EXPECT_TRUE(budget_.SharedHasRoom());
}

TEST_F(OutputBudgetTest, AnUnreadStreamParksOnlyItself) {
  Call& unread = Queue(&stream_, 900);
  EXPECT_TRUE(budget_.Exceeded(unread));
  EXPECT_FALSE(budget_.Exceeded(Queue(&unary_, 1)));
  EXPECT_FALSE(Queue(&stream_, 200).own_budget) << "only one may have its own";
  Send(unread, 900);
  EXPECT_EQ(budget_.own_calls(), 0u);
  EXPECT_EQ(budget_.shared_bytes(), 201u);
}

TEST_F(OutputBudgetTest, AFullServerParksOnlyBudgetsWithOutput) {
  limits_.max_output_bytes = 100;
  EXPECT_TRUE(budget_.Exceeded(Queue(&stream_, 200)));
  EXPECT_FALSE(budget_.Exceeded(Queue(&unary_, 0)));
  EXPECT_TRUE(budget_.Exceeded(Queue(&unary_, 1)));
}

}  // namespace
}  // namespace tikv::rpc
