#include "protocol/announcement.h"

#include <gtest/gtest.h>

#include "lib/base/cluster_format.h"

namespace tikv::protocol {
namespace {

TEST(Announcement, DeclaredFieldsCountUntilAnOlderReleaseAnnouncesItself) {
  metapb::Store store;
  AnnounceFormat(&store);
  EXPECT_EQ(FormatOf(store), kCurrentFormat);
  store.set_git_hash("format-8");
  EXPECT_EQ(FormatOf(store), 8);

  const std::string holds = EncodeAnnouncement(/*holds_format=*/true, /*authenticates=*/false);
  EXPECT_TRUE(DecodeAnnouncement(holds, MemberAnnouncement(false)).holds_format());
  const replicapb::ServerFields older = DecodeAnnouncement(holds, "pd-format-8,member-cn");
  EXPECT_EQ(older.format(), 8u);
  EXPECT_FALSE(older.holds_format());
  EXPECT_TRUE(older.authenticates());
}

}  // namespace

}  // namespace tikv::protocol
