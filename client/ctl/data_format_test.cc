#include "client/ctl/data_format.h"

#include <gtest/gtest.h>

namespace tikv::client {
namespace {

TEST(DataFormat, PrintableEscapesWhatATerminalWouldObey) {
  EXPECT_EQ(Printable("plain text"), "plain text");
  EXPECT_EQ(Printable("\x1b[2J\n\\"), "\\x1b[2J\\x0a\\x5c");
  EXPECT_EQ(Printable(std::string_view("\0\xff", 2)), "\\x00\\xff");
}

TEST(DataFormat, NoPrintedKeySilentlyNamesAnother) {
  for (int byte = 0; byte < 256; ++byte) {
    const std::string key = std::string(1, static_cast<char>(byte)) + "x00",
                      printed = Printable(key);
    EXPECT_EQ(DataFormat().ParseKey(printed).value_or(key), key);
    EXPECT_EQ(ParseTypedKey(printed, /*hex=*/false).value_or(key), key);
    EXPECT_EQ(DataFormat{.escapes = Escapes::kDecoded}.ParseKey(printed).value(), key);
    EXPECT_EQ(DataFormat{.escapes = Escapes::kLiteral}.ParseKey(printed).value(), printed);
    EXPECT_EQ(DataFormat().ParseValue(printed).value(), printed);
  }
  for (const char* never_printed : {R"(C:\temp)", R"(\x41)", R"(\x0)"})
    EXPECT_EQ(DataFormat().ParseKey(never_printed).value(), never_printed);
}

}  // namespace
}  // namespace tikv::client
