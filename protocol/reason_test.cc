#include "protocol/reason.h"

#include <gtest/gtest.h>

#include "proto/kvrpcpb.pb.h"

namespace tikv::protocol {
namespace {

TEST(Reason, ADeclaredOneOutranksTheWords) {
  kvrpcpb::KeyError error;
  const char* const text = "invalid cf name: safe point";
  EXPECT_EQ(ReasonOf(error, text), Reasons::BELOW_SAFE_POINT);
  DeclareReason(&error, ReasonNamed("InvalidCf"));
  ASSERT_TRUE(error.ParseFromString(error.SerializeAsString()));
  EXPECT_EQ(ReasonOf(error, text), Reasons::OTHER);
  EXPECT_EQ(ReasonOf(WithReason(Reasons::TEMPORARY, absl::UnknownError(text))), Reasons::TEMPORARY);
}

TEST(Reason, OlderServersAreUnderstood) {
  const auto of = [](const char* text) { return ReasonOf(kvrpcpb::KeyError(), text); };
  EXPECT_EQ(of("Error(Txn(Error(Mvcc(Error(PessimisticLockNotFound {"), Reasons::LOCK_LOST);
  EXPECT_EQ(of("ResultTooLarge: the result exceeds 1 bytes"), Reasons::RESULT_TOO_LARGE);
  EXPECT_EQ(of("StandbyBehind: the standby has not reached"), Reasons::READ_ONLY);
  EXPECT_EQ(of("keyspace 7 is not enabled"), Reasons::KEYSPACE_CLOSED);
  EXPECT_EQ(of("permission denied for \"KeyTooLarge\""), Reasons::PERMISSION_DENIED);
  EXPECT_EQ(of("invalid input store 4 is up and connected"), Reasons::TEMPORARY);
  EXPECT_EQ(of("[PD:unsaferecovery:ErrUnsafeRecoveryIsRunning]"), Reasons::RECOVERY_RUNNING);
  EXPECT_EQ(of(""), Reasons::OTHER);
}

}  // namespace

}  // namespace tikv::protocol
