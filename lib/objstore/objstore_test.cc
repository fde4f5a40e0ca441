#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "lib/objstore/folder_store.h"
#include "lib/objstore/location.h"
#include "lib/sim/file_system.h"

namespace tikv::objstore {
namespace {

bool Allows(const char* outer, const char* inner) {
  return Contains(ParseLocation(outer).value(), ParseLocation(inner).value());
}

TEST(LocationTest, AllowsOnlyWhatIsBelowItOnTheSameServer) {
  EXPECT_TRUE(Allows("/mnt/a/", "local:///mnt/a/b"));
  EXPECT_TRUE(Allows("s3://bucket", "s3://bucket/a?region=eu"));
  EXPECT_FALSE(Allows("/mnt/a", "/mnt/ab"));
  EXPECT_FALSE(Allows("s3://bucket/a", "s3://bucket"));
  EXPECT_FALSE(Allows("s3://bucket", "s3://bucket?endpoint=http://other.invalid"));
  EXPECT_FALSE(Allows("s3://bucket?endpoint=http://a", "s3://bucket?endpoint=http://a/other"));
}

TEST(LocationTest, RefusesWhatCouldLeadElsewhere) {
  for (const char* url :
       {"", "/", "relative", "/a/../b", "gcs://bucket", "s3://bucket/a/%2e%2e/b", "s3://a@b#c",
        "s3://bucket?region=a.b/", "s3://bucket?endpoint=http://a/b/..",
        "s3://bucket?endpoint=http://a@b", "s3://bucket?endpoint=http:///b"}) {
    EXPECT_FALSE(ParseLocation(url).ok()) << url;
  }
}

TEST(LocationTest, NeverShowsCredentials) {
  EXPECT_EQ(Describe(ParseLocation("s3://bucket/a?access-key=k&secret-access-key=s").value()),
            "s3://bucket/a");
  for (const char* url :
       {"s3://bucket?secret-access-key=top&hidden",
        "s3://bucket/a&access-key=k&secret_access_key=hidden",
        "s3://bucket/a;session-token=//hidden", "/bucket?secret-access-key=hidden"}) {
    const absl::Status refusal = ParseLocation(url).status();
    EXPECT_FALSE(refusal.ok()) << url;
    EXPECT_THAT(refusal.ToString(), testing::Not(testing::HasSubstr("hidden")));
  }
}

TEST(FolderStoreTest, AnObjectIsDurableAtCommitAndAbsentBefore) {
  for (uint64_t seed = 0; seed < 20; ++seed) {
    sim::SimFileSystem fs(Random(seed, "disk"));
    const auto store = NewFolderStore(&fs, "/backups");
    ASSERT_TRUE(store->Put("a/b/done", "all").ok());
    ASSERT_TRUE(store->Create("a/b/begun").value()->Append("half").ok());
    fs.Crash();
    EXPECT_EQ(store->Get("a/b/done", 3).value(), "all");
    EXPECT_FALSE(store->Get("a/b/done", 2).ok());
    EXPECT_TRUE(absl::IsNotFound(store->Get("a/b/begun", 9).status()));
    EXPECT_FALSE(store->Put("../outside", "").ok());
  }
}

}  // namespace
}  // namespace tikv::objstore
