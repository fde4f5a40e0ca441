#include "lib/base/cluster_format.h"

#include <gtest/gtest.h>

namespace tikv {
namespace {

TEST(ClusterFormat, ReadsAnnouncements) {
  EXPECT_EQ(FormatOfStore(StoreAnnouncement()), kCurrentFormat);
  EXPECT_EQ(FormatOfStore("format-10"), 10);
  for (const char* other : {"", "0123abc", "format-", "format--3", "format-99999999999"}) {
    EXPECT_EQ(FormatOfStore(other), 1) << other;
  }
  for (const bool holds : {false, true}) {
    EXPECT_EQ(FormatOfMember(MemberAnnouncement(holds)), kCurrentFormat);
    EXPECT_EQ(MemberHoldsFormat(MemberAnnouncement(holds)), holds);
    const std::string secured = MemberAnnouncement(holds, /*authenticates=*/true);
    EXPECT_EQ(FormatOfMember(secured), kCurrentFormat);
    EXPECT_EQ(MemberHoldsFormat(secured), holds);
    EXPECT_TRUE(MemberAuthenticates(secured) && !MemberAuthenticates(MemberAnnouncement(holds)));
  }
  EXPECT_EQ(FormatOfMember("pd-format-2"), kLegacyFormat);
  EXPECT_EQ(FormatOfMember(""), kLegacyFormat);
}

TEST(ClusterFormat, TellsServersFromOtherCallers) {
  const std::string library = "grpc-c++/1.51.1 grpc-c/29.0.0 (linux; chttp2)";
  EXPECT_EQ(FormatOfCaller(library), kLegacyFormat);
  EXPECT_EQ(FormatOfCaller(FormatUserAgent() + " " + library), kCurrentFormat);
  EXPECT_EQ(FormatOfCaller("grpc-go/1.51.1"), std::nullopt);
}

}  // namespace
}  // namespace tikv
