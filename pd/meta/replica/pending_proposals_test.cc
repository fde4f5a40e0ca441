#include "pd/meta/replica/pending_proposals.h"

#include <gtest/gtest.h>

#include "pd/meta/errors.h"

namespace tikv::pd::meta {
namespace {

class PendingProposalsTest : public testing::Test {
 protected:
  void Add(uint64_t id, bool own_removal = false) {
    proposals_.Add(id, own_removal, now_, [this, id](absl::StatusOr<Response> response) {
      EXPECT_TRUE(answers_.emplace(id, response.status()).second);
    });
  }
  using Answers = std::map<uint64_t, absl::Status>;
  PendingProposals proposals_;
  MonotonicTime now_;
  Answers answers_;
};

TEST_F(PendingProposalsTest, FailsWhatWasRefusedOrOverwritten) {
  for (uint64_t id : {1, 2, 3, 4}) Add(id);
  proposals_.OnProposed(1, EncodeNumbers(7, 10), 9);
  proposals_.OnProposed(2, EncodeNumbers(7, 11), 9);
  proposals_.OnProposed(3, ErrNoSpace(), 9);
  proposals_.OnCommitted(10, 7);
  proposals_.OnApplied(1, Response(), now_);
  proposals_.OnCommitted(11, 8);
  proposals_.OnApplied(99, Response(), now_);
  proposals_.OnProposed(4, EncodeNumbers(7, 11), 11);
  proposals_.Expire(now_ + kRequestTimeout);
  EXPECT_EQ(answers_, (Answers{{1, absl::OkStatus()},
                               {2, ErrLeaderChanged()},
                               {3, ErrNoSpace()},
                               {4, ErrLeaderChanged()}}));
}

TEST_F(PendingProposalsTest, RemovalAnswersOnlyWhoAskedForIt) {
  Add(1);
  Add(2, /*own_removal=*/true);
  proposals_.OnRemoved();
  proposals_.Expire(now_ + kRequestTimeout / 2);
  EXPECT_EQ(answers_, (Answers{{2, absl::OkStatus()}}));
  proposals_.Expire(now_ + kRequestTimeout);
  EXPECT_EQ(answers_[1], ErrTimeout());
}

TEST_F(PendingProposalsTest, RefusesWhatWouldBeLateWhileManyWait) {
  using std::chrono::seconds;
  for (uint64_t id = 1; id <= 8; ++id) Add(id);
  proposals_.OnApplied(1, Response(), now_ + seconds(2));
  EXPECT_TRUE(proposals_.CheckInTime(seconds(1)).ok());
  Add(9);
  EXPECT_EQ(proposals_.CheckInTime(seconds(2)), ErrTooManyRequests());
  EXPECT_TRUE(proposals_.CheckInTime(seconds(3)).ok());
  EXPECT_TRUE(absl::IsDeadlineExceeded(proposals_.CheckInTime(seconds(0))));
}

}  // namespace
}  // namespace tikv::pd::meta
