#include <gtest/gtest.h>

#include "pd/service/etcd/testing/service_fixture.h"

namespace tikv::pd::etcd {
namespace {

class KvTest : public ServiceFixture {
 protected:
  // Returns as soon as the reply has come.
  absl::Status Call(std::string_view method, const google::protobuf::MessageLite& request) {
    std::optional<absl::Status> status;
    channels_.Get("pd:2379")->Unary(
        "/etcdserverpb.KV/" + std::string(method), request.SerializeAsString(), {},
        [&](absl::StatusOr<std::string> reply) { status = reply.status(); });
    CHECK(sim_.RunUntil([&] { return status.has_value(); }, std::chrono::seconds(20)));
    return *status;
  }

  uint64_t StoredRecords() {
    return node_.storage->engine()->Estimate(engine::Cf::kDefault, {}, {})->keys;
  }
};

TEST_F(KvTest, APhysicalCompactionIsAnsweredOnceTheHistoryIsGone) {
  constexpr uint64_t kVersions = 100;
  ASSERT_NE(Elect(), nullptr);
  etcdserverpb::PutRequest put;
  put.set_key("k");
  for (int round = 0; round < 3; ++round) {
    for (uint64_t n = 0; n < kVersions; ++n) ASSERT_EQ(Call("Put", put), absl::OkStatus());
    ASSERT_GT(StoredRecords(), kVersions);
    etcdserverpb::CompactionRequest compaction;
    compaction.set_revision(node_.store->revision());
    compaction.set_physical(true);
    ASSERT_EQ(Call("Compact", compaction), absl::OkStatus());
    EXPECT_LT(StoredRecords(), kVersions);
    EXPECT_TRUE(absl::IsOutOfRange(Call("Compact", compaction)));
  }
}

}  // namespace
}  // namespace tikv::pd::etcd
