#include "backup/snapshot/continuation.h"

#include <absl/cleanup/cleanup.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>

#include "lib/env/posix/file_system.h"
#include "lib/env/posix/threads.h"
#include "lib/objstore/folder_store.h"

namespace tikv::client {
namespace {

// Release 0.2.0 has not passed the provisional end of a range deletion on to the next increment.
TEST(ContinuationTest, AChainEndsAtALinkThatAFailoverHasAbandoned) {
  const std::string dir = mkdtemp((testing::TempDir() + "continuation-XXXXXX").data());
  const absl::Cleanup remove = [&dir] { std::filesystem::remove_all(dir); };
  PosixFileSystem files;
  Repository repository{objstore::NewFolderStore(&files, dir), {}, {""}, &PosixThreads()};
  const Manifest full{.cluster_id = 1, .name = "full", .ts = 10};
  Manifest middle{.cluster_id = 1, .name = "middle", .ts = 20, .parent = "full", .parent_ts = 10};
  Manifest last{.cluster_id = 1, .name = "last", .ts = 30, .parent = "middle", .parent_ts = 20};
  middle.base = last.base = full.Id();
  middle.parts[kTxnPart] = {};
  middle.last_deletion_ts = 90;
  for (const Manifest& backup : {full, middle, last}) {
    ASSERT_TRUE(repository.Claim(backup).ok());
    ASSERT_TRUE(repository.Commit(backup).ok());
  }
  EXPECT_TRUE(repository.catalog().ReadLink(1, middle.Id()).ok());

  ASSERT_TRUE(repository.catalog().Promote(1, 0, {.successor = 2, .ts = 40, .epoch = "e"}).ok());
  const absl::Status end = CheckAncestors(&repository, last).status();
  EXPECT_TRUE(absl::IsOutOfRange(end));
  EXPECT_THAT(std::string(end.message()), testing::HasSubstr("a failover has abandoned it"));
}

}  // namespace
}  // namespace tikv::client
