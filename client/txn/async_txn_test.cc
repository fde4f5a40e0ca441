// How a transaction's scans cut a range into pages.
#include "client/txn/testing/scripted_cluster.h"

namespace tikv::client {
namespace {

using ScanPagesTest = ScriptedCluster;

TEST_F(ScanPagesTest, PagesGrowUntilTheyHoldEnoughPairsOrBytes) {
  const auto after = [](size_t pairs, size_t bytes) {
    return NextPageLimit(std::vector<KeyValue>(pairs, KeyValue("k", std::string(bytes - 1, 'v'))));
  };
  EXPECT_EQ(NextPageLimit({}), 16u);
  EXPECT_EQ(after(16, 100), 64u);
  EXPECT_EQ(after(1024, 100), 1024u);
  EXPECT_EQ(after(16, 1 << 20), 16u);
  EXPECT_EQ(after(1, 17 << 20), 1u);
}

TEST_F(ScanPagesTest, ARunOfDeletedKeysCostsFewRequests) {
  std::vector<std::string> stored;
  for (int i = 0; i <= 300; ++i) stored.push_back(fmt::format("b{:03}", i));
  const Answer serve = [&](const StoreRequest& request) {
    StoreResponse response;
    kvrpcpb::ScanResponse* scan = response.mutable_scan();
    for (const std::string& key : stored) {
      if (scan->pairs_size() == static_cast<int>(request.scan().limit())) break;
      if (key >= request.scan().start_key()) scan->add_pairs()->set_key(key);
    }
    return response;
  };
  const auto txn = Begin({}, {});
  Always("scan b..c", serve);
  for (const std::string& key : stored) {
    Always("scan " + key + '\0' + "..c", serve);
    if (key != stored.back()) CHECK_OK(txn->Delete(key));
  }
  const auto first = Wait<absl::StatusOr<std::vector<KeyValue>>>(
      [&](auto done) { txn->Scan({.start = "b", .end = "c"}, 1, done); });
  EXPECT_THAT(*first, testing::ElementsAre(KeyValue("b300", "")));
  EXPECT_EQ(log_.size(), 4u) << "pages of 1, 16, 64 and 256";
}

}  // namespace
}  // namespace tikv::client
