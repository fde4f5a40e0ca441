#include "pd/core/grant_json.h"

#include <gtest/gtest.h>

#include "pd/core/json.h"

namespace tikv::pd {
namespace {

absl::StatusOr<Grant> GrantOfText(const char* text) {
  return ParseGrant("app", *ParseJson(text),
                    [](const std::string& name) { return KeyspaceTable().ByName(name); });
}

TEST(GrantJson, RoundTrips) {
  constexpr char kText[] =
      R"({"role":"tenant","prefixes":["a+ %25%FF"],"raw_prefixes":["r"],"keyspaces":["DEFAULT",7],)"
      R"("etcd_prefixes":["/e"],"open_scans":true,"rate":5,"quota_bytes":18446744073709551615})";
  const absl::StatusOr<Grant> grant = GrantOfText(kText);
  ASSERT_TRUE(grant.ok()) << grant.status();
  EXPECT_EQ(grant->prefixes(0), "a+ %\xFF");
  EXPECT_EQ(GrantJson(*grant, {{0, "DEFAULT"}}).dump(), kText);
}

TEST(GrantJson, RefusesWhatItDoesNotUnderstand) {
  for (const char* text :
       {"[]", R"({"prefix":["a"]})", R"({"prefixes":"a"})", R"({"prefixes":[1]})",
        R"({"prefixes":["a%"]})", R"({"prefixes":["%4"]})", R"({"prefixes":["%zz"]})",
        R"({"role":"root"})", R"({"role":2})", R"({"rate":-1})", R"({"rate":0.5})",
        R"({"quota_bytes":"1GB"})", R"({"open_scans":1})", R"({"keyspaces":["none"]})",
        R"({"keyspaces":[4294967296]})"}) {
    EXPECT_TRUE(absl::IsInvalidArgument(GrantOfText(text).status())) << text;
  }
}

}  // namespace
}  // namespace tikv::pd
