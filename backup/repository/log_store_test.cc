#include "backup/repository/log_store.h"

#include <gtest/gtest.h>

#include <filesystem>

#include "backup/repository/log_reader.h"
#include "lib/env/posix/file_system.h"
#include "lib/env/posix/threads.h"
#include "lib/objstore/folder_store.h"

namespace tikv::client {
namespace {

// Each timestamp has one row.
class LogStoreTest : public testing::Test {
 protected:
  ~LogStoreTest() override { std::filesystem::remove_all(dir_); }

  Repository Open(char key) {
    return {objstore::NewFolderStore(&files_, dir_), {}, {std::string(32, key)}, &PosixThreads()};
  }
  void Write(uint64_t from_ts, uint64_t to_ts, bool overflows = false) {
    LogPiece piece{from_ts, to_ts};
    for (uint64_t ts = from_ts + 1; ts <= to_ts; ++ts) {
      if (overflows) {
        EXPECT_TRUE(
            store_
                .WriteOverflow(piece.overflow.emplace_back(LogStore::AttachmentName(from_ts)),
                               std::exchange(piece.rows, {}))
                .ok());
      }
      LogRow{"key", "value", ts, ts}.AppendTo(&piece.rows);
    }
    EXPECT_TRUE(store_.Write(piece).ok());
  }
  absl::Status ReadAll(uint64_t from_ts, uint64_t to_ts, const LogIndex& index = {}) {
    absl::Status status =
        LogReader(&repository_, 1, 0, index).ReadRows(from_ts, to_ts, [&](const LogRow& row) {
          EXPECT_EQ(row.commit_ts, ++from_ts);
          return absl::OkStatus();
        });
    EXPECT_EQ(status.ok(), from_ts == to_ts);
    return status;
  }

  const std::string dir_ = mkdtemp((testing::TempDir() + "log-XXXXXX").data());
  PosixFileSystem files_;
  Repository repository_ = Open('a');
  LogStore store_{&repository_, 1, 0};
};

TEST_F(LogStoreTest, AReaderFindsEachRowOnceAfterMergesAndOverlaps) {
  for (uint64_t ts = 0; ts < 60; ts += 2) Write(ts, ts + 2);
  Write(59, 64, /*overflows=*/true);
  const LogIndex before = store_.List().value();
  ASSERT_TRUE(store_.Compact(before).ok());
  EXPECT_EQ(store_.List()->pieces().size(), 16U);
  EXPECT_TRUE(ReadAll(3, 63, before).ok());
}

TEST_F(LogStoreTest, ARenamedPieceDoesNotFillAGap) {
  Write(0, 2);
  Write(3, 4);
  EXPECT_TRUE(absl::IsDataLoss(ReadAll(0, 4)));
  const std::string name = store_.List()->pieces().back().Name();
  std::filesystem::rename(dir_ + "/1/.log/0/" + name, dir_ + "/1/.log/0/2" + name.substr(1));
  EXPECT_TRUE(absl::IsDataLoss(ReadAll(0, 4)));
}

TEST_F(LogStoreTest, ExpiredPiecesTakeOnlyTheirOwnAttachments) {
  Write(0, 2, /*overflows=*/true);
  Write(2, 5, /*overflows=*/true);
  ASSERT_TRUE(store_.RemoveUntil(store_.List().value(), 4).ok());
  EXPECT_EQ(repository_.objects().List("1/.log/files")->size(), 3U);
  EXPECT_TRUE(ReadAll(2, 5).ok());
  EXPECT_TRUE(absl::IsDataLoss(ReadAll(1, 5)));
}

TEST_F(LogStoreTest, ALaterWriterOrAPromotionEndsTheClaim) {
  Repository other = Open('b');
  LogStore rival(&other, 1, 0);
  ASSERT_TRUE(rival.Claim().ok());
  ASSERT_TRUE(store_.Claim().ok());
  EXPECT_TRUE(absl::IsAborted(rival.CheckClaim()));
  EXPECT_TRUE(store_.CheckClaim().ok());
  Write(0, 2);
  EXPECT_TRUE(absl::IsFailedPrecondition(rival.Read(rival.List()->pieces().at(0)).status()));
  ASSERT_TRUE(other.catalog().Promote(1, 0, {2, 2}).ok());
  Write(2, 4);  // It was on its way.
  EXPECT_EQ(other.catalog().LoadLog(1, 0)->End(), 2U);
  EXPECT_TRUE(absl::IsAborted(store_.CheckClaim()));
  EXPECT_TRUE(absl::IsAborted(store_.Claim()));
}

}  // namespace
}  // namespace tikv::client
