#include "pd/cluster/region_cache.h"

#include <gtest/gtest.h>

#include "lib/engine/mem/mem_engine.h"

namespace tikv::pd {
namespace {

TEST(RegionCache, RecordsAreReadInPagesAndSortedByKey) {
  const std::string prefix(200, 'k');
  const std::vector<std::string> keys = {"",           "a",          std::string("a\0", 2),
                                         prefix + "1", prefix + "2", std::string(100'000, 'z')};
  RegionCache cache(engine::NewMemEngine(nullptr));
  for (size_t i = 0; i < keys.size(); ++i) {
    auto region = std::make_shared<RegionInfo>();
    region->meta.set_id((uint64_t{1} << 40) - i);
    region->meta.set_start_key(keys[i]);
    cache.Save(std::move(region));
  }
  ASSERT_TRUE(cache.Flush().ok());
  RegionRecords records;
  const auto next = cache.Read("", 4, &records);
  ASSERT_TRUE(next.ok() && next->has_value());
  EXPECT_EQ(*cache.Read(**next, 4, &records), std::nullopt);
  for (const char* damaged : {"", "\xff", "\x12\x7f\x08\x01\x12\x7f"}) records.Add(damaged);
  records.SortByKey();
  std::vector<std::string> read;
  for (size_t first = 0; first <= records.size(); first += 3) {
    for (const auto& region : records.Decode(first, 3)) {
      EXPECT_FALSE(region->reported);
      read.emplace_back(region->start());
    }
  }
  EXPECT_EQ(read, keys);
}

}  // namespace
}  // namespace tikv::pd
