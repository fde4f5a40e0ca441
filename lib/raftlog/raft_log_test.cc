#include "lib/raftlog/raft_log.h"

#include <gtest/gtest.h>
#include <stdlib.h>

#include <filesystem>
#include <thread>

#include "lib/base/status.h"
#include "lib/encryption/config.h"
#include "lib/encryption/key_ring.h"
#include "lib/env/posix/clock.h"
#include "lib/env/posix/file_system.h"
#include "lib/raftlog/format.h"
#include "lib/raftlog/place_reader.h"
#include "lib/raftlog/segment.h"

namespace tikv::raftlog {
namespace {

class RaftLogTest : public ::testing::Test {
 protected:
  RaftLogTest() {
    std::string pattern = ::testing::TempDir() + "raftlog-XXXXXX";
    options_.dir = mkdtemp(pattern.data());
    options_.segment_bytes = 16 << 10;
    options_.max_segments = 4;
    Reopen();
  }
  ~RaftLogTest() override {
    log_.reset();
    EXPECT_TRUE(RemoveAll(&fs_, options_.dir).ok());
  }

  absl::Status TryOpen() {
    log_.reset();
    ASSIGN_OR_RETURN(log_, RaftLog::Open(&fs_, options_, Random(++opened_)));
    return absl::OkStatus();
  }
  void Reopen() {
    const absl::Status s = TryOpen();
    ASSERT_TRUE(s.ok()) << s;
  }
  void Write(bool sync = true) {
    const absl::Status s = log_->Append(&batch_, sync);
    ASSERT_TRUE(s.ok()) << s;
  }
  void AppendEntries(GroupId group, uint64_t from, uint64_t to, uint64_t term, size_t size = 10) {
    for (uint64_t i = from; i <= to; ++i) batch_.AppendEntry(group, i, term, Data(i, term, size));
    Write();
  }
  static std::string Data(uint64_t index, uint64_t term, size_t size = 10) {
    std::string data = fmt::format("{}@{}", index, term);
    data.resize(size, '.');
    return data;
  }
  // "3@1 4@1": indexes and terms as read.
  std::string ReadAll(GroupId group, uint64_t low, uint64_t high, uint64_t max = UINT64_MAX) {
    std::string out;
    const absl::Status s =
        log_->Read(group, low, high, max, [&](uint64_t i, uint64_t t, std::string_view data) {
          if (!out.empty()) out += ' ';
          out += fmt::format("{}@{}", i, t);
          EXPECT_EQ(data, Data(i, t, data.size()));
        });
    return s.ok() ? out : std::string(absl::StatusCodeToString(s.code()).data());
  }
  // Overwrites bytes of a file behind the log's back.
  void Damage(uint32_t sequence, uint64_t offset) {
    log_.reset();
    auto file = *fs_.Open(JoinPath(options_.dir, SegmentName(sequence)), OpenOptions::Write());
    char byte;
    ASSERT_TRUE(file->ReadAt(offset, &byte, 1).ok());
    byte ^= 0x40;
    ASSERT_TRUE(file->WriteAt(offset, std::string_view(&byte, 1)).ok());
  }

  PosixFileSystem fs_;
  Options options_;
  uint64_t opened_ = 0;
  std::unique_ptr<RaftLog> log_;
  LogBatch batch_;
};

TEST_F(RaftLogTest, KeepsEverythingOverAReopen) {
  batch_.CompactTo(7, 5, 5);
  batch_.AppendEntry(7, 6, 5, Data(6, 5));
  batch_.AppendEntry(7, 7, 6, Data(7, 6));
  batch_.SetHardState(7, {.term = 6, .vote = 2, .commit = 6});
  batch_.Put(7, "apply", "state");
  batch_.Put(7, "gone", "x");
  batch_.Delete(7, "gone");
  batch_.AppendEntry(9, 1, 1, Data(1, 1));
  Write();
  EXPECT_TRUE(batch_.empty());
  for (int round = 0; round < 2; ++round) {
    EXPECT_EQ(log_->Groups(), (std::vector<GroupId>{7, 9}));
    EXPECT_EQ(log_->FirstIndex(7), 6u);
    EXPECT_EQ(log_->LastIndex(7), 7u);
    EXPECT_EQ(*log_->Term(7, 5), 5u) << "of the truncated entry";
    EXPECT_EQ(*log_->Term(7, 7), 6u);
    EXPECT_EQ(log_->Term(7, 4).status().code(), absl::StatusCode::kOutOfRange);
    EXPECT_EQ(log_->Term(7, 8).status().code(), absl::StatusCode::kNotFound);
    EXPECT_EQ(log_->GetHardState(7), (HardState{6, 2, 6}));
    EXPECT_EQ(log_->Get(7, "apply"), "state");
    EXPECT_EQ(log_->Get(7, "gone"), std::nullopt);
    EXPECT_EQ(ReadAll(7, 6, 8), "6@5 7@6");
    EXPECT_EQ(ReadAll(9, 1, 2), "1@1");
    Reopen();
  }
}

TEST_F(RaftLogTest, UnknownGroupsAreEmpty) {
  EXPECT_FALSE(log_->Contains(1));
  EXPECT_EQ(log_->FirstIndex(1), 1u);
  EXPECT_EQ(log_->LastIndex(1), 0u);
  EXPECT_EQ(*log_->Term(1, 0), 0u);
  EXPECT_EQ(log_->Term(1, 1).status().code(), absl::StatusCode::kNotFound);
  EXPECT_EQ(ReadAll(1, 1, 2), "NOT_FOUND");
  EXPECT_EQ(log_->GetHardState(1), HardState());
}

TEST_F(RaftLogTest, LaterEntryReplacesTheSuffix) {
  AppendEntries(1, 1, 5, 1);
  AppendEntries(1, 3, 4, 2);
  EXPECT_EQ(ReadAll(1, 1, 5), "1@1 2@1 3@2 4@2");
  Reopen();
  EXPECT_EQ(log_->LastIndex(1), 4u);
  EXPECT_EQ(ReadAll(1, 1, 5), "1@1 2@1 3@2 4@2");
}

TEST_F(RaftLogTest, CompactsWithinAndBeyondTheLog) {
  AppendEntries(1, 1, 10, 1);
  batch_.CompactTo(1, 4, 1);
  batch_.CompactTo(1, 3, 1);  // Back again: nothing.
  Write();
  EXPECT_EQ(ReadAll(1, 4, 6), "OUT_OF_RANGE");
  EXPECT_EQ(ReadAll(1, 5, 7), "5@1 6@1");
  batch_.CompactTo(1, 100, 9);  // A snapshot.
  batch_.AppendEntry(1, 101, 9, Data(101, 9));
  Write();
  for (int round = 0; round < 2; ++round) {
    EXPECT_EQ(log_->FirstIndex(1), 101u);
    EXPECT_EQ(*log_->Term(1, 100), 9u);
    EXPECT_EQ(ReadAll(1, 101, 102), "101@9");
    Reopen();
  }
}

TEST_F(RaftLogTest, RemovedGroupsStayAway) {
  AppendEntries(1, 1, 3, 1);
  batch_.RemoveGroup(1);
  Write();
  EXPECT_FALSE(log_->Contains(1));
  Reopen();
  EXPECT_FALSE(log_->Contains(1));
  AppendEntries(1, 1, 1, 8);  // The id may come back as a new group.
  EXPECT_EQ(ReadAll(1, 1, 2), "1@8");
}

TEST_F(RaftLogTest, ReadStopsAtMaxBytesButGivesOne) {
  AppendEntries(1, 1, 5, 1, /*size=*/100);
  for (int round = 0; round < 2; ++round) {  // From the cache, then from disk.
    EXPECT_EQ(ReadAll(1, 1, 6, 1), "1@1");
    EXPECT_EQ(ReadAll(1, 1, 6, 250), "1@1 2@1");
    EXPECT_EQ(ReadAll(1, 2, 6, 300), "2@1 3@1 4@1");
    Reopen();
  }
}

TEST_F(RaftLogTest, RotatesAndReusesFiles) {
  uint64_t next = 1;
  for (int i = 0; i < 200; ++i, next += 10) {
    AppendEntries(1, next, next + 9, 1, /*size=*/100);
    batch_.CompactTo(1, next + 4, 1);
    Write();
  }
  EXPECT_LE(log_->Stats().segments, 3u);
  EXPECT_LE(fs_.List(options_.dir)->size(), 3u + options_.spare_segments + 1);
  Reopen();
  EXPECT_EQ(log_->LastIndex(1), next - 1);
  EXPECT_EQ(log_->FirstIndex(1), next - 5);
}

TEST_F(RaftLogTest, LeavesDeletedSegmentsToItsCloser) {
  struct Closer : TaskRunner {
    void Post(Task task) override { tasks.push_back(std::move(task)); }
    bool TryPost(Task&& /*task*/) override { return false; }
    std::vector<Task> tasks;
  } closer;
  const auto open_files = [] {
    return std::ranges::distance(std::filesystem::directory_iterator("/proc/self/fd"));
  };
  options_.closer = &closer;
  options_.spare_segments = 0;
  Reopen();
  for (uint64_t i = 1; i <= 3; ++i) AppendEntries(1, i, i, 1, 10 << 10);
  batch_.CompactTo(1, 3, 1);
  AppendEntries(1, 4, 4, 1, 10 << 10);
  EXPECT_FALSE(fs_.Exists(JoinPath(options_.dir, SegmentName(2))));
  const auto before = open_files();
  closer.tasks.clear();
  EXPECT_EQ(open_files(), before - 2);
  Reopen();
  EXPECT_EQ(ReadAll(1, 4, 5), "4@1");
}

TEST_F(RaftLogTest, ALargeBacklogIsNotRewritten) {
  options_.segment_bytes = 1 << 20;
  Reopen();
  for (uint64_t i = 1; i <= 8; ++i) AppendEntries(1, i, i, 1, 700 << 10);
  uint64_t next = 1;
  const auto fill = [&](uint64_t segments) {
    for (const uint64_t end = next + segments; next < end; ++next) {
      if (next > 1) batch_.CompactTo(2, next - 1, 1);
      AppendEntries(2, next, next, 1, 700 << 10);
    }
  };
  fill(50);
  EXPECT_EQ(log_->Stats().rewritten_bytes, 0u);
  batch_.CompactTo(1, 7, 1);
  fill(60);
  EXPECT_LE(log_->Stats().segments, 16u);
  Reopen();
  EXPECT_EQ(ReadAll(1, 8, 9), "8@1");
}

TEST_F(RaftLogTest, TellsOfItsUpkeep) {
  struct Upkeep : UpkeepObserver {
    void OnRotated(Duration took) override { rotated += took.count() > 0; }
    void OnPurged(Duration took) override { purged += took.count() > 0; }
    void OnRewritten(uint64_t bytes) override { rewritten += bytes; }
    void OnAppended(Duration sealed, Duration indexed) override {
      appended += sealed.count() > 0 && indexed.count() > 0;
    }
    uint64_t rotated = 0, purged = 0, rewritten = 0, appended = 0;
  } upkeep;
  PosixClock clock;
  options_.observer = &upkeep;
  options_.clock = &clock;
  options_.cache_bytes = 4096;
  Reopen();
  batch_.Put(1, "peer", "seven");
  Write();
  for (uint64_t next = 1; next < 1000; next += 10) {
    AppendEntries(1, next, next + 9, 1, /*size=*/100);
    batch_.CompactTo(1, next + 4, 1);
    Write();
  }
  const LogStats stats = log_->Stats();
  EXPECT_GT(upkeep.rotated, 5u);
  EXPECT_GT(upkeep.purged, 5u);
  EXPECT_GE(upkeep.appended, 100u / UpkeepObserver::kTimedOneIn);
  EXPECT_EQ(upkeep.rewritten, stats.rewritten_bytes);
  EXPECT_GT(stats.rewritten_bytes, 0u);
  EXPECT_GT(stats.evicted_bytes, 50'000u);
  EXPECT_GT(stats.spare_segments, 0u);
  log_.reset();  // Before who it tells.
}

TEST_F(RaftLogTest, ARecordWrittenOnceKeepsNoSegment) {
  batch_.Put(1, "peer", "seven");
  Write();
  uint64_t next = 1;
  for (int i = 0; i < 200; ++i, next += 10) {
    AppendEntries(1, next, next + 9, 1, /*size=*/100);
    if (i % 10 == 9) batch_.CompactTo(1, next + 4, 1);
    Write();
    ASSERT_LE(log_->Stats().segments, 4u);
  }
  // The record moves, the entries need not.
  EXPECT_LT(log_->Stats().rewritten_bytes, log_->Stats().written_bytes / 20);
  for (int round = 0; round < 2; ++round) {
    EXPECT_EQ(log_->Get(1, "peer"), "seven");
    EXPECT_EQ(log_->TruncatedIndex(1), next - 6);
    EXPECT_EQ(log_->LastIndex(1), next - 1);
    Reopen();
  }
}

TEST_F(RaftLogTest, ManyDeadSegmentsGoOverSeveralAppends) {
  uint64_t next = 1;
  for (; log_->Stats().segments < 10; next += 10) AppendEntries(1, next, next + 9, 1, 100);
  for (int i = 0; i < 100; ++i, next += 10) {
    const uint64_t before = log_->Stats().segments;
    batch_.CompactTo(1, next - 1, 1);
    AppendEntries(1, next, next + 9, 1, 100);
    ASSERT_GE(log_->Stats().segments + 2, before);
  }
  EXPECT_LE(log_->Stats().segments, 3u);
}

TEST_F(RaftLogTest, EmptyAppendsDropDeadSegments) {
  batch_.Put(2, "peer", "seven");
  for (uint64_t i = 1; log_->Stats().segments < 10; i += 10) AppendEntries(1, i, i + 9, 1, 100);
  batch_.RemoveGroup(1);
  for (int i = 0; i < 10; ++i) Write();
  EXPECT_LE(log_->Stats().segments, 2u);
  Reopen();
  EXPECT_EQ(log_->Get(2, "peer"), "seven");
  EXPECT_EQ(log_->LastIndex(1), 0u);
}

TEST_F(RaftLogTest, IdleGroupsMoveOutOfTheWay) {
  AppendEntries(1, 1, 3, 1);  // Never touched again.
  batch_.SetHardState(1, {1, 1, 3});
  batch_.Put(1, "region", "one");
  Write();
  uint64_t next = 1;
  for (int i = 0; i < 400; ++i, next += 10) {
    AppendEntries(2, next, next + 9, 1, /*size=*/100);
    batch_.CompactTo(2, next + 8, 1);
    Write();
  }
  const LogStats stats = log_->Stats();
  EXPECT_LE(stats.segments, options_.max_segments + 1);
  EXPECT_GT(stats.rewritten_bytes, 0u);
  for (int round = 0; round < 2; ++round) {
    EXPECT_EQ(ReadAll(1, 1, 4), "1@1 2@1 3@1");
    EXPECT_EQ(log_->GetHardState(1), (HardState{1, 1, 3}));
    EXPECT_EQ(log_->Get(1, "region"), "one");
    Reopen();
  }
}

// Writing everything again with every new segment would hold up whoever appends.
TEST_F(RaftLogTest, WhatIsNeededIsNotMovedButNamed) {
  for (uint64_t i = 1; i <= 200; ++i) AppendEntries(1, i, i, 1, 1000);
  AppendEntries(2, 1, 1, 1);
  EXPECT_EQ(log_->Stats().rewritten_bytes, 0u);
  EXPECT_GT(log_->Stats().segments, options_.max_segments + 1);
  EXPECT_TRUE(log_->OlderThan(log_->Stats().disk_bytes).empty());

  const uint64_t wanted = 4 * options_.segment_bytes;
  const auto old = log_->OlderThan(wanted);
  ASSERT_EQ(old.size(), 1u);
  EXPECT_EQ(old[0].first, 1u);
  EXPECT_GT(old[0].second, 100u);
  EXPECT_LT(old[0].second, 200u);
  batch_.CompactTo(1, old[0].second, 1);
  Write();
  // The write may have begun a segment.
  EXPECT_TRUE(log_->OlderThan(wanted + options_.segment_bytes).empty());
  for (uint64_t i = 201; i <= 220; ++i) AppendEntries(1, i, i, 1, 1000);  // Into a new segment.
  EXPECT_LE(log_->Stats().disk_bytes, wanted + 2 * options_.segment_bytes);
  EXPECT_EQ(log_->LastIndex(1), 220u);
}

// One group that is idle, and large, while another goes on.
TEST_F(RaftLogTest, ALargeGroupMovesWhenTheLogHasGrownForIt) {
  for (uint64_t i = 1; i <= 50; ++i) AppendEntries(1, i, i, 1, 1000);
  uint64_t most = 0;
  for (uint64_t i = 1; i <= 1500; ++i) {
    batch_.CompactTo(2, i - 1, 1);
    AppendEntries(2, i, i, 1, 1000);
    most = std::max(most, log_->Stats().segments);
  }
  EXPECT_LE(most, options_.max_segments + 8 * 50'000 / options_.segment_bytes + 4);
  EXPECT_LE(log_->Stats().rewritten_bytes, 500'000u);
  EXPECT_EQ(log_->LastIndex(1), 50u);
}

TEST_F(RaftLogTest, BatchLargerThanASegment) {
  batch_.AppendEntry(1, 1, 1, Data(1, 1, 100'000));
  Write();
  AppendEntries(1, 2, 2, 1);
  Reopen();
  EXPECT_EQ(ReadAll(1, 1, 3), "1@1 2@1");
}

TEST_F(RaftLogTest, CacheIsBounded) {
  options_.cache_bytes = 8 << 10;
  Reopen();
  uint64_t next = 1;
  for (int i = 0; i < 50; ++i, next += 10) AppendEntries(1, next, next + 9, 1, 100);
  EXPECT_LE(log_->Stats().cache_bytes, options_.cache_bytes);
  EXPECT_EQ(ReadAll(1, 1, 3), "1@1 2@1") << "from disk";
  EXPECT_EQ(ReadAll(1, next - 2, next), fmt::format("{}@1 {}@1", next - 2, next - 1));
  EXPECT_GT(log_->Stats().cache_hits, 0u);
  EXPECT_GT(log_->Stats().cache_misses, 0u);
}

TEST_F(RaftLogTest, FolderInUseIsRefused) {
  EXPECT_EQ(RaftLog::Open(&fs_, options_, Random(1)).status().code(),
            absl::StatusCode::kUnavailable);
}

TEST_F(RaftLogTest, TornTailIsCutOff) {
  AppendEntries(1, 1, 2, 1);
  AppendEntries(1, 3, 4, 1);
  Damage(1, kFirstRecord + kSector + 40);  // The last record: as a crash may leave it.
  Reopen();
  EXPECT_EQ(ReadAll(1, 1, 3), "1@1 2@1");
  EXPECT_EQ(log_->LastIndex(1), 2u);
  AppendEntries(1, 3, 3, 2);
  Reopen();
  EXPECT_EQ(ReadAll(1, 1, 4), "1@1 2@1 3@2");
}

TEST_F(RaftLogTest, DamageBeforeADurableRecordIsRefused) {
  AppendEntries(1, 1, 2, 1);
  AppendEntries(1, 3, 4, 1);
  AppendEntries(1, 5, 5, 1);
  Damage(1, kFirstRecord + 40);
  const absl::Status s = TryOpen();
  EXPECT_EQ(s.code(), absl::StatusCode::kDataLoss);
  EXPECT_NE(Message(s).find("0000000000000001.raftlog is damaged at offset 512"),
            std::string_view::npos)
      << s;
}

TEST_F(RaftLogTest, AfterACleanCloseEvenTheLastRecordIsGuarded) {
  AppendEntries(1, 1, 2, 1);
  ASSERT_TRUE(log_->Close().ok());
  Damage(1, kFirstRecord + 40);
  EXPECT_EQ(TryOpen().code(), absl::StatusCode::kDataLoss);
}

TEST_F(RaftLogTest, DamageInAnOldSegmentIsRefused) {
  AppendEntries(1, 1, 400, 1, 100);
  AppendEntries(1, 401, 402, 1);
  ASSERT_GT(log_->Stats().segments, 1u);
  Damage(2, kFirstRecord + 1000);
  EXPECT_EQ(TryOpen().code(), absl::StatusCode::kDataLoss);
}

TEST_F(RaftLogTest, DamagedHeaderAndMissingFileAreRefused) {
  for (int i = 0; i < 4; ++i) AppendEntries(1, 1 + i * 100, 100 + i * 100, 1, 150);
  ASSERT_GT(log_->Stats().segments, 2u);
  Damage(2, 20);
  EXPECT_EQ(TryOpen().code(), absl::StatusCode::kDataLoss);
  ASSERT_TRUE(fs_.Remove(JoinPath(options_.dir, SegmentName(2))).ok());
  const absl::Status s = TryOpen();
  EXPECT_EQ(s.code(), absl::StatusCode::kDataLoss);
  EXPECT_NE(Message(s).find("is missing segment file 0000000000000002.raftlog"),
            std::string_view::npos);
}

TEST_F(RaftLogTest, DamageUnderARunningLogIsSeenByTheReader) {
  options_.cache_bytes = 0;
  Reopen();
  AppendEntries(1, 1, 1, 1, 100);
  auto file = *fs_.Open(JoinPath(options_.dir, SegmentName(1)), OpenOptions::Write());
  ASSERT_TRUE(file->WriteAt(kFirstRecord + 60, "garbage").ok());
  EXPECT_EQ(ReadAll(1, 1, 2), "DATA_LOSS");
}

TEST_F(RaftLogTest, ReadersRunBesideTheAppender) {
  options_.cache_bytes = 4 << 10;
  Reopen();
  AppendEntries(1, 1, 1, 1);
  std::atomic<bool> stop = false;
  std::atomic<uint64_t> read = 0;
  std::thread reader([&] {
    while (!stop || read == 0) {
      const uint64_t first = log_->FirstIndex(1), last = log_->LastIndex(1);
      // What was there a moment ago may be compacted by now; nothing else may go wrong.
      const absl::Status s = log_->Read(1, first, last + 1, UINT64_MAX,
                                        [&](uint64_t i, uint64_t t, std::string_view data) {
                                          EXPECT_EQ(data, Data(i, t, data.size()));
                                          ++read;
                                        });
      EXPECT_TRUE(s.ok() || absl::IsOutOfRange(s)) << s;
      log_->Stats();
    }
  });
  for (uint64_t next = 2; next < 1000; next += 10) {
    for (uint64_t i = next; i < next + 10; ++i) batch_.AppendEntry(1, i, 1, Data(i, 1, 100));
    batch_.CompactTo(1, next - 1, 1);
    Write(/*sync=*/false);
  }
  stop = true;
  reader.join();
}

// The groups are removed and rebuilt by each move, and their files reused, while they are read.
TEST_F(RaftLogTest, ReadersNeverNoticeThatIdleGroupsMove) {
  options_.cache_bytes = 0;
  Reopen();
  AppendEntries(1, 1, 2, 1);
  AppendEntries(2, 1, 2, 1);
  std::atomic<bool> stop = false;
  const auto read = [&](GroupId id) {
    while (!stop) {
      ASSERT_EQ(log_->LastIndex(id), 2u);
      ASSERT_EQ(ReadAll(id, 1, 3), "1@1 2@1");
      log_->OlderThan(0);
    }
  };
  std::thread first(read, 1), second(read, 2);
  for (uint64_t i = 1; i <= 100; ++i) {
    batch_.CompactTo(3, i - 1, 1);
    batch_.AppendEntry(3, i, 1, Data(i, 1, 4000));
    Write(/*sync=*/false);
  }
  stop = true;
  first.join();
  second.join();
  EXPECT_GT(log_->Stats().rewritten_bytes, 0u);
}

TEST_F(RaftLogTest, GapIsABug) {
  AppendEntries(1, 1, 2, 1);
  batch_.AppendEntry(1, 4, 1, "x");
  EXPECT_DEATH(log_->Append(&batch_, true).IgnoreError(), "group 1 appends entry 4");
  batch_.Clear();
}

TEST_F(RaftLogTest, SpareSegmentsKeepNoPlaintextOnceEncryptionIsOn) {
  const auto has_plaintext = [this] {
    return std::ranges::any_of(fs_.List(options_.dir).value(), [this](const std::string& name) {
      return ReadFile(&fs_, JoinPath(options_.dir, name)).value().find(std::string(32, '.')) !=
             std::string::npos;
    });
  };
  options_.spare_segments = 4;
  Reopen();
  for (uint64_t i = 1; i <= 3; ++i) AppendEntries(1, i, i, 1, 10 << 10);
  batch_.CompactTo(1, 2, 1);
  Write();
  Reopen();
  ASSERT_GT(log_->Stats().spare_segments, 1u);
  ASSERT_TRUE(has_plaintext());

  const std::string key_path = JoinPath(options_.dir, "key");
  ASSERT_TRUE(WriteFileAtomic(&fs_, key_path, std::string(64, 'a')).ok());
  PosixClock clock;
  const auto keys = encryption::KeyRing::Open(
                        &fs_, &clock, options_.dir,
                        {.data_encryption_method = "aes256-ctr", .master_key = {"file", key_path}})
                        .value();
  options_.keys = keys.get();
  Reopen();
  batch_.CompactTo(1, 3, 1);
  for (uint64_t i = 4; i <= 5; ++i) AppendEntries(1, i, i, 1, 10 << 10);
  EXPECT_FALSE(has_plaintext());
  log_.reset();
}

TEST_F(RaftLogTest, OnlyADurableEntryOfTheRightTermCanBePinned) {
  batch_.AppendEntry(1, 1, 7, "data");
  Write(/*sync=*/false);
  EXPECT_FALSE(log_->PinEntry(1, 1, 7));
  ASSERT_TRUE(log_->Sync().ok());
  EXPECT_TRUE(log_->PinEntry(1, 1, 7));
  EXPECT_FALSE(log_->PinEntry(1, 1, 8));
  EXPECT_FALSE(log_->PinEntry(1, 2, 7));
  EXPECT_FALSE(log_->PinEntry(2, 1, 7));
}

TEST_F(RaftLogTest, APinnedEntryOutlivesItsGroupUntilItIsReleased) {
  AppendEntries(1, 1, 1, 1, 1000);
  PinnedEntry pinned = log_->PinEntry(1, 1, 1).value_or(PinnedEntry());
  const auto churn = [&] {
    for (int i = 0; i < 20; ++i) {
      batch_.RemoveGroup(1);
      AppendEntries(1, 1, 1, 2, 9000);
    }
  };
  churn();
  EXPECT_LE(log_->Stats().segments, 3U);
  EXPECT_EQ(PlaceReader(&fs_, options_).Read(pinned.place).value_or(""), Data(1, 1, 1000));
  EntryPlace wrong = pinned.place;
  ++wrong.offset;
  EXPECT_TRUE(absl::IsDataLoss(PlaceReader(&fs_, options_).Read(wrong).status()));

  EXPECT_EQ(log_->Stats().retired_bytes, options_.segment_bytes);
  pinned.file.reset();
  Write();
  EXPECT_EQ(log_->Stats().retired_bytes, 0U);
  churn();
  EXPECT_TRUE(absl::IsNotFound(PlaceReader(&fs_, options_).Read(pinned.place).status()));
}

}  // namespace
}  // namespace tikv::raftlog
