#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "lib/base/bytes.h"
#include "lib/base/status.h"
#include "lib/encryption/config.h"
#include "lib/encryption/encrypted_files.h"
#include "lib/sim/file_system.h"
#include "lib/sim/manual_clock.h"

namespace tikv::encryption {
namespace {

// The expected bytes are from `openssl enc -aes-128-ctr`.  The counter carries into its upper half.
TEST(KeyStreamTest, IsStandardCounterModeFromAnyOffset) {
  const KeyStream stream = KeyStream::Create(Method::kAes128, std::string(16, 'k'),
                                             std::string(8, '\0') + std::string(8, '\xff'))
                               .value();
  const std::string expected =
      "04DA18B7B168CDC199B75D6AD4DD71043AD059ED776239C43EE22FA8FEC5BE2CF180";
  for (size_t offset = 0; offset < 34; ++offset) {
    std::string bytes(34 - offset, '\0');
    stream.Apply(offset, bytes, bytes.data());
    EXPECT_EQ(Hex(bytes), expected.substr(2 * offset));
  }
}

TEST(SealTest, NoticesAnyChange) {
  const std::string key = SecureRandom(kMasterKeyBytes), sealed = Seal(key, "text");
  EXPECT_EQ(Unseal(key, sealed), "text");
  for (size_t i = 0; i < sealed.size(); ++i) {
    std::string altered = sealed;
    altered[i] ^= 1;
    EXPECT_FALSE(Unseal(key, altered) || Unseal(key, sealed.substr(0, i))) << i;
  }
}

TEST(KeyRingTest, RotationsLoseNothingWhereverThePowerGoes) {
  for (uint64_t run = 0; run < 100; ++run) {
    sim::SimFileSystem fs(Random(run, "disk"));
    sim::ManualClock clock;
    ASSERT_TRUE(fs.CreateDirs("/d").ok());
    ASSERT_TRUE(WriteFileAtomic(&fs, "/d/a", std::string(64, 'a')).ok());
    ASSERT_TRUE(WriteFileAtomic(&fs, "/d/b", std::string(64, 'B') + "\r\n").ok());
    Config config{.data_encryption_method = "aes256-ctr", .master_key = {"file", "/d/a"}};
    const auto write = [&](const std::string& path) {
      const auto ring = KeyRing::Open(&fs, &clock, "/d", config);
      if (!ring.ok()) return false;
      clock.Advance(2 * config.data_key_rotation_period);
      EncryptedFiles files(&fs, ring->get());
      return WriteFileAtomic(&files, path, "secret").ok();
    };
    ASSERT_TRUE(write("/d/old"));
    config.previous_master_key = std::exchange(config.master_key, {"file", "/d/b"});
    fs.StopBefore(fs.operations() + 1 + run / 4);
    const bool written = write("/d/new");
    fs.StopNoMore();
    fs.Crash();

    if (written) config.previous_master_key = {};
    const auto ring = KeyRing::Open(&fs, &clock, "/d", config).value();
    EncryptedFiles files(&fs, ring.get());
    EXPECT_EQ(ReadFile(&files, "/d/old").value(), "secret");
    EXPECT_EQ(ReadFile(&files, "/d/new").value_or(written ? "lost" : "secret"), "secret");
    EXPECT_EQ(ReadFile(&fs, "/d/old").value().find("secret"), std::string::npos);
    EXPECT_GE(ring->size(), written ? 2u : 1u);
  }
}

// A ring with one data key, under the master key /d/a.
class UsedKeyRingTest : public testing::Test {
 protected:
  void SetUp() override {
    ASSERT_TRUE(fs_.CreateDirs("/d").ok());
    Write("/d/a", std::string(64, 'a'));
    Write("/d/b", std::string(64, 'b'));
    ASSERT_TRUE(Open("/d/a").value()->NewFileKey().ok());
    saved_ = ReadFile(&fs_, "/d/key.dict").value();
  }
  void Write(const std::string& path, const std::string& text) {
    ASSERT_TRUE(WriteFileAtomic(&fs_, path, text).ok());
  }
  absl::StatusOr<std::unique_ptr<KeyRing>> Open(const std::string& master_key) {
    return KeyRing::Open(
        &fs_, &clock_, "/d",
        {.data_encryption_method = "aes256-ctr", .master_key = {"file", master_key}});
  }

  sim::SimFileSystem fs_{Random(1)};
  sim::ManualClock clock_;
  std::string saved_;
};

TEST_F(UsedKeyRingTest, AnOldMasterKeyOpensNoLaterFile) {
  for (const char* method : {"aes256-ctr", "plaintext"}) {
    const Config change{.data_encryption_method = method,
                        .master_key = {"file", "/d/b"},
                        .previous_master_key = {"file", "/d/a"}};
    for (int start = 0; start < 2; ++start)
      EXPECT_EQ(KeyRing::Open(&fs_, &clock_, "/d", change).value()->size(), 2u);
    const std::string tag = Open("/d/b").value()->NewFileKey().value()->tag;
    Write("/d/key.dict", saved_);
    EXPECT_TRUE(absl::IsDataLoss(Open("/d/a").value()->StreamOf(tag).status())) << method;
  }
}

TEST_F(UsedKeyRingTest, ATruncatedFileIsCalledDamaged) {
  EXPECT_TRUE(absl::IsFailedPrecondition(Open("/d/b").status()));
  for (size_t cut = 1; cut <= saved_.size(); ++cut) {
    Write("/d/key.dict", saved_.substr(0, saved_.size() - cut));
    const absl::Status status = Open("/d/a").status();
    EXPECT_THAT(std::string(Message(status)), testing::HasSubstr("damaged"));
    // A file with a shorter key has these two sizes.
    EXPECT_EQ(absl::IsDataLoss(status), cut != 8 && cut != 16) << cut;
  }
}

}  // namespace
}  // namespace tikv::encryption
