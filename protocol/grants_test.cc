#include "protocol/grants.h"

#include <gmock/gmock.h>
#include <google/protobuf/text_format.h>
#include <gtest/gtest.h>

#include "lib/base/cluster_format.h"
#include "lib/base/memcomparable.h"

namespace tikv::protocol {
namespace {

Grant GrantOf(const std::string& text, const std::string& name = "app") {
  Grant grant;
  EXPECT_TRUE(google::protobuf::TextFormat::ParseFromString(text, &grant));
  grant.set_name(name);
  return grant;
}

bool FitTogether(const std::string& first, const std::string& second) {
  AccessTable table;
  *table.add_grants() = GrantOf(first, "first");
  *table.add_grants() = GrantOf(second, "second");
  return CheckTable(table).ok();
}

TEST(Rights, ReadingIsLessThanWriting) {
  const Grant writer = GrantOf("prefixes: 'a'"), reader = GrantOf("prefixes: 'a' read_only: true");
  EXPECT_TRUE(Rights(writer).Includes(Rights(reader)));
  EXPECT_FALSE(Rights(reader).Includes(Rights(writer)));
  EXPECT_TRUE(CheckGrant(reader, false).ok());
  EXPECT_FALSE(CheckGrant(GrantOf("role: ADMIN read_only: true"), false).ok());
  EXPECT_FALSE(CheckGrant(GrantOf("prefixes: 'a' quota_bytes: 1 read_only: true"), false).ok());
  EXPECT_EQ(FormatOfGrant(writer), kAccessControlFormat);
  EXPECT_EQ(FormatOfGrant(reader), kGrantOptionsFormat);
  EXPECT_EQ(FormatOfGrant(GrantOf("", std::string(65, 'n'))), kGrantOptionsFormat);
}

TEST(Rights, ARegionMustLieWhollyInOneRange) {
  const Rights rights(GrantOf("prefixes: 'b' raw_prefixes: 'x'"));
  const auto key = EncodeMemcomparable;
  EXPECT_FALSE(rights.RangeAround(key("b"), key("c"))->raw);
  EXPECT_TRUE(rights.RangeAround("x1", "y")->raw);
  EXPECT_EQ(rights.RangeAround(key("b"), key("c0")), nullptr);
  EXPECT_EQ(rights.RangeAround("x", ""), nullptr);
  EXPECT_EQ(rights.RangeAround("", key("c")), nullptr);
  EXPECT_TRUE(rights.Overlaps("", key("c")));
  EXPECT_FALSE(rights.Overlaps(key("c"), "x"));
}

TEST(Rights, TheLastPrefixHasNoEnd) {
  const Rights rights(GrantOf(R"(prefixes: '\xff')"));
  EXPECT_NE(rights.RangeAround(EncodeMemcomparable("\xff"), ""), nullptr);
}

TEST(Rights, AKeyspaceEndsWhereTheNextBegins) {
  const auto ranges = RangesOf(GrantOf("keyspaces: [255, 256]"));
  EXPECT_EQ(ranges[0].end, ranges[2].start);
  EXPECT_EQ(ranges[1].end, ranges[3].start);
}

TEST(Rights, IncludesIgnoresLimits) {
  const Rights narrow(GrantOf("prefixes: 'a'"));
  const Rights wide(GrantOf("prefixes: 'a' etcd_prefixes: '/a' rate: 1"));
  EXPECT_TRUE(wide.Includes(narrow));
  EXPECT_FALSE(narrow.Includes(wide));
  EXPECT_FALSE(wide.Includes(Rights(GrantOf("role: MONITOR"))));
}

TEST(Grants, RefusesWhatCannotWork) {
  for (const char* text : {"", "prefixes: ''", "keyspaces: 1", "role: ADMIN rate: 1"}) {
    EXPECT_FALSE(CheckGrant(GrantOf(text), /*api_v2=*/false).ok()) << text;
  }
  for (const char* text : {"raw_prefixes: 'm'", "prefixes: 'x'"}) {
    EXPECT_TRUE(CheckGrant(GrantOf(text), /*api_v2=*/false).ok()) << text;
    EXPECT_FALSE(CheckGrant(GrantOf(text), /*api_v2=*/true).ok()) << text;
  }
  EXPECT_FALSE(CheckGrant(GrantOf("role: ADMIN", "two\nlines"), false).ok());
}

TEST(Grants, PrefixesAreSharedOrDisjoint) {
  EXPECT_TRUE(FitTogether("prefixes: 'app1'", "prefixes: 'app2'"));
  EXPECT_TRUE(FitTogether("prefixes: 'app'", "prefixes: 'app'"));
  EXPECT_FALSE(FitTogether("prefixes: 'app'", "prefixes: 'app2'"));
  EXPECT_FALSE(FitTogether("prefixes: 'app'", "raw_prefixes: 'app'"));
  EXPECT_FALSE(FitTogether("etcd_prefixes: '/a/b'", "etcd_prefixes: '/a'"));
  EXPECT_FALSE(FitTogether("prefixes: ['a', 'a']", "prefixes: 'b'"));
}

}  // namespace
}  // namespace tikv::protocol
