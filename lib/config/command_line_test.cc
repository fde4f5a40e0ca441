#include "lib/config/command_line.h"

#include <gtest/gtest.h>

namespace tikv::config {
namespace {

struct Parsed : CommonFlags {
  std::optional<CommandLineEnd> end;
};

std::unique_ptr<Parsed> ParseWords(std::vector<std::string> words) {
  auto parsed = std::make_unique<Parsed>();
  CLI::App app{"", "server"};
  Declare(&app, parsed.get());
  words.insert(words.begin(), "server");
  std::vector<char*> argv;
  for (std::string& word : words) argv.push_back(word.data());
  parsed->end = Parse(&app, static_cast<int>(argv.size()), argv.data());
  return parsed;
}

TEST(CommandLineTest, AnEmptyValueIsNotTheNextArgument) {
  const auto parsed =
      ParseWords({"--log-file=", "--log-level=warn", "--config=", "--config-check"});
  EXPECT_FALSE(parsed->end.has_value());
  EXPECT_EQ(parsed->log_file, "");
  EXPECT_EQ(parsed->log_level, "warn");
  EXPECT_EQ(parsed->config, "");
  EXPECT_TRUE(parsed->config_check);
}

TEST(CommandLineTest, ValuesMayContainAndEndInEquals) {
  const auto parsed = ParseWords({"--log-file", "a=", "--log-level=b=", "-C", "c"});
  EXPECT_FALSE(parsed->end.has_value());
  EXPECT_EQ(parsed->log_file, "a=");
  EXPECT_EQ(parsed->log_level, "b=");
  EXPECT_EQ(parsed->config, "c");
}

TEST(CommandLineTest, AShortFlagMayHaveAnEqualsSign) {
  EXPECT_EQ(ParseWords({"-L=warn"})->log_level, "warn");
  EXPECT_EQ(ParseWords({"-Lwarn"})->log_level, "warn");
}

TEST(CommandLineTest, ALongFlagMayHaveOneDash) {
  const auto parsed = ParseWords({"-config-check", "-log-level=warn", "-fout.log"});
  EXPECT_FALSE(parsed->end.has_value());
  EXPECT_TRUE(parsed->config_check);
  EXPECT_EQ(parsed->log_level, "warn");
  EXPECT_EQ(parsed->log_file, "out.log");
}

TEST(CommandLineTest, AFlagWithoutAValueIsRefused) {
  const auto parsed = ParseWords({"--log-file"});
  ASSERT_TRUE(parsed->end.has_value());
  EXPECT_FALSE(parsed->end->asked);
}

}  // namespace
}  // namespace tikv::config
