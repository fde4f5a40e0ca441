#include "server/storage/txn/format_gate.h"

#include "lib/base/status.h"
#include "server/storage/testing/txn_storage_fixture.h"

namespace tikv::server::txn_testing {
namespace {

class FormatGateTest : public TxnStorageTest {
 protected:
  FormatGateTest() { AnnounceFormatVersion(AddStore()); }

  metapb::Store* AddStore() {
    metapb::Store* store = &stores_->emplace_back();
    store->set_id(stores_->size());
    store->set_address("host");
    return store;
  }
  // Why a new shared lock is refused; empty if it is granted.
  std::string WhyRefused() {
    const auto response = Call<PessimisticLockResponse>(SharedLockOf(++ts_, "k"));
    return response.errors().empty() ? response.region_error().message()
                                     : response.errors(0).abort();
  }

  uint64_t ts_ = 10;
};

TEST_F(FormatGateTest, NewRecordsWaitForTheLastStore) {
  metapb::Store* old = AddStore();
  EXPECT_THAT(WhyRefused(), HasSubstr("store 2 at host has version 1"));
  EXPECT_THAT(Call<FlushResponse>(FlushOf(5, 1, Put, "a")).errors(0).abort(),
              HasSubstr("UpgradeIncomplete"));
  EXPECT_EQ(Entries(engine::Cf::kLock), 0);
  EXPECT_TRUE(Call<PessimisticLockResponse>(LockOf(6, "b")).errors().empty());
  AnnounceFormatVersion(old);
  EXPECT_EQ(WhyRefused(), "");
}

TEST_F(FormatGateTest, TombstonesAndNewerStoresDoNotCloseIt) {
  AddStore()->set_git_hash("format-10");
  metapb::Store* leaving = AddStore();
  leaving->set_state(metapb::Offline);
  EXPECT_THAT(WhyRefused(), HasSubstr("store 3"));
  leaving->set_state(metapb::Tombstone);
  EXPECT_EQ(WhyRefused(), "");
}

TEST_F(FormatGateTest, AnOldStoreThatJoinsClosesItButTransactionsCanEnd) {
  EXPECT_EQ(WhyRefused(), "");
  EXPECT_EQ(WhyRefused(), "");
  EXPECT_EQ(store_list_calls_, 1);
  AddStore();
  scheduler_.RunFor(FormatGate::kTrustFor);
  EXPECT_THAT(WhyRefused(), HasSubstr("UpgradeIncomplete"));
  Rollback(11, "k");
  Rollback(12, "k");
  EXPECT_EQ(Entries(engine::Cf::kLock), 0);
}

TEST_F(FormatGateTest, WithoutPdTheClientIsToldToRetry) {
  stores_ = Unavailable("no leader");
  EXPECT_TRUE(Call<FlushResponse>(FlushOf(5, 1, Put, "a")).region_error().has_server_is_busy());
}

}  // namespace
}  // namespace tikv::server::txn_testing
