#include "client/ctl/command_line.h"

#include <gtest/gtest.h>

namespace tikv::client {
namespace {

TEST(CommonOptions, OnlyALocalClusterIsGivenUpOnBeforeTheTimeout) {
  EXPECT_EQ(Common().ForRaw("").connect_timeout.count(), 3'000);
  EXPECT_EQ(Common{.pd = "basic-pd:2379"}.ForRaw("").connect_timeout.count(), 10'000);
  const Common patient{.timeout_seconds = 60, .timeout_given = true};
  EXPECT_EQ(patient.ForTxn("")->connect_timeout.count(), 60'000);
}

}  // namespace
}  // namespace tikv::client
