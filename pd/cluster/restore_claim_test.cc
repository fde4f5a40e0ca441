#include "pd/cluster/restore_claim.h"

#include <gtest/gtest.h>

#include "pd/cluster/testing/fake_meta_store.h"
#include "protocol/backup.h"
#include "protocol/reason.h"

namespace tikv::pd {
namespace {

void PutRestoreRecord(meta::MetaStore* meta, const std::string& text) {
  meta::Txn txn;
  txn.then = {
      meta::Op::Put(std::string(protocol::kBackupConfigPath).append(protocol::kRestoreItem), text)};
  meta->Commit(std::move(txn), [](const auto& result) { ASSERT_TRUE(result.ok()); });
}

TEST(RestoreClaim, OnlyTheRecordedTokenPasses) {
  FakeMetaStore meta(1);
  EXPECT_TRUE(CheckRestoreClaim(&meta, "0").ok());
  EXPECT_TRUE(absl::IsAborted(CheckRestoreClaim(&meta, "7")));

  PutRestoreRecord(&meta, R"({"token": 13835058055282163719})");
  EXPECT_TRUE(CheckRestoreClaim(&meta, "13835058055282163719").ok());
  for (const char* other : {"0", "13835058055282163718"})
    EXPECT_EQ(protocol::DeclaredReason(CheckRestoreClaim(&meta, other)),
              protocol::Reasons::TAKEN_OVER);
  for (const char* malformed : {"", "-1", "x", "18446744073709551616"})
    EXPECT_TRUE(absl::IsInvalidArgument(CheckRestoreClaim(&meta, malformed))) << malformed;

  PutRestoreRecord(&meta, "not JSON");
  EXPECT_TRUE(absl::IsAborted(CheckRestoreClaim(&meta, "0")));
}

}  // namespace
}  // namespace tikv::pd
