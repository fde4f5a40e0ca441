#include "server/importer/staging_area.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "lib/sim/file_system.h"
#include "lib/sim/manual_clock.h"

namespace tikv::server {
namespace {

using std::chrono::minutes;

class StagingAreaTest : public testing::Test {
 protected:
  void Stage(const std::string& name, std::initializer_list<std::string_view> chunks) {
    const auto file = area_.Create(name).value();
    for (const std::string_view chunk : chunks) ASSERT_TRUE(file->Append(chunk).ok());
    ASSERT_TRUE(file->Seal({"a", "z"}).ok());
  }
  std::vector<std::string> OnDisk() { return fs_.List("/staging").value(); }

  sim::SimFileSystem fs_{Random(1)};
  sim::ManualClock clock_;
  StagingArea area_{&fs_, &clock_, "/staging", {.max_bytes = 100, .max_files = 3}};
};

TEST_F(StagingAreaTest, ReadingContinuesAfterTheLastConsumedChunk) {
  Stage("f", {"one", "two"});
  auto file = area_.Open("f").value();
  EXPECT_THAT(file->Peek(100).value(), testing::ElementsAre("one", "two"));
  EXPECT_THAT(file->Peek(0).value(), testing::ElementsAre("one"));
  file->Consume();
  EXPECT_THAT(file->Peek(0).value(), testing::ElementsAre("two"));
  file.reset();

  file = area_.Open("f").value();
  EXPECT_EQ(file->keys().last, "z");
  EXPECT_THAT(file->Peek(0).value(), testing::ElementsAre("two"));
  file->Consume();
  EXPECT_THAT(file->Peek(0).value(), testing::ElementsAre());
}

TEST_F(StagingAreaTest, AFileHasOneUserAtATime) {
  auto file = area_.Create("f").value();
  EXPECT_TRUE(absl::IsUnavailable(area_.Open("f").status()));
  EXPECT_TRUE(absl::IsAlreadyExists(area_.Create("f").status()));
}

TEST_F(StagingAreaTest, AnUnsealedFileIsRemoved) {
  EXPECT_TRUE(area_.Create("f").value()->Append("data").ok());
  EXPECT_TRUE(absl::IsNotFound(area_.Open("f").status()));
  EXPECT_EQ(area_.bytes(), 0u);
  EXPECT_TRUE(OnDisk().empty());
}

TEST_F(StagingAreaTest, WritingANameAgainReplacesTheFile) {
  Stage("f", {"old"});
  Stage("f", {"new"});
  EXPECT_THAT(area_.Open("f").value()->Peek(0).value(), testing::ElementsAre("new"));
  EXPECT_EQ(OnDisk().size(), 1u);
}

TEST_F(StagingAreaTest, BytesAndFilesAreBounded) {
  const std::string chunk(60, 'x');
  Stage("a1", {chunk});
  EXPECT_TRUE(absl::IsResourceExhausted(area_.Create("b").value()->Append(chunk)));
  Stage("a2", {});
  Stage("b", {});
  EXPECT_TRUE(absl::IsResourceExhausted(area_.Create("c").status()));

  area_.RemoveByPrefix("a");
  EXPECT_EQ(area_.files(), 1u);
  Stage("c", {chunk});
}

TEST_F(StagingAreaTest, IdleFilesExpireEvenIfAStreamHoldsThem) {
  Stage("finished", {"data"});
  const auto stalled = area_.Create("stalled").value();
  const auto active = area_.Create("active").value();
  clock_.Advance(minutes(20));
  ASSERT_TRUE(active->Append("data").ok());
  clock_.Advance(minutes(20));
  area_.RemoveIdle();

  EXPECT_EQ(OnDisk().size(), 1u);
  EXPECT_TRUE(absl::IsNotFound(area_.Open("finished").status()));
  EXPECT_TRUE(absl::IsNotFound(stalled->Append("data")));
  EXPECT_TRUE(active->Append("data").ok());
}

TEST_F(StagingAreaTest, AnyDamagedOrMissingByteIsDetected) {
  Stage("f", {"payload"});
  const std::string path = JoinPath("/staging", OnDisk().front());
  const std::string intact = ReadFile(&fs_, path).value();
  for (size_t i = 0; i < intact.size(); ++i) {
    std::string flipped = intact;
    flipped[i] ^= 1;
    for (const std::string& contents : {flipped, intact.substr(0, i)}) {
      ASSERT_TRUE(WriteFileAtomic(&fs_, path, contents).ok());
      EXPECT_TRUE(absl::IsDataLoss(area_.Open("f").value()->Peek(0).status())) << i;
    }
  }
}

}  // namespace
}  // namespace tikv::server
