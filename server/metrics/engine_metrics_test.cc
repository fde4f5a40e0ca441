// The metrics of a real engine and a real Raft log.
#include "server/metrics/engine_metrics.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <stdlib.h>

#include "lib/engine/rocks/rocks_engine.h"
#include "lib/env/posix/clock.h"
#include "lib/env/posix/file_system.h"
#include "server/disk/disk_inspector.h"

namespace tikv::server {
namespace {

using testing::ContainsRegex;
using testing::HasSubstr;

class EngineMetricsTest : public testing::Test {
 protected:
  EngineMetricsTest() {
    std::string pattern = testing::TempDir() + "engine-metrics-XXXXXX";
    dir_ = mkdtemp(pattern.data());
    engine::RocksOptions options;
    options.dir = dir_ + "/db";
    engine_ = *engine::OpenRocksEngine(options);
    log_ = *raftlog::RaftLog::Open(&log_files_,
                                   {.dir = dir_ + "/raft",
                                    .segment_bytes = 16 << 10,
                                    .cache_bytes = 4096,
                                    .observer = &inspector_,
                                    .clock = &clock_},
                                   Random(1));
    registry_.AddCollector([this](metrics::Samples* samples) {
      CollectEngine(*engine_, &clock_, samples);
      CollectRaftLog(log_->Stats(), samples);
    });
  }
  ~EngineMetricsTest() override {
    log_.reset();
    engine_.reset();
    EXPECT_TRUE(RemoveAll(&files_, dir_).ok());
  }

  PosixFileSystem files_;
  PosixClock clock_;
  metrics::Registry registry_;
  DiskInspector inspector_{&clock_, nullptr, nullptr, &registry_};  // Not started.
  TimedFiles log_files_{&files_, &clock_, &inspector_};
  std::string dir_;
  std::unique_ptr<engine::RocksKvEngine> engine_;
  std::unique_ptr<raftlog::RaftLog> log_;
};

TEST_F(EngineMetricsTest, WhatSlowsWritesDown) {
  for (int i = 0; i < 3; ++i) {
    engine::WriteBatch batch;
    batch.Put(engine::Cf::kWrite, "k", "v");
    ASSERT_TRUE(engine_->Write(&batch).ok());
    ASSERT_TRUE(engine_->Flush().ok());
  }
  for (int i = 0; i < 200; ++i) engine_->WritePressure();
  const std::string text = registry_.Text();
  EXPECT_THAT(text, HasSubstr("tikv_scheduler_l0{cf=\"write\"} 3\n"));
  EXPECT_THAT(text, HasSubstr("tikv_scheduler_l0_avg{cf=\"write\"} 3\n"));
  EXPECT_THAT(text, HasSubstr("tikv_scheduler_memtable{cf=\"write\"} 0\n"));
  EXPECT_THAT(text, HasSubstr("tikv_scheduler_throttle_cf{cf=\"write\"} 0\n"));
  EXPECT_THAT(text, ContainsRegex("\ntikv_scheduler_flush_flow.cf=.write.. [1-9]"));
  EXPECT_THAT(text, HasSubstr("tikv_scheduler_pending_compaction_bytes{type=\"write\"} "));
}

TEST_F(EngineMetricsTest, HowLongFilesTook) {
  for (int i = 0; i < 200; ++i) {
    engine::WriteBatch batch;
    batch.Put(engine::Cf::kWrite, "k", "v");
    ASSERT_TRUE(engine_->Write(&batch).ok());
  }
  EXPECT_THAT(
      registry_.Text(),
      ContainsRegex("tikv_engine_write_wal_time_micro_seconds.*write_wal_micros_max.. [0-9]"));
}

TEST_F(EngineMetricsTest, UpkeepOfTheRaftLog) {
  raftlog::LogBatch batch;
  batch.Put(1, "seldom", "written");
  for (uint64_t index = 1; index < 2000; ++index) {
    batch.AppendEntry(1, index, 1, std::string(100, 'e'));
    if (index > 10) batch.CompactTo(1, index - 10, 1);
    ASSERT_TRUE(log_->Append(&batch, false).ok());
  }
  ASSERT_TRUE(log_->Read(1, 1990, 2000, 1 << 20, [](uint64_t, uint64_t, std::string_view) {}).ok());
  const std::string text = registry_.Text();
  for (const char* name :
       {"raft_engine_rotate_log_duration_seconds_count", "raft_engine_purge_duration_seconds_count",
        "raft_engine_background_rewrite_bytes_count.type=.append..",
        "raft_engine_write_preprocess_duration_seconds_count",
        "raft_engine_write_apply_duration_seconds_count",
        "raft_engine_recycled_file_count.type=.append..", "tikv_raft_entries_evict_bytes"}) {
    EXPECT_THAT(text, ContainsRegex(std::string("\n") + name + " [1-9]"));
  }
}

}  // namespace
}  // namespace tikv::server
