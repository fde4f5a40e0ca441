#include "server/codec/key_shapes.h"

#include <gtest/gtest.h>

#include <vector>

#include "lib/base/bytes.h"
#include "lib/base/memcomparable.h"

namespace tikv::server {
namespace {

// Runs of one byte, each followed by up to two others.
std::vector<std::string> AwkwardKeys() {
  const std::vector<std::string> ends = {"", {'\0'}, "a", "\xF6", "\xF7", "\xFE", "\xFF"};
  std::vector<std::string> keys;
  for (const char run : {'\0', 'a', '\xFF'}) {
    for (const size_t length : {0, 6, 7, 8, 9, 16}) {
      for (const std::string& first : ends) {
        for (const std::string& second : ends)
          keys.push_back(std::string(length, run).append(first).append(second));
      }
    }
  }
  return keys;
}

TEST(KeyShapesTest, APlainBoundDividesKeysAsItsBoundDoes) {
  const std::vector<std::string> keys = AwkwardKeys();
  for (const std::string& bound : keys) {
    ASSERT_EQ(PlainBound(EncodeMemcomparable(bound)), bound);
    const std::string plain = PlainBound(bound);
    for (const std::string& key : keys)
      ASSERT_EQ(key < plain, EncodeMemcomparable(key) < bound) << Hex(key) << " " << Hex(bound);
  }
}

TEST(KeyShapesTest, AgreesWithTheDecoder) {
  for (const std::string& key : AwkwardKeys()) {
    EXPECT_TRUE(IsEncodedKey(EncodeMemcomparable(key) + "ts", 2));
    std::string_view rest = key;
    const bool decodes = DecodeMemcomparable(&rest).has_value();
    for (const size_t suffix : {0, 1})
      EXPECT_EQ(IsEncodedKey(key, suffix), decodes && rest.size() == suffix) << Hex(key);
  }
}

TEST(VersionPrefixSize, IsTheEncodedKeyWhateverFollows) {
  for (size_t size = 0; size < 20; ++size) {
    const std::string key = "z" + EncodeMemcomparable(std::string(size, '\xff'));
    for (const char* suffix : {"", "raw", "12345678", "a longer raw suffix"})
      EXPECT_EQ(VersionPrefixSize(key + suffix), key.size());
    for (size_t cut = 0; cut < key.size(); ++cut)
      EXPECT_EQ(VersionPrefixSize(key.substr(0, cut)), 0U);
  }
}

}  // namespace
}  // namespace tikv::server
