// What RawStorage is made of: checksum, layout of values, latches.
#include <gtest/gtest.h>

#include <optional>
#include <string>

#include "server/storage/raw/checksum.h"
#include "server/storage/raw/raw_codec.h"
#include "server/storage/scheduler/latches.h"

namespace tikv::server {
namespace {

TEST(Crc64, MatchesThePublishedCheckValue) {
  EXPECT_EQ(Crc64(0, "123456789"), 0x995DC9BBDF1939FAu);
  EXPECT_EQ(Crc64(Crc64(0, "1234"), "56789"), 0x995DC9BBDF1939FAu);
}

TEST(RawCodec, LayoutIsByteExact) {
  using std::string_literals::operator""s;
  const RawCodec ttl(ApiVersion::kV1Ttl);
  EXPECT_EQ(ttl.Value("v", 258), "v\0\0\0\0\0\0\1\2"s);
  const RawCodec v2(ApiVersion::kV2);
  EXPECT_EQ(v2.Value("v", 0), "v\0"s);
  EXPECT_EQ(v2.Value("v", 1), "v\0\0\0\0\0\0\0\1\1"s);
  EXPECT_EQ(v2.Key("r\0\0\0abcd"s),
            "r\0\0\0abcd\xFF"s + std::string(8, '\0') + "\xF7" + std::string(8, '\xFF'));
  std::string buffer;
  EXPECT_EQ(v2.UserKey(v2.Key("r\0\0\0abcd"s), &buffer), "r\0\0\0abcd"s);
  EXPECT_FALSE(v2.UserKey("short", &buffer).has_value());
  EXPECT_TRUE(v2.Decode("v\2"s)->deleted);
  EXPECT_FALSE(v2.Decode("").ok());
  EXPECT_FALSE(ttl.Decode("short").ok());
}

TEST(Latches, LongQueueIsNoDeepStack) {
  Latches latches(200'000);
  std::optional<Latches::Guard> first;
  ASSERT_TRUE(latches.Acquire({"a"}, [&](Latches::Guard g) { first = std::move(g); }));
  int ran = 0;
  for (int i = 0; i < 100'000; ++i) {
    ASSERT_TRUE(latches.Acquire({"a", "b"}, [&](Latches::Guard) { ++ran; }));
  }
  first.reset();
  EXPECT_EQ(ran, 100'000);
}

// As at shutdown, when a stopped pool drops the work of a command that has just got its latches.
TEST(Latches, ACallbackMayBeTheLastOwnerOfItsGuard) {
  Latches latches;
  std::optional<Latches::Guard> first;
  ASSERT_TRUE(latches.Acquire({"a"}, [&](Latches::Guard g) { first = std::move(g); }));
  ASSERT_TRUE(latches.Acquire(
      {"a"}, [kept = Latches::Guard()](Latches::Guard g) mutable { kept = std::move(g); }));
  bool ran = false;
  ASSERT_TRUE(latches.Acquire({"a"}, [&](Latches::Guard) { ran = true; }));
  first.reset();
  EXPECT_TRUE(ran);
}

TEST(Latches, WaitersAreBounded) {
  Latches latches(1);
  std::optional<Latches::Guard> first;
  ASSERT_TRUE(latches.Acquire({"a"}, [&](Latches::Guard g) { first = std::move(g); }));
  EXPECT_TRUE(latches.Acquire({"a"}, [](Latches::Guard) {}));
  EXPECT_FALSE(latches.Acquire({"a"}, [](Latches::Guard) {}));
}

}  // namespace
}  // namespace tikv::server
