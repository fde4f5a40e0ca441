#include "lib/env/posix/room.h"

#include <gtest/gtest.h>

#include <vector>

#include "lib/env/posix/file_system.h"

namespace tikv {
namespace {

// Has no room until it was looked at a few times.
class FullDisk : public PosixFileSystem {
 public:
  explicit FullDisk(int looks) : looks_(looks) {}
  absl::StatusOr<DiskSpace> Space(const std::string&) override {
    return DiskSpace{.capacity = 1000, .available = --looks_ < 0 ? uint64_t{100} : 99};
  }

 private:
  int looks_;
};

class AwaitRoomTest : public testing::Test {
 protected:
  absl::Status Await(FileSystem* fs, uint64_t wanted = 100) {
    return AwaitRoom(
        fs, {"/proc"}, wanted, [this] { return interrupted_; },
        [this](const std::string&, uint64_t free) { told_.push_back(free); });
  }

  bool interrupted_ = false;
  std::vector<uint64_t> told_;
};

TEST_F(AwaitRoomTest, ADiskWithRoomIsNotWaitedFor) {
  FullDisk disk(0);
  EXPECT_EQ(Await(&disk), absl::OkStatus());
  EXPECT_TRUE(told_.empty());
}

TEST_F(AwaitRoomTest, AFullOneIs) {
  FullDisk disk(2);
  EXPECT_EQ(Await(&disk), absl::OkStatus());
  EXPECT_EQ(told_, std::vector<uint64_t>{99});
}

TEST_F(AwaitRoomTest, ATenthOfASmallDiskSuffices) {
  FullDisk disk(0);
  interrupted_ = true;
  EXPECT_EQ(Await(&disk, 500), absl::OkStatus());
  EXPECT_EQ(Await(&disk, 1001), absl::OkStatus());
  PosixFileSystem files;
  EXPECT_EQ(Await(&files), absl::OkStatus()) << "/proc has not a byte";
  EXPECT_TRUE(told_.empty());
}

TEST_F(AwaitRoomTest, GivesUpWhenToldTo) {
  FullDisk disk(1000);
  interrupted_ = true;
  EXPECT_TRUE(absl::IsCancelled(Await(&disk)));
}

}  // namespace
}  // namespace tikv
