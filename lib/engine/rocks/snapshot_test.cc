#include "lib/engine/rocks/testing/rocks_fixture.h"
#include "lib/env/loop_turn.h"

namespace tikv::engine {
namespace {

using SnapshotTest = TableFilesFixture;

TEST_F(SnapshotTest, IsSharedWithinATurnUntilAnythingChanges) {
  options_.share_snapshots = true;
  Open();
  std::weak_ptr<const Snapshot> kept;
  {
    LoopTurn turn;
    std::string value;
    const auto sees = [&](int i) { return db_->GetSnapshot()->Get(kCf, Key(i), &value).value(); };
    kept = db_->GetSnapshot();
    EXPECT_EQ(db_->GetSnapshot(), kept.lock());
    PutRange(0, 1);
    EXPECT_TRUE(sees(0));
    const auto writer = db_->NewSstWriter(kCf, root_ + "/new.sst").value();
    ASSERT_TRUE(writer->Put(Key(1), "v").ok() && writer->Finish().ok());
    ASSERT_TRUE(db_->IngestSst(kCf, {root_ + "/new.sst"}).ok());
    EXPECT_TRUE(sees(1));
    ASSERT_TRUE(db_->DeleteFilesInRange(kCf, Key(1), "").ok());
    EXPECT_FALSE(sees(1));
    kept = db_->GetSnapshot();
  }
  EXPECT_TRUE(kept.expired());
}

}  // namespace
}  // namespace tikv::engine
