#include "lib/base/boundaries.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "lib/base/bytes.h"
#include "lib/base/memcomparable.h"

namespace tikv {
namespace {

// They end around a marker, with the bytes that matter there.
std::vector<std::string> KeysAroundMarkers() {
  std::vector<std::string> keys;
  for (const std::string& head :
       {std::string(), std::string(7, '\0'), std::string("abcdefg"), std::string(7, '\xff'),
        std::string("abcdefgh\xff"
                    "1234567")}) {
    const size_t first = keys.size();
    keys.push_back(head);
    for (size_t i = first; keys[i].size() < head.size() + 3; ++i) {
      for (const char byte : {'\0', '\1', 'x', '\xf7', '\xfe', '\xff'})
        keys.push_back(keys[i] + byte);
    }
  }
  return keys;
}

TEST(BoundariesTest, RoundingKeepsAKeyBetweenDecodableOnes) {
  for (const std::string& key : KeysAroundMarkers()) {
    SCOPED_TRACE(Hex(key));
    const std::string before = DecodableBefore(key), after = DecodableAfter(key);
    ASSERT_TRUE(IsDecodable(before) && IsDecodable(after) && IsDecodable(RoundBoundary(key)));
    ASSERT_TRUE(before <= key && key <= after);
    ASSERT_EQ(before == after, IsDecodable(key));
    ASSERT_EQ(RoundBoundary(key).empty(), key.empty());
  }
}

TEST(BoundariesTest, ClientsWouldTakeTheEncodedEmptyKeyForNoBound) {
  EXPECT_FALSE(IsDecodable(EncodeMemcomparable("")));
  EXPECT_FALSE(IsDecodable(EncodeMemcomparable("a") + "suffix"));
  EXPECT_EQ(RoundBoundary(std::string(3, '\0')), EncodeMemcomparable(std::string(1, '\0')));
}

TEST(BoundariesTest, APrefixOfUpToEightBytesKeepsItsKeys) {
  for (const std::string prefix : {"a", "cache/", "tenants/"}) {
    for (const char* rest : {"", "0", "zzzzzzzzzzzz"}) {
      EXPECT_LE(RoundBoundary(prefix), prefix + rest);
      EXPECT_GT(RoundBoundary(PrefixEnd(prefix)), prefix + rest);
    }
  }
  EXPECT_EQ(RoundBoundary("tenants/a"), RoundBoundary("tenants/b"));
}

}  // namespace
}  // namespace tikv
