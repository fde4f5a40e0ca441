#include "pd/cluster/stop_reservations.h"

#include <gtest/gtest.h>

namespace tikv::pd {
namespace {

TEST(StopReservationsTest, EndOnReleaseOnRestartAndInTime) {
  StoreTable stores;
  metapb::Store store;
  store.set_id(4);
  store.set_start_timestamp(100);
  stores.Load(store);
  StopReservations reservations("not JSON", stores, 0);
  reservations.Reserve(*stores.Find(StoreId(4)), "ann", 5000);
  const std::string record = reservations.Serialize();
  const auto seen_by = [&](const char* holder, int64_t now_ms) {
    return StopReservations(record, stores, now_ms).StoresOfOthers(holder).size();
  };
  EXPECT_EQ(seen_by("bob", 4999), 1U);
  EXPECT_EQ(seen_by("ann", 4999), 0U);
  EXPECT_EQ(seen_by("bob", 5000), 0U);
  stores.FindMutable(StoreId(4))->meta.set_start_timestamp(101);
  EXPECT_EQ(seen_by("bob", 4999), 0U);

  reservations.Release("bob");
  EXPECT_EQ(reservations.by_store().size(), 1U);
  reservations.Release("ann");
  EXPECT_TRUE(reservations.by_store().empty());
}

}  // namespace
}  // namespace tikv::pd
