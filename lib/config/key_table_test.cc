#include "lib/config/key_table.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "lib/config/config.h"

namespace tikv::config {
namespace {

// A program's configuration with one key of each kind.
struct Reviewed {
  struct Log {
    std::string level = "info";
    std::string redact = "false";
    void Visit(Visitor& v) {
      v.Field("level", level, {.online = true});
      v.Field("redact", redact, {.one_of = {"false", "true", "marker"}, .or_bool = true});
    }
  } log;
  std::map<std::string, std::string> labels;

  void Visit(Visitor& v) {
    v.Section("log", log);
    v.Field("labels", labels);
  }
  absl::Status Validate() const { return absl::OkStatus(); }
  static const KeyTable& Keys() {
    static const KeyTable keys({
        Works("log.level", "least level"),
        Works("log.redact", "hides keys"),
        Works("labels", "where it is"),
        Renamed("log-level", "log.level"),
        NoEffect("cdc.{scan-speed,workers}", "there is no change feed"),
        NoEffect("prevote", "it is always on", {"true"}),
        Unsafe("encryption.method", "nothing is encrypted", {"plaintext"}),
        Renamed("cipher", "encryption.method"),
    });
    return keys;
  }
};

class KeyTableTest : public ::testing::Test {
 protected:
  // The warnings, or "error: " and the error.
  std::string Read(std::string_view text, bool strict = false) {
    const auto warnings = LoadToml(text, "f", strict, &config_);
    if (!warnings.ok()) return fmt::format("error: {}", Message(warnings.status()));
    return fmt::format("{}", fmt::join(*warnings, "\n"));
  }
  std::string Post(std::string_view json) {
    std::vector<std::string> no_effect;
    const absl::Status status = ChangeByJson(json, /*online_only=*/true, &config_, &no_effect);
    if (!status.ok()) return fmt::format("error: {}", Message(status));
    return fmt::format("{}", fmt::join(no_effect, "\n"));
  }

  Reviewed config_;
};

TEST_F(KeyTableTest, BracesExpand) {
  EXPECT_THAT(ExpandBraces("{a,b}.x{,-y}"), testing::ElementsAre("a.x", "a.x-y", "b.x", "b.x-y"));
}

TEST_F(KeyTableTest, HarmlessKeysWarnAndPassTheStrictCheck) {
  EXPECT_EQ(Read("[cdc]\nworkers = 4", true),
            "f:2: cdc.workers has no effect: there is no change feed");
  EXPECT_EQ(Read("prevote = false", true), "f:1: prevote has no effect: it is always on");
  EXPECT_EQ(Read("prevote = true\nlabels.zone = 'a'\n[cdc]\n[encryption]", true), "");
  EXPECT_EQ(Post(R"({"cdc.workers": 4})"), "cdc.workers has no effect: there is no change feed");
}

TEST_F(KeyTableTest, UnsafeValuesAreRefusedUnderEverySpelling) {
  const std::string why = "encryption.method = \"aes\" is not supported: nothing is encrypted";
  EXPECT_EQ(Read("encryption.method = 'aes'"), "error: f:1: " + why);
  EXPECT_EQ(Read("cipher = 'aes'"), "error: f:1: " + why);
  EXPECT_EQ(Post(R"({"log.level": "warn", "encryption.method": "aes"})"), "error: " + why);
  EXPECT_EQ(config_.log.level, "info");
  EXPECT_EQ(Read("encryption.method = 'PlainText'"), "");
  EXPECT_EQ(Read("encryption = true"), "error: f:1: encryption = true: expected a table");
}

TEST_F(KeyTableTest, MisspeltKeysGetASuggestion) {
  EXPECT_EQ(Read("log.levle = 1"), "f:1: unknown key log.levle; did you mean log.level?");
  EXPECT_EQ(Read("[cdk]\nscan_speed = 1", true),
            "error: f:2: unknown key cdk.scan_speed; did you mean cdc.scan-speed?");
  EXPECT_EQ(Read("workers = 1"), "f:1: unknown key workers; did you mean cdc.workers?");
  EXPECT_EQ(Read("'log.level' = 1"), "f:1: unknown key \"log.level\"; did you mean log.level?");
  EXPECT_EQ(Read("[something]"), "f:1: unknown key something");
  EXPECT_EQ(Post(R"({"log.leve": 1})"), "error: unknown key log.leve; did you mean log.level?");
}

TEST_F(KeyTableTest, OlderSpellingsWorkButYieldToTheNewOne) {
  EXPECT_EQ(Read("log-level = 'warn'", true), "");
  EXPECT_EQ(config_.log.level, "warn");
  EXPECT_EQ(Read("log-level = 'warn'\nlog.level = 'error'"),
            "f:1: log-level has no effect: log.level is set too");
  EXPECT_EQ(config_.log.level, "error");
  EXPECT_EQ(Post(R"({"log_level": "debug"})"), "");
  EXPECT_EQ(*PutIntoToml("", R"({"log_level": "debug"})", config_), "[log]\nlevel = \"debug\"\n");
}

TEST_F(KeyTableTest, ASwitchMayHaveFurtherPositions) {
  EXPECT_EQ(Read("log.redact = true"), "");
  EXPECT_THAT(ToToml(config_), testing::HasSubstr("redact = true\n"));
  EXPECT_EQ(Read("log.redact = 'MARKER'"), "");
  EXPECT_THAT(ToToml(config_), testing::HasSubstr("redact = \"marker\"\n"));
}

TEST_F(KeyTableTest, TheReferenceHasEveryRuleAndMustMatchTheFields) {
  std::vector<KeyInfo> fields = ListKeys(config_);
  const std::string page = *Reviewed::Keys().Reference(fields);
  for (const char* row : {"| `log.level` | `\"info\"` | yes | least level |\n",
                          "| `encryption.method` | `plaintext` | nothing is encrypted |\n",
                          "| `log-level` | `log.level` |\n",
                          "| `cdc.{scan-speed, workers}` |  | there is no change feed |\n"}) {
    EXPECT_THAT(page, testing::HasSubstr(row));
  }
  fields.back().key = "new";
  EXPECT_EQ(Message(Reviewed::Keys().Reference(fields).status()), "new has no rule");
  fields.pop_back();
  EXPECT_EQ(Message(Reviewed::Keys().Reference(fields).status()),
            "labels is said to work, but nothing reads it");
}

}  // namespace
}  // namespace tikv::config
