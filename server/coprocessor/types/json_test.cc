#include "server/coprocessor/types/json.h"

#include <gtest/gtest.h>

#include "lib/sim/manual_clock.h"
#include "server/coprocessor/types/json_text.h"

namespace tikv::copr {
namespace {

using namespace std::string_literals;

class JsonTest : public testing::Test {
 protected:
  // The bytes of the document, or "error 3140".
  std::string Binary(std::string_view text) {
    EvalContext context({}, &clock_, 1, 64 << 20);
    JsonBuilder builder(context);
    const std::optional<Json> document = builder.Finish(ParseJson(builder, text));
    if (!document) return fmt::format("error {}", static_cast<int>(context.error().code));
    return std::string(document->bytes());
  }
  std::string Reprint(std::string_view text) {
    const std::string bytes = Binary(text);
    std::string_view in = bytes;
    const std::optional<Json> document = Json::Decode(&in);
    return document && in.empty() ? document->ToString() : bytes;
  }
  std::string HashKey(std::string_view text) {
    std::string key;
    Json::FromValid(Binary(text)).AppendHashKey(&key);
    return key;
  }
  static bool Decodes(std::string_view bytes) { return Json::Decode(&bytes).has_value(); }

  sim::ManualClock clock_;
};

TEST_F(JsonTest, HasTheLayoutThatTiDBStores) {
  EXPECT_EQ(Binary(R"({"b": true, "a": "x"})"),
            "\1\2\0\0\0\x22\0\0\0\x1e\0\0\0\1\0\x1f\0\0\0\1\0\x0c\x20\0\0\0\4\1\0\0\0ab\1x"s);
}

TEST_F(JsonTest, ParsesAndPrints) {
  const std::pair<std::string_view, std::string_view> cases[] = {
      {" [1,-0 , 1.0,true,null,[],{}]\n", "[1, 0, 1.0, true, null, [], {}]"},
      {R"({"b":1,"aa":2,"b":3})", R"({"aa": 2, "b": 3})"},
      {"[18446744073709551615,18446744073709551616]",
       "[18446744073709551615, 1.8446744073709552e19]"},
      {"[1e14,1e15,1e-15,1e-16,1e-999,-0.0]",
       "[100000000000000.0, 1e15, 0.000000000000001, 1e-16, 0.0, -0.0]"},
      {R"("\u00e9\/\b\u0001\u2028<")", R"("é/\b\u0001\u2028<")"},
      {R"("\ud83d\ude00 \ud83d\u0041 \ude00")", "\"😀 \uFFFDA \uFFFD\""},
      {"\"\xff\"", "\"\uFFFD\""},
  };
  for (const auto& [text, expected] : cases) EXPECT_EQ(Reprint(text), expected);
}

TEST_F(JsonTest, RejectsBadText) {
  for (const char* text : {"",       " ",   "01",      "1.",          ".5",          "+1",
                           "1e",     "-",   "tru",     "nulll",       "[1,]",        "[,]",
                           "[1}",    "[",   "{1:2}",   R"({"a"})",    R"({"a":1,})", "1 2",
                           "\"\t\"", "\"a", R"("\x")", R"("\u12g4")", "'a'",         "1e999"}) {
    EXPECT_EQ(Binary(text), "error 3140") << text;
  }
  EXPECT_EQ(Binary("1\0"s), "error 3140");
  EXPECT_EQ(Binary("{\"" + std::string(65536, 'k') + "\":1}"), "error 8129");
}

TEST_F(JsonTest, LimitsNesting) {
  const auto nested = [](size_t n) { return std::string(n, '[') + std::string(n, ']'); };
  EXPECT_EQ(Reprint(nested(101)), nested(101));
  EXPECT_EQ(Binary(nested(102)), "error 3157");
  EXPECT_EQ(Binary(nested(10000)), "error 3157");
  EXPECT_EQ(Binary(nested(10001)), "error 3140");

  EvalContext context({}, &clock_, 1, 64 << 20);
  JsonBuilder builder(context);
  JsonValue value;
  for (int depth = 2; depth <= JsonValue::kMaxDepth + 1; ++depth) {
    value = builder.Array({&value, 1});
    EXPECT_EQ(Decodes(builder.Finish(value)->bytes()), depth <= JsonValue::kMaxDepth) << depth;
  }
}

TEST_F(JsonTest, OrdersByKindAndThenByValue) {
  const char* const ascending[] = {
      "null",  "-1",  "0.5",        "1",          "18446744073709551615", "\"\"", "\"B\"",
      "\"a\"", "{}",  R"({"a":2})", R"({"b":1})", R"({"a":0,"b":0})",     "[]",   "[1]",
      "[1,9]", "[2]", "false",      "true"};
  for (const char* const& a : ascending) {
    for (const char* const& b : ascending) {
      const int order = Json::FromValid(Binary(a)).Compare(Json::FromValid(Binary(b)));
      EXPECT_TRUE((order <=> 0) == (&a <=> &b)) << a << " " << b;
    }
  }
}

TEST_F(JsonTest, GroupsEqualNumbersTogether) {
  EXPECT_EQ(HashKey(R"({"a":[3,0]})"), HashKey(R"({"a":[3.0,0.0]})"));
  EXPECT_NE(HashKey("9007199254740993"), HashKey("9007199254740992.0"));
  EXPECT_NE(HashKey("[[1],2]"), HashKey("[[1,2]]"));
}

TEST_F(JsonTest, RejectsOffsetsThatOverlapOrPointBackwards) {
  const std::string good = Binary("[[],[]]");
  constexpr size_t kSecondOffset = 1 + 8 + 5 + 1;
  for (int offset = 0; offset < 64; ++offset) {
    std::string bytes = good;
    bytes[kSecondOffset] = static_cast<char>(offset);
    EXPECT_EQ(Decodes(bytes), bytes == good) << offset;
  }
}

TEST_F(JsonTest, WhateverDecodesIsSafeToUse) {
  const std::string good = Binary(R"({"a":[1,"xy",{"b":null}],"cd":2.5,"e":[]})");
  for (size_t i = 0; i < good.size(); ++i) {
    EXPECT_FALSE(Decodes(good.substr(0, i))) << i;
    for (const int byte : {0, 1, 3, 4, 12, 13, 15, 17, 30, 0x80, 0xff}) {
      std::vector<char> bytes(good.begin(), good.end());
      bytes[i] = static_cast<char>(byte);
      std::string_view in(bytes.data(), bytes.size());
      if (const std::optional<Json> document = Json::Decode(&in)) {
        std::string key;
        document->AppendHashKey(&key);
        EXPECT_EQ(document->Compare(*document), 0);
        EXPECT_LE(document->ToString().size(), kJsonTextExpansion * bytes.size());
      }
    }
  }
}

}  // namespace
}  // namespace tikv::copr
