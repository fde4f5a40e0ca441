#include "backup/settings/keyspaces.h"

#include <gtest/gtest.h>

namespace tikv::client {
namespace {

// Backups were made at seconds 10 and 20.  The first has the enabled keyspace "shop" with id 1.
std::string RestoredKeyspaces(const char* second_backup, uint64_t second) {
  const auto at = [](uint64_t s) { return (s * 1000) << kLogicalBits; };
  const Manifest first{.ts = at(10),
                       .keyspaces = R"([{"id": 1, "name": "shop", "state": "ENABLED"}])"_json};
  const Manifest last{.ts = at(20), .keyspaces = nlohmann::json::parse(second_backup)};
  nlohmann::json states;
  for (const auto& keyspace : KeyspacesAt({{&first, &last}, at(second)}, {})) {
    states.push_back(fmt::format(
        "{} {}", NumberAt(keyspace, "id"),
        IsBeingPurged(keyspace) ? "purged" : TextAt(WithoutDeletion(keyspace), "state")));
  }
  return ListOf(states);
}

TEST(KeyspacesAt, APendingDeletionOnlyDisables) {
  const char* deleted = R"([{"id": 1, "name": "shop", "state": "ARCHIVED", "deletion": {}}])";
  EXPECT_EQ(RestoredKeyspaces(deleted, 15), "1 ENABLED");
  EXPECT_EQ(RestoredKeyspaces(deleted, 20), "1 DISABLED");
}

TEST(KeyspacesAt, ALaterPurgeIsUndone) {
  for (const char* purged :
       {"[]", R"([{"id": 1, "name": "shop", "deletion": {"purging": true}}])"}) {
    EXPECT_EQ(RestoredKeyspaces(purged, 15), "1 ENABLED");
    EXPECT_EQ(RestoredKeyspaces(purged, 20), "1 purged");
  }
}

TEST(KeyspacesAt, AReusedNameGoesToItsOwnerAtThatTime) {
  const char* reused = R"([{"id": 2, "name": "shop", "state": "ENABLED", "created_at": 16}])";
  EXPECT_EQ(RestoredKeyspaces(reused, 15), "1 ENABLED");
  EXPECT_EQ(RestoredKeyspaces(reused, 17), "1 purged, 2 ENABLED");
}

}  // namespace
}  // namespace tikv::client
