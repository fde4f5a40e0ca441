#include "client/watch/row_buffer.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <map>
#include <sstream>

#include "lib/base/check.h"
#include "lib/base/status.h"
#include "lib/env/posix/file_system.h"
#include "lib/sim/file_system.h"

namespace tikv::client {
namespace {

class RowBufferTest : public testing::Test {
 protected:
  static constexpr size_t kLimit = 8 << 10;
  RowBufferTest() { CHECK_OK(files_.CreateDirs("/spill")); }

  // Rows with the same timestamps and key are equal.
  static WatchRow RowAt(uint64_t ts, uint64_t n) {
    WatchRow row{.key = std::string(1, '\0') + std::to_string(n % 7),
                 .old_value = std::string(n % 3, 'o'),
                 .start_ts = n / 7,
                 .commit_ts = ts};
    if (n % 5 != 0) row.value = std::string(n == 1 ? 2 * kLimit : n % 4 * 100, 'v');
    return row;
  }

  sim::SimFileSystem files_{Random(1)};
  Random random_{2};
  RowSpace space_{kLimit, &files_, "/spill", &random_};
};

TEST_F(RowBufferTest, AgreesWithAMapWhileItSpills) {
  RowBuffer buffer(&space_);
  std::map<std::tuple<uint64_t, uint64_t, std::string>, WatchRow> model;
  for (uint64_t round = 0; round < 10; ++round) {
    for (int i = 0; i < 300; ++i) {
      const WatchRow row = RowAt(round * 10 + random_.Uniform(30), random_.Uniform(21));
      model[{row.commit_ts, row.start_ts, row.key}] = row;
      ASSERT_TRUE(buffer.Add(row).ok());
      ASSERT_LE(space_.memory_bytes(), kLimit);
    }
    EXPECT_GT(space_.bytes(), kLimit);
    EXPECT_THAT(*files_.List("/spill"), testing::IsEmpty());
    const uint64_t below = round == 9 ? UINT64_MAX : round * 10 + 10;
    for (; !model.empty() && model.begin()->second.commit_ts < below; model.erase(model.begin())) {
      ASSERT_EQ(*buffer.Pop(), model.begin()->second);
    }
  }
  EXPECT_EQ(buffer.First(), nullptr);
  EXPECT_EQ(space_.bytes(), 0);
}

TEST_F(RowBufferTest, BuffersShareOneLimit) {
  std::list<RowBuffer> buffers;
  for (uint64_t ts = 1; ts <= 100; ++ts) {
    ASSERT_TRUE(buffers.emplace_back(&space_).Add(RowAt(ts, 3)).ok());
    ASSERT_LE(space_.memory_bytes(), kLimit);
  }
  EXPECT_EQ(*buffers.front().Pop(), RowAt(1, 3));
  buffers.clear();
  EXPECT_EQ(space_.memory_bytes() + space_.bytes(), 0);
}

TEST_F(RowBufferTest, TheLimitOnFilesCountsOnlyThoseInUse) {
  RowSpace space(kLimit, &files_, "/spill", &random_, 5 * kLimit);  // Two rows fit.
  RowBuffer buffer(&space);
  ASSERT_TRUE(buffer.Add(RowAt(1, 1)).ok());
  for (uint64_t ts = 2; ts < 20; ++ts) {
    ASSERT_TRUE(buffer.Add(RowAt(ts, 1)).ok());
    ASSERT_EQ(*buffer.Pop(), RowAt(ts - 1, 1));
  }
  EXPECT_TRUE(buffer.Add(RowAt(20, 1)).ok());
  EXPECT_TRUE(absl::IsResourceExhausted(buffer.Add(RowAt(21, 1))));
}

TEST_F(RowBufferTest, AFullDiskIsAnError) {
  files_.SetCapacity(100);
  const absl::Status status = RowBuffer(&space_).Add(RowAt(1, 1));
  EXPECT_TRUE(absl::IsResourceExhausted(status));
  EXPECT_THAT(std::string(Message(status)), testing::HasSubstr("cannot spill"));
}

TEST_F(RowBufferTest, FilesHaveNoPlainRows) {
  PosixFileSystem files;
  RowSpace space(kLimit, &files, testing::TempDir(), &random_);
  RowBuffer buffer(&space);
  for (uint64_t ts = 1; ts < 4; ++ts) ASSERT_TRUE(buffer.Add(RowAt(ts, 1)).ok());
  std::stringstream spilled;
  for (const auto& open : std::filesystem::directory_iterator("/proc/self/fd")) {
    std::error_code closed;
    if (std::filesystem::read_symlink(open, closed).filename().string().starts_with("tikv-watch-"))
      spilled << std::ifstream(open.path()).rdbuf();
  }
  EXPECT_GT(spilled.str().size(), 2 * kLimit);
  EXPECT_THAT(spilled.str(), testing::Not(testing::HasSubstr("vvvvvvvv")));
}

}  // namespace
}  // namespace tikv::client
