#include "server/backup/rewriter.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "server/codec/keys.h"
#include "server/codec/records.h"
#include "server/storage/mvcc/txn_key.h"

namespace tikv::server {
namespace {

using Verdict = Rewriter::Verdict;

std::string InFile(std::string_view key, uint64_t ts) { return DataKey(TxnKey(key).At(ts)); }

TEST(RewriterTest, MovesAPrefixAndKeepsToTheRange) {
  import_sstpb::DownloadRequest request;
  request.set_request_type(import_sstpb::Keyspace);
  request.mutable_rewrite_rule()->set_old_key_prefix("old");
  request.mutable_rewrite_rule()->set_new_key_prefix("much longer ");
  request.mutable_rewrite_rule()->set_ignore_after_timestamp(5);
  request.mutable_sst()->mutable_range()->set_start("much longer 2");
  request.mutable_sst()->mutable_range()->set_end("much longer 4");
  Rewriter rewriter(&request, ApiVersion::kV1, "");
  EXPECT_EQ(rewriter.Rewrite(InFile("old1", 5), "v").value(), Verdict::kSkip);
  EXPECT_EQ(rewriter.Rewrite(InFile("old2", 6), "v").value(), Verdict::kSkip);
  EXPECT_EQ(rewriter.Rewrite(InFile("old2", 5), "v").value(), Verdict::kKeep);
  EXPECT_EQ(rewriter.key(), TxnKey("much longer 2").At(5));
  EXPECT_EQ(rewriter.Rewrite(InFile("old4", 5), "v").value(), Verdict::kPastEnd);
  EXPECT_FALSE(rewriter.Rewrite(DataKey("raw"), "v").ok());
}

TEST(RewriterTest, ANewTimestampAppliesToOneVersionOnly) {
  import_sstpb::DownloadRequest request;
  request.mutable_sst()->set_cf_name("write");
  request.mutable_rewrite_rule()->set_new_timestamp(90);
  Rewriter rewriter(&request, ApiVersion::kV1, "");
  const std::string record = WriteRecord{RecordType::kPut, 4}.Encode();
  ASSERT_TRUE(rewriter.Rewrite(InFile("k", 6), record).ok());
  EXPECT_EQ(rewriter.key(), TxnKey("k").At(90));
  EXPECT_EQ(rewriter.value(), (WriteRecord{RecordType::kPut, 90}.Encode()));
  EXPECT_FALSE(rewriter.Rewrite(InFile("k", 5), record).ok());
}

TEST(RewriterTest, UpstreamsRawVersionsBecomeOne) {
  const import_sstpb::DownloadRequest request;
  Rewriter rewriter(&request, ApiVersion::kV2, "");
  const std::string value("v\0", 2);
  EXPECT_EQ(rewriter.Rewrite(InFile("r000k", 6), value).value(), Verdict::kKeep);
  EXPECT_EQ(rewriter.key(), TxnKey("r000k").At(0));
  EXPECT_EQ(rewriter.Rewrite(InFile("r000k", 5), value).value(), Verdict::kSkip);
  EXPECT_FALSE(rewriter.Rewrite(InFile("without a keyspace", 5), value).ok());
}

}  // namespace
}  // namespace tikv::server
