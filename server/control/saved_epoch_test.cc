#include "server/control/saved_epoch.h"

#include <gtest/gtest.h>

#include "lib/engine/mem/mem_engine.h"
#include "proto/extension_fields.h"

namespace tikv::server {
namespace {

TEST(SavedEpoch, OutlastsARestartAndAReplyWithoutOne) {
  const auto engine = engine::NewMemEngine(nullptr);
  replicapb::EpochFields fields;
  fields.set_epoch("second");
  fields.set_revision(7);
  pdpb::StoreHeartbeatResponse reply;
  Extend(&reply, fields);
  ASSERT_TRUE(SavedEpoch(engine.get()).Follow(reply).ok());
  ASSERT_TRUE(SavedEpoch(engine.get()).Follow({}).ok());

  pdpb::StoreHeartbeatRequest heartbeat;
  SavedEpoch(engine.get()).AddTo(&heartbeat);
  EXPECT_EQ(ExtensionOf<replicapb::EpochFields>(heartbeat).epoch(), "second");
  EXPECT_EQ(ExtensionOf<replicapb::EpochFields>(heartbeat).revision(), 7);
}

}  // namespace
}  // namespace tikv::server
