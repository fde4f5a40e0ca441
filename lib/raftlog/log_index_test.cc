#include "lib/raftlog/log_index.h"

#include <gtest/gtest.h>

namespace tikv::raftlog {
namespace {

using OldEntries = std::vector<std::pair<GroupId, uint64_t>>;

void ApplyItems(LogIndex* index, uint32_t segment, const LogBatch& batch) {
  const std::string record = std::string(kRecordHeaderSize, '\0').append(batch.items());
  ASSERT_TRUE(index->Apply(record, segment, kFirstRecord, LogIndex::Mode::kLive));
}

LogBatch RandomItem(const LogIndex& index, Random* random) {
  const GroupId id = random->Between(1, 20);
  const Group* group = index.Find(id);
  const uint64_t first = group ? group->first_index() : 1, last = group ? group->last_index() : 0;
  const std::string key(random->Uniform(3), 'k'), data(random->Uniform(200), 'x');
  LogBatch item;
  const uint64_t kind = random->Uniform(40);
  if (kind == 0) {
    item.RemoveGroup(id);
  } else if (kind < 4) {
    item.CompactTo(id, random->Between(first - 1, last + 2), 1);
  } else if (kind < 7) {
    item.Put(id, key, data);
  } else if (kind < 10) {
    item.Delete(id, key);
  } else if (kind < 13) {
    item.SetHardState(id, {.term = 1});
  } else {
    item.AppendEntry(id, kind < 15 ? random->Between(first, last + 1) : last + 1, 1, "", data);
  }
  return item;
}

TEST(PackedValuesTest, BehavesAsAMap) {
  Random random(1);
  PackedValues values;
  std::map<std::string, std::pair<std::string, uint32_t>> expected;
  for (uint32_t segment = 1; segment < 1000; ++segment) {
    const std::string key(random.Uniform(5), '\0');
    if (random.OneIn(3)) {
      values.Erase(key);
      expected.erase(key);
      ASSERT_EQ(values.Find(key), std::nullopt);
    } else {
      const std::string bytes(random.Uniform(random.OneIn(2) ? 3 : 300), 'v');
      values.Put({.key = key, .bytes = bytes, .segment = segment});
      expected[key] = {bytes, segment};
      ASSERT_EQ(values.Find(key), bytes);
    }
    decltype(expected) found;
    values.ForEach([&](const PackedValues::Value& value) {
      EXPECT_TRUE(found.try_emplace(std::string(value.key), value.bytes, value.segment).second);
    });
    ASSERT_EQ(found, expected);
  }
}

TEST(LogIndexTest, TotalsAndListsMatchAPassOverAllGroups) {
  Random random(1);
  LogIndex index;
  for (uint32_t segment = 1; segment <= 300; ++segment) {
    for (int i = 0; i < 20; ++i) ApplyItems(&index, segment, RandomItem(index, &random));
    const uint32_t kept = segment - segment / 20;
    uint64_t entries = 0;
    std::map<uint32_t, uint64_t> costs;
    OldEntries old;
    for (const GroupId id : index.Ids()) {
      const Group& group = *index.Find(id);
      for (uint64_t i = group.first_index(); i <= group.last_index(); ++i, ++entries) {
        costs[group.entry(group.first_index()).segment] += group.entry(i).size + 64;
      }
      if (const Pin pin = group.MetadataPin(); pin.segment != 0) costs[pin.segment] += pin.cost;
      if (const uint64_t last = group.LastBefore(kept); last != 0) old.emplace_back(id, last);
    }
    ASSERT_EQ(index.entry_count(), entries);
    ASSERT_EQ(index.OldestNeeded(), costs.begin()->first);
    for (const auto& [pinned, cost] : costs) ASSERT_EQ(index.CostToFree(pinned), cost);
    OldEntries scanned;
    for (LogIndex::Cursor cursor; index.ScanEntriesBefore(kept, 2, &cursor, &scanned);) continue;
    std::sort(old.begin(), old.end());
    std::sort(scanned.begin(), scanned.end());
    ASSERT_EQ(scanned, old);
  }
}

TEST(LogIndexTest, AScanMissesNoGroupWhileOthersAreCompacted) {
  Random random(1);
  LogIndex index;
  for (uint32_t segment = 1; segment <= 3; ++segment) {
    LogBatch items;
    for (GroupId id = 1; id <= 200; ++id) items.AppendEntry(id, segment, 1, "", "x");
    ApplyItems(&index, segment, items);
  }
  OldEntries scanned;
  for (LogIndex::Cursor cursor; index.ScanEntriesBefore(3, 2, &cursor, &scanned);) {
    LogBatch item;
    item.CompactTo(random.Between(1, 200), random.Between(1, 2), 1);
    ApplyItems(&index, 4, item);
  }
  const std::map<GroupId, uint64_t> found(scanned.begin(), scanned.end());
  for (GroupId id = 1; id <= 200; ++id) {
    EXPECT_TRUE(index.Find(id)->LastBefore(3) == 0 || found.contains(id)) << id;
  }
}

}  // namespace
}  // namespace tikv::raftlog
