// Tests of the string, pattern and hash functions.
#include "server/coprocessor/expr/from_binary.h"
#include "server/coprocessor/expr/regexp.h"
#include "server/coprocessor/expr/testing.h"
#include "server/coprocessor/types/json_text.h"

namespace tikv::copr::string_functions_test {

constexpr int32_t kBinary = -63, kGeneralCi = -45, kUnicodeCi = -224, k0900 = -255, kGbk = -87,
                  kGb18030 = -249;

// An argument, written as a plain value.
struct Arg : TestArg {
  Arg(TestArg value) : TestArg(std::move(value)) {}
  Arg(const char* text) : TestArg(Text(text)) {}
  Arg(int number) : TestArg(Int(number)) {}
};

std::string Outcome(std::string_view name, std::initializer_list<Arg> args, int32_t collation = -46,
                    const Session& session = {}) {
  return Evaluate(name, TextType(collation), {args.begin(), args.end()}, session);
}

void Expect(std::string_view expected, std::string_view name, std::initializer_list<Arg> args,
            int32_t collation = -46) {
  std::string call;
  for (const Arg& arg : args) call += " " + arg->Describe().substr(0, 40);
  EXPECT_EQ(Outcome(name, args, collation), expected) << name << call;
}

TEST(StringFunctions, MeasureAndCompare) {
  Expect("5", "Length", {"é中"});
  Expect("40", "BitLength", {"é中"});
  Expect("5", "CharLength", {"é中"});
  Expect("4", "CharLengthUTF8", {"é中\xE4\xB8"});
  Expect("195", "ASCII", {"é"});
  Expect("0", "ASCII", {""});
  Expect("-1", "Strcmp", {"a", "z"});
  Expect("0", "Strcmp", {"é ", "E"}, kGeneralCi);
  Expect("2", "FieldString", {"a", Null(), "A", "a"}, kGeneralCi);
  Expect("0", "FieldInt", {Null(), Null()});
  Expect("2", "FieldInt", {7, 1, 7});
  Expect("1", "FieldReal", {Real(0.0), Real(-0.0)});
}

TEST(StringFunctions, Build) {
  Expect("ab中", "Concat", {"a", "", "b中"});
  Expect("NULL", "Concat", {"a", Null()});
  Expect(",a,", "ConcatWS", {",", Null(), "", "a", Null(), ""});
  Expect("NULL", "ConcatWS", {Null(), "a"});
  Expect("b", "Elt", {2, Null(), "b"});
  Expect("NULL", "Elt", {-1, "a"});
  Expect("NULL", "Elt", {2, "a"});
  Expect("FFFFFFFFFFFFFFFE", "HexIntArg", {-2});
  Expect("0AC3A9", "HexStrArg", {"\né"});
  Expect("\ta ", "LTrim", {"  \ta "});
  Expect("", "LTrim", {"  "});
  Expect(" a\t", "RTrim", {" a\t  "});
  Expect("xyxyaA", "Replace", {"aaaaaA", "aa", "xy"}, kGeneralCi);
  Expect("a", "Replace", {"a", "", "x"});
  Expect("\xA9\xC3z", "Reverse", {"zé"});
  Expect("😀中éz", "ReverseUTF8", {"zé中😀"});
  Expect("z\uFFFD", "ReverseUTF8", {"\xFFz"});
  Expect("   ", "Space", {3});
  Expect("", "Space", {-3});
}

TEST(StringFunctions, Slice) {
  Expect("\xA9", "Right", {"zé", 1});
  Expect("é中", "RightUTF8", {"zé中", 2});
  Expect("", "RightUTF8", {"zé中", Int(INT64_MIN)});
  Expect("bc", "Substring2Args", {"abc", -2});
  Expect("", "Substring2Args", {"abc", -4});
  Expect("", "Substring2ArgsUTF8", {"abc", 0});
  Expect("\uFFFD", "Substring2ArgsUTF8", {"z\xFF", 2});
  Expect("\xC3", "Substring3Args", {"zé", 2, 1});
  Expect("é中", "Substring3ArgsUTF8", {"zé中😀", -3, 2});
  Expect("abc", "Substring3ArgsUTF8", {"abc", 1, Int(INT64_MAX)});
  Expect("", "Substring3ArgsUTF8", {"abc", 2, Int(INT64_MAX)});
}

TEST(StringFunctions, ChangeCase) {
  Expect("@AZ[`AZ{", "UpperUTF8", {"@AZ[`az{"});
  Expect("@az[`az{", "LowerUTF8", {"@AZ[`az{"});
  Expect("ÀßǄⱯ\uFFFD", "UpperUTF8", {"àßǆɐ\xFF"});
  Expect("iⱥ", "LowerUTF8", {"İȺ"});
  Expect("àⅠА", "UpperUTF8", {Text("àⅰа", kGbk)});
  Expect("µŸǅ", "UpperUTF8", {Text("µÿǅ", kGb18030)});
  Expect("aB", "Upper", {"aB"});
  Expect("aB", "Lower", {"aB"});
}

TEST(StringFunctions, LimitTheirResults) {
  Session small = {.max_allowed_packet = 3};
  EXPECT_EQ(Outcome("Concat", {"ab", "cd"}, -46, small), "NULL warning 1301");
  EXPECT_EQ(Outcome("ConcatWS", {"--", "a", "b"}, -46, small), "NULL warning 1301");
  small.flags = Session::kInInsert;
  EXPECT_EQ(Outcome("Space", {4}, -46, small), "error 1301");
  Expect("NULL", "Space", {(1 << 24) + 1});
  const TestArg big = Text(std::string(20'000, 'a'));
  Expect("error 1041", "Replace", {big, "a", big});
}

TEST(StringFunctions, ConvertCharacterSets) {
  Expect("z\xD6\xD0", "ToBinary", {Text("z中", kGbk)});
  Expect("error 1300", "ToBinary", {Text("€", kGbk)});
  Expect("\xA8\xBC\xA2\xE3\x94\x39\xFC\x36", "ToBinary", {Text("ḿ€😀", kGb18030)});
  Expect("z中", "FromBinary", {Text("z\xD6\xD0", kBinary)}, kGbk);
  Expect("😀", "FromBinary", {Text("\x94\x39\xFC\x36", kBinary)}, kGb18030);
  Expect("\xFF", "FromBinary", {Text("\xFF", kBinary)}, -47);
  for (const int32_t collation : {-46, -65, kGbk, kGb18030}) {
    for (const char* bytes : {"\xD6", "\x80z", "\x94\x39\xFC", "\xFE\x39\xFE\x39"}) {
      Expect("error 3854", "FromBinary", {Text(bytes, kBinary)}, collation);
    }
  }
}

// A request for tests that look at messages or at several evaluations.
class StringRequest : public testing::Test {
 protected:
  const Column& EvalOneRow(Expression& expression) {
    return expression.Eval(batch_, batch_.selected);
  }

  sim::ManualClock clock_;
  EvalContext context_{{}, &clock_, 1, size_t{64} << 20};
  TestBatch batch_{{}};
};

TEST_F(StringRequest, InvalidBytesAreOnlyAWarningInACast) {
  std::vector<ExpressionPtr> args;
  args.push_back(MakeConstant(*Text("a\xFF-12345")->constant(), TextType(kBinary)));
  const ExpressionPtr call =
      MakeCall(&context_, *FindSignature("FromBinary"), TextType(), std::move(args));
  MarkAsCastOperand(*call);
  EXPECT_TRUE(EvalOneRow(*call).null(0));
  EXPECT_EQ(context_.warnings().at(0).message,
            R"(Cannot convert string 'a\xFF-123...' from binary to utf8mb4)");
}

TEST(PatternFunctions, Like) {
  Expect("1", "LikeSig", {"a中c", "a_c", '\\'});
  Expect("0", "LikeSig", {"a中c", "a_c", '\\'}, kBinary);
  Expect("0", "LikeSig", {"a中c", "a_c", '\\'}, kGb18030);
  Expect("0", "LikeSig", {"a ", "a", '\\'});
  Expect("1", "LikeSig", {"a_", "%|_", '|'});
  Expect("0", "LikeSig", {"ab", "a%", '%'});
  Expect("1", "LikeSig", {"xÉ😀", "%e😁", '\\'}, kGeneralCi);
  Expect("0", "LikeSig", {"😀", "😁", '\\'}, kUnicodeCi);
  Expect("0", "LikeSig", {"ß", "ss", '\\'}, k0900);
  Expect("NULL", "LikeSig", {"a", Null(), '\\'});
}

TEST(PatternFunctions, RegexpLike) {
  Expect("0", "RegexpLikeSig", {"É", "é"});
  Expect("1", "RegexpLikeSig", {"É", "é"}, kGeneralCi);
  Expect("0", "RegexpLikeSig", {"É", "é", "ic"}, kGeneralCi);
  Expect("1", "RegexpLikeSig", {"a\nb\nc", "^b.c", "ms"});
  Expect("1", "RegexpLikeSig", {"a\xFFz", "^a.z$"});
  Expect("0", "RegexpLikeSig", {"aéb", "\\B"});
  Expect("1", "RegexpLikeSig", {"P\\C(?<", R"([](?<]*P\Q\C(?<\E)"});
  Expect("1", "RegexpLikeSig", {"éa中é", R"(^\p{Lowercase_Letter}\p{ASCII}\p{han}[\p{^ascii}]$)"});
  Expect("NULL", "RegexpLikeSig", {"a", "(", Null()});
  Expect("error 1139", "RegexpLikeSig", {"a", "a", "x"});
  for (const char* pattern : {"", "(", "\\C", "\xFF", "\\p{", "\\p{}", "((a{1000}){1000}){1000}"}) {
    Expect("error 1139", "RegexpLikeSig", {"a", pattern});
  }
}

TEST(PatternFunctions, RegexpSearchAndReplace) {
  Expect("中3", "RegexpSubstrSig", {"é1中2中3", ".\\d", 2, 2});
  Expect("\xFFz", "RegexpSubstrSig", {"\xFE\xFFz\xFD", ".z"});
  Expect("NULL", "RegexpSubstrSig", {"a", "a", 1, Int(INT64_MAX)});
  Expect("", "RegexpSubstrSig", {"", "a*"});
  Expect("error 1139", "RegexpSubstrSig", {"é", "a", 2});
  Expect("5", "RegexpInStrSig", {"é中é中", "中", 2, 2, 1});
  Expect("0", "RegexpInStrSig", {"a", "b"});
  Expect("error 1139", "RegexpInStrSig", {"a", "a", 0});
  Expect("error 1139", "RegexpInStrSig", {"a", "a", 1, 1, 2});
  Expect("-h-é-", "RegexpReplaceSig", {"hé", "x*", "-"});
  Expect("-b-c-", "RegexpReplaceSig", {"baac", "a*", "-"});
  Expect("axa", "RegexpReplaceSig", {"aaa", "^a", "x", 2});
  Expect("ab ba\\n", "RegexpReplaceSig", {"ab ab", "(?<x>a)(b)", R"(\2\1\\\n\)", 1, 2});
  Expect("[]", "RegexpReplaceSig", {"b", "(a)?b", "[\\1]"});
  Expect("b", "RegexpReplaceSig", {"b", "a", "\\1"});
  Expect("error 1139", "RegexpReplaceSig", {"a", "a", "\\1"});
}

TEST(PatternFunctions, RegexpLimits) {
  std::string classes;
  for (size_t i = 0; i <= Regexp::kMaxUnicodeClasses; ++i) classes += "\\pZ";
  Expect("error 1041", "RegexpLikeSig", {"a", Text(classes)});
  Expect("error 1041", "RegexpLikeSig",
         {"a", Text(std::string(Regexp::kMaxPatternBytes + 1, 'a'))});
  Expect("error 1041", "RegexpLikeSig",
         {Text(std::string(1 << 20, 'a')), "[ab]{1000}[ac]{1000}[ad]{1000}"});
}

TEST_F(StringRequest, RegexpReplaceStaysWithinTheMemoryLimit) {
  const TestArg big = Text(std::string(1000, 'a'));
  std::vector<ExpressionPtr> args;
  for (const TestArg& arg : {big, Text("a"), big})
    args.push_back(MakeConstant(*arg->constant(), TextType()));
  context_.Charge(context_.memory_limit() - (1 << 20));
  EvalOneRow(*MakeCall(&context_, *FindSignature("RegexpReplaceSig"), TextType(), std::move(args)));
  ASSERT_TRUE(context_.failed());
  EXPECT_EQ(context_.error().code, ErrorCode::kOutOfResources);
}

TEST_F(StringRequest, RegexpReplaceReportsAMissingGroupInFull) {
  std::vector<ExpressionPtr> args;
  for (const char* arg : {"a", "a", "\\1"})
    args.push_back(MakeConstant(*Text(arg)->constant(), TextType()));
  EvalOneRow(*MakeCall(&context_, *FindSignature("RegexpReplaceSig"), TextType(), std::move(args)));
  ASSERT_TRUE(context_.failed());
  EXPECT_TRUE(context_.error().message.ends_with("out of range' from regexp' from regexp"));
}

TEST_F(StringRequest, RegexpGivesUpOnASlowBatch) {
  Regexp regexp(&context_, false);
  regexp.StartBatch();
  ASSERT_TRUE(regexp.Compile("a.*b|a", ""));
  const std::string text(2000, 'a');
  regexp.Search(text);
  clock_.Advance(2 * Regexp::kMaxBatchTime);
  EXPECT_FALSE(regexp.Next(2000));
  ASSERT_TRUE(context_.failed());
  EXPECT_EQ(context_.error().message,
            "Got error 'Timeout exceeded in regular expression match' from regexp");
}

TEST_F(StringRequest, LongWorkOnOneRowStopsAtTheDeadline) {
  const TestArg text = Text(std::string(1 << 20, 'a'));
  std::string array = "[0";
  for (int i = 0; i < 100'000; ++i) array += ",0";
  const auto parse = [&](const std::string& document) {
    JsonBuilder builder(context_);
    return Value(builder.Finish(ParseJson(builder, document)).value(), {.type = SqlType::kJson});
  };
  const TestArg json = parse(array + "]"), one = parse("1");
  context_.set_deadline(clock_.Now());
  for (const auto& [name, given] :
       std::map<std::string, std::vector<TestArg>>{{"LikeSig", {text, Text("%_b"), Int(0)}},
                                                   {"RegexpLikeSig", {text, Text("a.*b")}},
                                                   {"JsonExtractSig", {json, Text("$[*].x")}},
                                                   {"JsonContainsSig", {json, one}}}) {
    std::vector<ExpressionPtr> args;
    for (const TestArg& arg : given) args.push_back(MakeConstant(*arg->constant(), arg->type()));
    const FieldType type{.type = name == "JsonExtractSig" ? SqlType::kJson : SqlType::kBigInt};
    EvalOneRow(*MakeCall(&context_, *FindSignature(name), type, std::move(args)));
    ASSERT_TRUE(context_.failed()) << name;
    EXPECT_EQ(context_.error().code, ErrorCode::kQueryTimeout) << name;
    context_.ForgetError();
  }
}

TEST_F(StringRequest, RegexpErrorsQuoteThePattern) {
  Regexp regexp(&context_, false);
  ASSERT_FALSE(regexp.Compile("(?<=a)>", ""));
  EXPECT_EQ(context_.error().message,
            "Got error 'error parsing regexp: invalid named capture: `(?<=a)>`' from regexp");
}

TEST(HashFunctions, Digests) {
  Expect("66ddcd97cfdeabb2f6fb8a999b4bc76f", "MD5", {"é"});
  Expect("da39a3ee5e6b4b0d3255bfef95601890afd80709", "SHA1", {""});
  Expect("54a2f7f92a5f975d8096af77a126edda7da60c5aa872ef1b871701ae", "SHA2", {"x", 224});
  const std::pair<int, std::string_view> cases[] = {
      {0, "2d711642"}, {256, "2d711642"}, {384, "d752c2c5"}, {512, "a4abd444"}, {1, "NULL"}};
  for (const auto& [bits, start] : cases)
    EXPECT_EQ(Outcome("SHA2", {"x", bits}).substr(0, 8), start);
  Expect("4278387201", "UncompressedLength", {"\x01\x02\x03\xFFx"});
  Expect("0 warning 1259", "UncompressedLength", {"abcd"});
  Expect("0", "UncompressedLength", {""});
}

TEST(HashFunctions, ReadUuids) {
  for (const char* uuid :
       {"{C232AB00-9414-11ec-b3c8-9f6bdeced846}", "URN:uuid:1ec9414c-232a-6b00-b3c8-9f6bdeced846",
        "017f22e279b07cc398c4dc0c0c07398f"}) {
    Expect("1645557742.000000", "UUIDTimestamp", {uuid});
  }
  Expect("-12219292799.999999", "UUIDTimestamp", {"00000001-0000-1000-8000-000000000000"});
  Expect("NULL", "UUIDTimestamp", {"00000001-0000-4000-8000-000000000000"});
  Expect("15", "UUIDVersion", {"00000001-0000-f000-8000-000000000000"});
  for (const char* text :
       {"", "000000010-000-f000-8000-000000000000", "0000000g0000f0008000000000000000"}) {
    Expect("error 1411", "UUIDVersion", {text});
  }
}

TEST_F(StringRequest, NewUuidsDifferAndHoldTheTime) {
  const ExpressionPtr call = MakeCall(&context_, *FindSignature("UUID"), TextType(), {});
  const std::string_view first = EvalOneRow(*call).get<std::string_view>(0);
  EXPECT_NE(first, EvalOneRow(*call).get<std::string_view>(0));
  Expect("1", "UUIDVersion", {Text(first)});
  Expect(fmt::format("{}.000000", clock_.Wall().seconds()), "UUIDTimestamp", {Text(first)});
}

}  // namespace tikv::copr::string_functions_test
