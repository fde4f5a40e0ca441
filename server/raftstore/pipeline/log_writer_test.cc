#include "server/raftstore/pipeline/log_writer.h"

#include <gtest/gtest.h>

#include "lib/env/posix/clock.h"
#include "server/raftstore/testing/cluster.h"

namespace tikv::server {
namespace {

TEST(LogWriter, QueuedBatchesShareOneSyncAndAreAnsweredInOrder) {
  TestCluster c(1, 0);
  raftlog::RaftLog& log = c.at(1).log();
  PosixClock clock;
  metrics::Registry registry;
  StoreMetrics metrics(&registry, &clock);
  const PipelineContext context{.log = &log, .metrics = &metrics, .clock = &clock};
  ManualStrand strand;
  LogWriter writer(&context, &strand);
  const uint64_t syncs = log.Stats().synced_batches;
  std::vector<uint64_t> answered;
  for (uint64_t index = 1; index <= 3; ++index) {
    raftlog::LogBatch batch;
    batch.AppendEntry(9, index, 1, "entry");
    writer.Append(std::move(batch), /*sync=*/index > 1, &strand,
                  [&, index](const LogWritten& written) {
                    EXPECT_TRUE(written.spare.empty());
                    answered.push_back(index);
                  });
  }
  strand.Run();
  EXPECT_EQ(answered, (std::vector<uint64_t>{1, 2, 3}));
  EXPECT_EQ(log.LastIndex(9), 3U);
  EXPECT_EQ(log.Stats().synced_batches, syncs + 1);
}

TEST(LogWriter, LargeBatchesAreWrittenWhileASyncIsOutstanding) {
  TestCluster c(1, 0);
  raftlog::RaftLog& log = c.at(1).log();
  PosixClock clock;
  metrics::Registry registry;
  StoreMetrics metrics(&registry, &clock);
  const PipelineContext context{.log = &log, .metrics = &metrics, .clock = &clock};
  ManualStrand strand, syncer;
  LogWriter writer(&context, &strand, &syncer);
  const uint64_t syncs = log.Stats().synced_batches;
  std::vector<uint64_t> answered;
  for (uint64_t index = 1; index <= 3; ++index) {
    raftlog::LogBatch batch;
    batch.AppendEntry(9, index, 1, std::string(index < 3 ? 32 << 10 : 1, 'e'));
    writer.Append(std::move(batch), /*sync=*/true, &strand, [&, index](const LogWritten&) {
      EXPECT_TRUE(log.PinEntry(9, index, 1)) << "it is durable";
      answered.push_back(index);
    });
    strand.Run();
  }
  EXPECT_EQ(log.LastIndex(9), 2U);
  EXPECT_TRUE(answered.empty());
  syncer.Run();
  strand.Run();
  EXPECT_EQ(answered, (std::vector<uint64_t>{1, 2, 3}));
  EXPECT_EQ(log.Stats().synced_batches, syncs + 2);
}

}  // namespace
}  // namespace tikv::server
