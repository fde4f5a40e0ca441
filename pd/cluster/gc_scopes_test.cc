#include "pd/cluster/gc_scopes.h"

#include <gtest/gtest.h>

#include "pd/cluster/stored_state.h"

namespace tikv::pd {
namespace {

TEST(GcScopesTest, ItsRecordsDecodeToTheSameSafePoints) {
  const Keys keys("/pd/1/");
  const Keyspace own =
      KeyspaceTable().Create("own", {{"gc_management_type", "keyspace_level"}}, 0).value();
  MetaOps ops = {meta::Op::Put(keys.Keyspace(own.id()), own.SerializeAsString())};
  GcScopes gc(keys, {}, {}, 0);
  gc.StartHistoryAt(100, &ops);
  gc.AddScope(own.id());
  EXPECT_EQ(gc.LowestGcSafePoint(), 100u);
  ASSERT_TRUE(
      gc.SetBarrier(kNullKeyspace, GcState::Barrier::kGlobal, "b", 300, INT64_MAX, 0, &ops).ok());
  EXPECT_EQ(gc.AdvanceTxn(own.id(), 500, 0, {}, &ops)->new_point, 300u);
  EXPECT_FALSE(gc.AdvanceGc(own.id(), 301, &ops).ok());
  ASSERT_TRUE(gc.AdvanceGc(own.id(), 200, &ops).ok());

  std::vector<meta::KeyValue> records;
  for (const meta::Op& op : ops) records.push_back({.key = op.range.key, .value = op.value});
  const absl::StatusOr<StoredState> stored = StoredState::Decode(records, keys, "", 0);
  ASSERT_TRUE(stored.ok()) << stored.status();
  EXPECT_EQ(stored->gc.unified().gc_safe_point(), 100u);
  EXPECT_EQ(stored->gc.unified().global_barriers().at("b").safe_point, 300u);
  EXPECT_EQ(stored->gc.Get(own.id()).state.gc_safe_point(), 200u);
  EXPECT_EQ(stored->gc.Get(own.id()).state.txn_safe_point(), 300u);
}

}  // namespace
}  // namespace tikv::pd
