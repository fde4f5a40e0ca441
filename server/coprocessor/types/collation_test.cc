#include "server/coprocessor/types/collation.h"

#include <gtest/gtest.h>

#include <algorithm>

#include "lib/base/bytes.h"
#include "lib/env/random.h"
#include "server/coprocessor/types/charset.h"
#include "server/coprocessor/types/like_pattern.h"
#include "server/coprocessor/types/utf8.h"

namespace tikv::copr::collation_test {

constexpr int32_t kAllIds[] = {-63,  -46,  -83, -65, -47,  -309, -45, -33, -224,
                               -192, -255, -87, -28, -249, -248, 46,  63};

std::string RandomText(Random& random, const std::vector<std::string>& alphabet, size_t longest) {
  std::string text;
  for (size_t n = random.Uniform(longest + 1); n > 0; --n)
    text += alphabet[random.Uniform(alphabet.size())];
  return text;
}

TEST(Utf8, EveryInvalidByteIsACharacter) {
  const std::pair<std::string_view, size_t> cases[] = {
      {"\xC0\x80", 2}, {"\xE0\x9F\xBF", 3}, {"\xED\xA0\x80", 3}, {"\xF4\x90\x80\x80", 4},
      {"\xE4\xB8", 2}, {"12345678\xFF", 9}, {"\x80é", 2}};
  for (const auto& [text, count] : cases) {
    EXPECT_FALSE(utf8::IsValid(text)) << Hex(text);
    EXPECT_EQ(utf8::CountCharacters(text), count) << Hex(text);
  }
  EXPECT_EQ(utf8::Repair("aé中😀\uFFFD\xF0\x9F"), "aé中😀\uFFFD\uFFFD\uFFFD");
}

TEST(Utf8, FindBytesAgreesWithFind) {
  Random random(1);
  for (int i = 0; i < 3000; ++i) {
    const std::string text = RandomText(random, {"a", "b", "\xFF"}, 90);
    const std::string needle = i % 2 == 0 ? RandomText(random, {"a", "b", "\xFF"}, 6)
                                          : text.substr(random.Uniform(text.size() + 1), i % 45);
    ASSERT_EQ(utf8::FindBytes(text, needle), text.find(needle)) << i;
  }
}

// The expected keys are TiDB's WEIGHT_STRING.
TEST(Collation, SortKeys) {
  const std::string_view texts[] = {"a B ", "ßé", "中€😀", "\x01\uE78D\u3300",
                                    "a\xFF"
                                    "bc"};
  const std::pair<int32_t, std::string_view> cases[] = {
      {-45, "004100200042 00530045 4E2D20ACFFFD 0001E78D3300 0041 "},
      {-224, "0E3302090E4A 0FEA0FEA0E8B FB40CE2D0E23FFFD FBC1E78D1E521E6B0E0B1E65 0E33 "},
      {-255, "1C4702091C600209 1E711E711CAA FB40CE2D1C2A15FB FBC1E78D3D5A3D741C0E3D6E 1C47 "},
      {-87, "612042 3FA8A6 D6D03F3F 013F3F 613F "},
      {-28, "412042 3F82C3 D3213F3F 013F3F 41 "},
      {-249, "612042 81308938A8A6 D6D0A2E39439FC36 0184318236008139D634 618431A4376263 "},
      {-248, "412042 FF000058FF000043 FFA09BC1A2E3FF03D848 01A6D9FF002FA2 41 "},
  };
  for (const auto& [id, expected] : cases) {
    std::string keys, buffer = "stale";
    for (const std::string_view text : texts)
      keys += Hex(Collation::Find(id)->SortKey(text, &buffer)) + " ";
    EXPECT_EQ(keys, expected) << id;
  }
}

TEST(Collation, ComparesAsItsSortKeysDo) {
  const std::vector<std::string> alphabet = {"a",  "A",  " ",      "\t", "s", "ß", "é",
                                             "中", "啊", "\u0301", "㍻", "😀", "😁"};
  Random random(2);
  for (const int32_t id : kAllIds) {
    const Collation& collation = *Collation::Find(id);
    for (int i = 0; i < 500; ++i) {
      const std::string a = RandomText(random, alphabet, 3), b = RandomText(random, alphabet, 3);
      std::string x, y;
      const int by_key = collation.SortKey(a, &x).compare(collation.SortKey(b, &y));
      ASSERT_EQ(std::clamp(collation.Compare(a, b), -1, 1), std::clamp(by_key, -1, 1))
          << id << " " << a << "," << b;
    }
  }
}

TEST(Collation, CaseInsensitiveComparisonStopsAtAnInvalidByte) {
  for (const int32_t id : kAllIds) {
    const Collation& collation = *Collation::Find(id);
    EXPECT_EQ(collation.Compare("a\xFF", "azz") == 0, collation.ignores_case()) << id;
    EXPECT_LT(collation.Compare("a\xFF", "b"), 0) << id;
  }
}

TEST(Collation, SaysWhatItsIndexKeysHold) {
  std::string bin;
  for (const int32_t id : kAllIds) {
    if (Collation::Find(id)->is_bin()) bin += std::to_string(id) + " ";
  }
  EXPECT_EQ(bin, "-63 -46 -83 -65 -47 -309 46 63 ");
  EXPECT_EQ(Collation::Find(28)->charset(), Charset::kGbk);
  EXPECT_EQ(Collation::Find(-8), nullptr);
  EXPECT_EQ(Collation::Find(INT32_MIN), nullptr);
}

TEST(Charset, ChineseEncodingsRoundTrip) {
  size_t in_gbk = 0;
  for (char32_t code = 0; code <= 0x10FFFF; code += code < 0x10000 ? 7 : 1009) {
    if (code >= 0xD800 && code < 0xE000) continue;
    std::string text;
    utf8::Append(code, &text);
    for (const Charset charset : {Charset::kGbk, Charset::kGb18030}) {
      std::string encoded, decoded;
      if (!EncodeCharset(charset, text, &encoded).empty() && charset == Charset::kGbk) continue;
      in_gbk += charset == Charset::kGbk;
      ASSERT_TRUE(DecodeCharset(charset, encoded, &decoded) && decoded == text) << Hex(text);
    }
  }
  EXPECT_GT(in_gbk, 20902 / 7);
}

// The definition of LIKE, with '\\' as the escape character.
bool NaiveLike(const Collation& collation, std::u32string_view text, std::u32string_view pattern) {
  if (pattern.empty()) return text.empty();
  if (pattern[0] == '%') {
    return NaiveLike(collation, text, pattern.substr(1)) ||
           (!text.empty() && NaiveLike(collation, text.substr(1), pattern));
  }
  const bool any = pattern[0] == '_';
  if (pattern[0] == '\\' && pattern.size() > 1) pattern.remove_prefix(1);
  return !text.empty() && (any || collation.SameCharacter(text[0], pattern[0])) &&
         NaiveLike(collation, text.substr(1), pattern.substr(1));
}

TEST(LikePattern, AgreesWithTheDefinition) {
  Random random(3);
  for (const int32_t id : {-63, -46, -45, -224, -249}) {
    const Collation& collation = *Collation::Find(id);
    const auto units = [&](std::string_view text) {
      std::u32string all;
      if (collation.like_unit() == LikeUnit::kByte) {
        for (const uint8_t byte : text) all += byte;
      } else {
        while (!text.empty()) all += utf8::Take(&text).code;
      }
      return all;
    };
    LikePattern like(collation);
    for (int i = 0; i < 4000; ++i) {
      const std::string pattern =
          RandomText(random, {"a", "a", "%", "%", "%", "_", "\\", "é", "\xA9"}, 5);
      const std::string text = RandomText(random, {"a", "a", "a", "A", "%", "\\", "é", "\xC3"}, 5);
      like.Compile(pattern, '\\');
      ASSERT_EQ(like.Matches(text), NaiveLike(collation, units(text), units(pattern)))
          << id << " " << text << " LIKE " << pattern;
    }
  }
}

TEST(LikePattern, RationsOnlyQuadraticWork) {
  const std::string text(3000, 'a');
  LikePattern like(*Collation::Find(-46), 0);
  std::string many_wildcards;
  for (int i = 0; i < 500; ++i) many_wildcards += "%a_";
  like.Compile(many_wildcards + "b", '\\');
  EXPECT_EQ(like.Matches(text), false);
  like.Compile("%" + std::string(1500, 'a') + "b%", '\\');
  EXPECT_EQ(like.Matches(text), false);
  like.Compile("%_" + std::string(1500, 'a') + "b%", '\\');
  EXPECT_EQ(like.Matches(text), std::nullopt);
}

}  // namespace tikv::copr::collation_test
