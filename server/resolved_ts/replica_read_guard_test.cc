#include "server/resolved_ts/replica_read_guard.h"

#include <gtest/gtest.h>

namespace tikv::server {
namespace {

bool Collects(CommandKind kind, const WriteCommand& command) {
  return CollectsGarbage({RegionId(1), kind, command.encoded()});
}

TEST(CollectsGarbageTest, BelievesTheKind) {
  WriteCommand command;
  command.Delete(engine::Cf::kWrite, "key_00000001");
  EXPECT_TRUE(Collects(CommandKind::kGc, command));
  EXPECT_FALSE(Collects(CommandKind::kRaw, command));
}

TEST(CollectsGarbageTest, TellsTheGcOfAnOlderLeaderFromARollback) {
  WriteCommand command;
  command.Delete(engine::Cf::kWrite, "key_00000001");
  EXPECT_TRUE(Collects(CommandKind::kUnknown, command));
  command.Put(engine::Cf::kWrite, "key_00000002", "rollback");
  EXPECT_FALSE(Collects(CommandKind::kUnknown, command));
}

}  // namespace
}  // namespace tikv::server
