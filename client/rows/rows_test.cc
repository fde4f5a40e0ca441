#include "client/rows/rows.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <random>

#include "lib/base/status.h"

namespace tikv::client {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;

struct Parsed {
  std::vector<KeyValue> rows;
  std::string error;  // With its line.
};

Parsed ReadAll(bool csv, std::string bytes, const RowOptions& options = {},
               const std::string& encoding = "") {
  const std::unique_ptr<FILE, int (*)(FILE*)> file(fmemopen(bytes.data(), bytes.size(), "r"),
                                                   fclose);
  TextFile text(file.get(), encoding);
  const auto reader = csv ? NewCsvReader(&text, options) : NewJsonReader(&text, options);
  for (Parsed parsed;;) {
    const auto row = reader->Next();
    if (!row.ok()) parsed.error = fmt::format("{}: {}", reader->line(), Message(row.status()));
    if (!row.ok() || !row->has_value()) return parsed;
    parsed.rows.push_back(**row);
  }
}

TEST(Rows, AnyBytesGoOutAndInUnchanged) {
  const std::string pieces[] = {"a",  ",",   "\"",     "\r",           "\n",          " ",
                                "\t", "é",   "\u00A0", "\xff",         {'\0'},        "\\x00",
                                "\\", "key", "value",  "\xEF\xBB\xBF", "\xED\xA0\x80"};
  std::mt19937 random(1);
  std::vector<KeyValue> rows(30'000);  // More than one chunk of the file.
  std::string csv(kCsvHeader), lines;
  for (KeyValue& row : rows) {
    for (size_t n = random() % 7; n > 0; --n)
      (random() % 2 ? row.first : row.second) += pieces[random() % std::size(pieces)];
    AppendCsvRow(row, &csv);
    AppendJsonRow(row, &lines);
  }
  for (const Parsed& parsed : {ReadAll(true, csv), ReadAll(false, lines)}) {
    EXPECT_EQ(parsed.error, "");
    EXPECT_TRUE(parsed.rows == rows);
  }
}

TEST(Rows, ConcatenatedFilesAreRefusedAtTheSecondMark) {
  const Parsed parsed = ReadAll(true, "\uFEFFkey,value\na,1\n\uFEFFb,2\n");
  EXPECT_EQ(parsed.rows.size(), 1u);
  EXPECT_TRUE(parsed.error.starts_with("3: a byte order mark")) << parsed.error;
}

TEST(Rows, AValueDoesNotSpillIntoAColumnThatIsLeftOut) {
  RowOptions options;
  options.value_column = "value";
  const Parsed parsed = ReadAll(true, "key,value,note\na,1,x\nb,1,000,\n", options);
  EXPECT_EQ(parsed.rows.size(), 1u);
  EXPECT_TRUE(parsed.error.starts_with("3: the row has 4 fields")) << parsed.error;
}

TEST(Rows, CsvAsPeopleSaveIt) {
  const std::u16string wide = u"\uFEFFkey\tvalue\r\né\t1,5\r\n";
  for (const std::string& file :
       std::vector<std::string>{"key,value\né,\"1,5\"",
                                "\xEF\xBB\xBFKey;Value\r\né;1,5\r\n;\r\n",
                                "sep=;\nvalue;key;;\r1,5;é;;\r",
                                "Prices, 2026\n\nkey , value\n é , \"1,5\" \n",
                                {reinterpret_cast<const char*>(wide.data()), 2 * wide.size()}}) {
    const Parsed parsed = ReadAll(true, file);
    EXPECT_EQ(parsed.error, "") << file;
    EXPECT_THAT(parsed.rows, ElementsAre(KeyValue("é", "1,5"))) << file;
  }
  EXPECT_THAT(ReadAll(true, "\xE9,1\n", {.no_header = true}, "windows-1252").rows,
              ElementsAre(KeyValue("é", "1")));
  EXPECT_THAT(ReadAll(true, "id,note,name\n7,x,y\n", {"ID", "name"}).rows,
              ElementsAre(KeyValue("7", "y")));
}

TEST(Rows, ABadCsvRowIsNamedByItsLine) {
  for (const auto& [row, error] : std::vector<KeyValue>{{"b", "1 of 2 fields"},
                                                        {"b,1,5", "3 fields instead of 2"},
                                                        {"b,\"1\nc,2", "not closed"},
                                                        {R"(b,"1"5")", "after its closing quote"},
                                                        {"\xE9,1", "--encoding"},
                                                        {"b ,1", "ends with a space"},
                                                        {"key,value", "a header"},
                                                        {R"(\xc3\xa9,1)", "--escaped"}}) {
    const Parsed parsed = ReadAll(true, "key,value\na,\"two\nlines\"\n" + row);
    EXPECT_THAT(parsed.error, testing::AllOf(testing::StartsWith("4: "), HasSubstr(error)));
    EXPECT_EQ(parsed.rows.size(), 1u);
  }
  EXPECT_THAT(ReadAll(true, "a,1\n").error, HasSubstr("--no-header"));
  EXPECT_THAT(ReadAll(true, "key,value,ttl\na,1,60\n").error, HasSubstr("would be lost"));
  EXPECT_THAT(ReadAll(true, "key,value,encoding\nYg==,AP8=").error, HasSubstr("2 of 3"));
}

TEST(Rows, ABadJsonLineIsNamedByItsPlace) {
  for (const auto& [line, error] :
       std::vector<KeyValue>{{R"({"key":"a",})", "column 12: unexpected '}'"},
                             {R"({"key":"a"})", "no field \"value\""},
                             {R"({"key":"a","value":{"b":[1]}})", "must be a string"},
                             {R"({"key":"a","value":"","ttl":1})", "would be lost"},
                             {R"({"key":"a","key":"b","value":""})", "twice"},
                             {R"({"key":"a","value_base64":"!"})", "base64"},
                             {"[", "jq"},
                             {"key,value", "--format csv"}}) {
    EXPECT_THAT(ReadAll(false, "\r\n" + line + "\r\n").error,
                testing::AllOf(testing::StartsWith("2: "), HasSubstr(error)));
  }
  EXPECT_THAT(
      ReadAll(false, R"({"key":"\\xc3\\xa9","value":""})", {.escapes = Escapes::kDecoded}).rows,
      ElementsAre(KeyValue("é", "")));
}

}  // namespace
}  // namespace tikv::client
