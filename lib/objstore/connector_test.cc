#include "lib/objstore/connector.h"

#include <gtest/gtest.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/sim/manual_clock.h"

namespace tikv::objstore {
namespace {

class SharedFolderTest : public testing::Test {
 protected:
  void SetUp() override { ASSERT_NE(mkdtemp(dir_.data()), nullptr); }
  void TearDown() override {
    umask(old_umask_);
    EXPECT_TRUE(RemoveAll(&fs_, dir_).ok());
  }

  std::unique_ptr<ObjectStore> Open(mode_t mode, const std::string& below = "") {
    EXPECT_EQ(chmod(dir_.c_str(), mode), 0);
    return connector_.Open(ParseLocation(dir_ + below).value(), [] { return false; });
  }
  struct stat Stat(const char* name) const {
    struct stat found = {};
    EXPECT_EQ(stat(JoinPath(dir_, name).c_str(), &found), 0) << name;
    return found;
  }
  mode_t Mode(const char* name) const { return Stat(name).st_mode & 07777; }

  std::string dir_ = testing::TempDir() + "backups-XXXXXX";
  const mode_t old_umask_ = umask(077);
  PosixFileSystem fs_;
  sim::ManualClock clock_;
  Connector connector_{&fs_, &clock_, [](const char*) { return ""; }};
};

TEST_F(SharedFolderTest, OpensWhatIsNewToTheWritersOfItsParentOnly) {
  ASSERT_TRUE(Open(0777)->CreateFolder("all/a").ok());
  EXPECT_EQ(Mode("all/a"), 0777U);
  ASSERT_TRUE(Open(02775, "/group")->Put("a/file", "x").ok());
  EXPECT_EQ(Mode("group/a"), 02770U);
  EXPECT_EQ(Mode("group/a/file"), 0640U);
  ASSERT_TRUE(Open(0755)->Put("own/file", "x").ok());
  EXPECT_EQ(Mode("own/file"), 0600U);
  ASSERT_TRUE(Open(01777, "/in-tmp")->CreateFolder("a").ok());
  EXPECT_EQ(Mode("in-tmp"), 0700U);
}

TEST_F(SharedFolderTest, KeepsTheOwnerAndGroupOfTheParent) {
  std::ignore = chown(dir_.c_str(), 1234, 5678);  // Works only for root.
  ASSERT_TRUE(Open(0770)->Put("a/file", "x").ok());
  EXPECT_EQ(Stat("a/file").st_uid, Stat(".").st_uid);
  EXPECT_EQ(Stat("a/file").st_gid, Stat(".").st_gid);
}

}  // namespace
}  // namespace tikv::objstore
