// The JSON functions and casts, and through them paths and edits.
#include "server/coprocessor/expr/testing.h"
#include "server/coprocessor/types/json_text.h"

namespace tikv::copr {
namespace {

TestArg Doc(std::string_view text) {
  sim::ManualClock clock;
  EvalContext context({}, &clock, 1, 64 << 20);
  JsonBuilder builder(context);
  return Value(builder.Finish(ParseJson(builder, text)).value(), {.type = SqlType::kJson});
}

// "NULL" is NULL, and "$..." is a path.  Anything else is a document.
std::string RunJson(std::string_view function, const std::vector<std::string>& texts) {
  std::vector<TestArg> args;
  for (const std::string& text : texts) {
    args.push_back(text == "NULL" ? Null() : text[0] == '$' ? Text(text) : Doc(text));
  }
  return Evaluate(fmt::format("Json{}Sig", function), {}, args);
}

std::string Repeated(std::string_view text, int times) {
  std::string result;
  while (times-- > 0) result += text;
  return result;
}

TEST(JsonFunctions, PathsSelect) {
  const std::string document = R"({"a": [1, [2], {"b": 3}], "b": 4, "c d": null})";
  const std::pair<std::string, std::string_view> cases[] = {
      {"$.b", "4"},
      {"$ . a [ 1 ] ", "[2]"},
      {R"($."c\u0020d")", "null"},
      {"$.z", "NULL"},
      {"$.a[3]", "NULL"},
      {"$.a[last].b", "3"},
      {"$.a[last - 2]", "1"},
      {"$.a[last-3]", "NULL"},
      {"$.b[0][last]", "4"},
      {"$.b[*]", "NULL"},
      {"$.b[0 to 5]", "[4]"},
      {"$.a[0 to last-1]", "[1, [2]]"},
      {"$.a[2].*", "[3]"},
      {R"($.a[2]."*")", "3"},
      {"$**.b", "[4, 3]"},
      {"$.a**[0]", R"([1, 2, {"b": 3}, 3])"},
  };
  for (const auto& [path, expected] : cases) {
    EXPECT_EQ(RunJson("Extract", {document, path}), expected) << path;
  }
  for (const char* path :
       {"$.", "$a", "$.1a", "$.a-b", "$[", "$[1", "$[-1]", "$[2 to 1]", "$**", "$***.a",
        "$[4294967296]", "$[last ", "$.\"a", "$.\"\\", R"($."\ud800")"}) {
    EXPECT_EQ(RunJson("Extract", {document, path}), "error 3143") << path;
  }
}

TEST(JsonFunctions, BuildEditAndSearch) {
  // The function, the expected outcome, then the arguments.
  const std::vector<std::string> cases[] = {
      {"Extract", "[2, 2]", "[1,2]", "$[1]", "$[5]", "$[1]"},
      {"Extract", "NULL", "NULL", "$ invalid"},
      {"Set", R"({"a": 2, "b": null})", R"({"a":1})", "$.a", "2", "$.b", "NULL", "$.c.d", "3"},
      {"Set", "[[true, 5], 6]", "[true]", "$[0][1]", "5", "$[9]", "6"},
      {"Set", "7", "[1]", "$", "7"},
      {"Set", "NULL", "[1]", "$[*]", "7", "NULL", "8"},
      {"Set", "error 3149", "[1]", "$[*]", "7"},
      {"Insert", R"({"a": 1, "b": 3})", R"({"a":1})", "$.a", "2", "$.b", "3"},
      {"Replace", R"({"a": 2})", R"({"a":1})", "$.a", "2", "$.b", "3"},
      {"Remove", R"([{"b": 2}])", R"([{"a":1,"b":2},null])", "$[0].a", "$[last]", "$[0][0]"},
      {"Remove", "error 3153", "[1]", "$"},
      {"ArrayAppend", "[[1, [2]], null]", "[1]", "$[0]", "[2]", "$", "NULL", "$[7]", "3"},
      {"Array", "[]"},
      {"Array", "[null, {}]", "NULL", "{}"},
      {"Object", R"({"$a": null, "$b": 3})", "$b", "1", "$a", "NULL", "$b", "3"},
      {"Object", "error 3158", "NULL", "1"},
      {"Merge", R"({"a": [1, 2], "b": 3} warning 1681)", R"({"a":1})", R"({"a":[2],"b":3})"},
      {"Merge", R"([1, {"a": 1, "b": 2}, 3] warning 1681)", "[1]", R"({"b":2})", R"({"a":1})", "3"},
      {"Merge", "NULL", "1", "NULL"},
      {"MergePatch", R"({"b": {}, "c": 3})", R"({"a":1,"c":3})", R"({"a":null,"b":{"x":null}})"},
      {"MergePatch", "[1]", "NULL", "[1]"},
      {"MergePatch", "NULL", "1", "NULL", "{}"},
      {"Length", "2", R"({"a":1,"b":[]})"},
      {"Length", "1", "[7]", "$[0]"},
      {"Length", "NULL", "[7]", "$[1]"},
      {"Length", "error 3149", "[7]", "$[0 to 0]"},
      {"Contains", "1", R"([1,[2,{"a":3,"b":4}]])", R"([{"a":3.0},1])"},
      {"Contains", "0", "1", "[1]"},
      {"Contains", "0", R"({"a":[1]})", "[1,2]", "$.a"},
      {"MemberOf", "1", "[2]", "[1,[2]]"},
      {"MemberOf", "0", "2", "[1,[2]]"},
      {"MemberOf", "1", "2", "2"},
      {"Type", "UNSIGNED INTEGER", "9223372036854775808"},
      {"ValidJson", "1", "null"},
      {"ValidString", "0", "$"},
      {"ValidOthers", "NULL", "NULL"},
  };
  for (const std::vector<std::string>& c : cases) {
    EXPECT_EQ(RunJson(c[0], {c.begin() + 2, c.end()}), c[1]) << c[0];
  }
}

TEST(JsonFunctions, UnquoteOnlyTouchesQuotedText) {
  const std::pair<std::string_view, std::string_view> cases[] = {
      {R"("a\t\u00e9\ud83d\ude00")", "a\té😀"},
      {R"(a\t")", R"(a\t")"},
      {"\"", "\""},
      {R"("a"b")", "error 3140"},
      {R"("\ud83d")", "error 1105"},
  };
  for (const auto& [text, expected] : cases) {
    EXPECT_EQ(Evaluate("JsonUnquoteSig", {}, {Text(text)}), expected);
  }
}

TEST(JsonFunctions, StayWithinTheirBounds) {
  const std::string deep = Repeated("[", 100) + "1" + Repeated("]", 100);
  EXPECT_EQ(RunJson("Array", {deep}), "error 3157");
  EXPECT_EQ(RunJson("Set", {"[]", "$[0]", deep}), "error 3157");
  EXPECT_EQ(RunJson("Set", {"[]", "$[0]", deep, "$", "1"}), "1");
  // Trying every way to spread these legs over the levels would never end.
  EXPECT_EQ(RunJson("Extract", {deep, "$" + Repeated("**[0]", 40) + ".a"}), "NULL");
  EXPECT_EQ(RunJson("Extract", {"1", "$" + Repeated("[0 to 0]", 20000)}), "[1]");
  const TestArg huge = Value(std::string_view("a"), {.type = SqlType::kChar, .length = INT32_MAX});
  EXPECT_EQ(Evaluate("CastStringAsJson", {}, {huge}), "error 1041");
}

TEST(JsonCasts, ConvertAsTiDBDoes) {
  const FieldType parse{.type = SqlType::kJson, .flags = FieldType::kParseToJson};
  const FieldType decimal{.type = SqlType::kDecimal, .length = 4, .scale = 1};
  const FieldType date{.type = SqlType::kDate}, time{.type = SqlType::kDuration, .scale = 1};
  const DateTime noon = DateTime::FromFields({2024, 2, 29}, 12, 0, 0, 250000);
  const struct {
    std::string_view name;
    FieldType type;
    TestArg arg;
    std::string_view expected;
  } cases[] = {
      {"IntAsJson", {}, Uint(UINT64_MAX), "18446744073709551615"},
      {"IntAsJson", {}, Value(int64_t{1}, {.flags = FieldType::kIsBoolean}), "true"},
      {"RealAsJson", {}, Real(2), "2.0"},
      {"DecimalAsJson", {}, Dec("1.50"), "1.5"},
      {"StringAsJson", parse, Text("[1,2]"), "[1, 2]"},
      {"StringAsJson", parse, Text("a"), "error 3140"},
      {"StringAsJson", {}, Text("[1,2]"), R"("[1,2]")"},
      {"StringAsJson", parse, Value(std::string_view("a"), {.type = SqlType::kChar, .length = 3}),
       R"("base64:type254:YQAA")"},
      {"TimeAsJson",
       {},
       Value(noon, {.type = SqlType::kDateTime}),
       R"("2024-02-29 12:00:00.250000")"},
      {"DurationAsJson", {}, Value(SqlDuration{-1000}, time), R"("-00:00:00.000001")"},
      {"StringAsJson", parse,
       Value(std::string_view("1"),
             {.type = SqlType::kVarString, .collation = Collation::Find(-46)}),
       R"("base64:type253:MQ==")"},
      {"JsonAsJson", {}, Doc("{}"), "{}"},
      {"JsonAsString", {.length = 3}, Doc("[1,2]"), "[1, warning 1406"},
      {"JsonAsInt", {}, Doc("2.5"), "2"},
      {"JsonAsInt", {}, Doc("true"), "1"},
      {"JsonAsInt", {}, Doc("null"), "0 warning 1292"},
      {"JsonAsInt", {}, Doc("9223372036854775808"), "9223372036854775807 warning 1690"},
      {"JsonAsInt", {}, Doc(R"("-99.5x")"), "-100 warning 1292"},
      {"JsonAsInt", {}, Doc(R"("25e-1")"), "3"},
      {"JsonAsInt", {}, Doc(R"("-1e999x")"), "-9223372036854775808 warning 1292 warning 1690"},
      {"JsonAsInt", {}, Doc(R"(" -1")"), "0 warning 1690"},
      {"JsonAsInt", {}, Doc(R"("")"), "0 warning 1292"},
      {"JsonAsInt", UnsignedType(), Doc(R"("1e30")"), "18446744073709551615 warning 1690"},
      {"JsonAsReal", {}, Doc(R"("1.5e1")"), "15"},
      {"JsonAsReal", {}, Doc("[1]"), "0 warning 1292"},
      {"JsonAsDecimal", decimal, Doc("1.25"), "1.3 warning 1292"},
      {"JsonAsTime", date, Doc(R"("2024-02-29 12:00:00")"), "2024-02-29"},
      {"JsonAsTime", date, Doc("20240229"), "NULL warning 1292"},
      {"JsonAsDuration", time, Doc(R"("1:02:03.45")"), "01:02:03.5"},
      {"JsonAsDuration", time, Doc(R"("x")"), "00:00:00.0 warning 1292"},
  };
  for (const auto& c : cases) {
    EXPECT_EQ(Evaluate(fmt::format("Cast{}", c.name), c.type, {c.arg}), c.expected) << c.name;
  }
  const Session insert{.flags = Session::kInInsert};
  EXPECT_EQ(Evaluate("CastJsonAsInt", {}, {Doc(R"("1x")")}, insert), "error 1292");
  EXPECT_EQ(Evaluate("CastJsonAsInt", {}, {Doc(R"("1.5x")")}, insert), "error 1690");
  EXPECT_EQ(Evaluate("CastJsonAsInt", UnsignedType(), {Doc("-1")}, insert), "error 1690");
}

}  // namespace
}  // namespace tikv::copr
