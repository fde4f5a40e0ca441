// What RawStorage is made of: checksum and layout of values.
#include <gtest/gtest.h>

#include <string>

#include "server/storage/raw/checksum.h"
#include "server/storage/raw/raw_codec.h"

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

}  // namespace
}  // namespace tikv::server
