#include "server/tenants/tenant_sync.h"

#include <gtest/gtest.h>

#include "lib/engine/mem/mem_engine.h"
#include "lib/sim/manual_clock.h"

namespace tikv::server {
namespace {

// One run of a store.
struct SyncedStore {
  explicit SyncedStore(engine::KvEngine* engine)
      : sync({&authorizer, &table, engine, &clock, nullptr, {}, [this](auto request, auto done) {
                sent = std::move(request);
                std::move(done)(reply);
              }}) {
    EXPECT_TRUE(sync.Load().ok());
  }
  void Hears(uint64_t version, protocol::AccessTable::Mode mode) {
    reply.set_table_version(version);
    reply.mutable_table()->set_version(version);
    reply.mutable_table()->set_mode(mode);
    sync.Sync([](const absl::Status& status) { EXPECT_TRUE(status.ok()); });
  }

  sim::ManualClock clock;
  TenantTable table{&clock, nullptr};
  access::Authorizer authorizer{{"member"}, &clock, {}};
  replicapb::TenantSyncRequest sent;
  replicapb::TenantSyncResponse reply;
  TenantSync sync;
};

TEST(TenantSync, KeepsItsTableOverARestartAndOffersItToAPdWithoutOne) {
  const auto engine = engine::NewMemEngine(nullptr);
  SyncedStore(engine.get()).Hears(10, protocol::AccessTable::ENFORCE);
  SyncedStore store(engine.get());
  EXPECT_TRUE(store.authorizer.enabled());
  store.Hears(0, protocol::AccessTable::OFF);
  EXPECT_TRUE(store.authorizer.enabled());
  store.Hears(11, protocol::AccessTable::OFF);
  EXPECT_EQ(store.sent.table().version(), 10U);
  EXPECT_FALSE(store.authorizer.enabled());
}

TEST(TenantSync, TellsPdOfClosedKeyspacesAfterARestart) {
  const auto engine = engine::NewMemEngine(nullptr);
  SyncedStore before(engine.get());
  before.reply.mutable_restrictions()->add_closed_keyspaces(7);
  before.Hears(0, protocol::AccessTable::OFF);
  SyncedStore after(engine.get());
  after.Hears(0, protocol::AccessTable::OFF);
  ASSERT_EQ(after.sent.closed_keyspaces_size(), 1);
  EXPECT_EQ(after.sent.closed_keyspaces(0), 7U);
}

}  // namespace
}  // namespace tikv::server
