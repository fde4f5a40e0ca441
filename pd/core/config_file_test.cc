// Every setting works, is named as having no effect, or is refused: in a file and online.
#include "pd/core/config_file.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

#include "lib/base/status.h"

namespace tikv::pd {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

TEST(FileConfig, TakesOlderSpellingsAndAnyLetterCase) {
  const auto file = ReadFileConfig(R"(
    [schedule]
    disable-make-up-replica = true
    store-balance-rate = 40
    leader-schedule-policy = "SIZE"
    misspelt = 1
    [[schedule.schedulers]]
    type = "hot-region"
    disable = true
    [replication-mode]
    replication-mode = "Majority"
    dr-auto-sync.label-key = "zone"
  )",
                                   "f");
  ASSERT_TRUE(file.ok()) << file.status();
  EXPECT_FALSE(file->config.schedule().make_up);
  EXPECT_TRUE(file->config.schedule().leader_by_size);
  EXPECT_EQ(file->config.schedule().LimitOf(StoreId(1)).remove_peer, 40);
  const Config::Json& schedulers = file->config.Section("schedule").at("schedulers-v2");
  EXPECT_EQ(schedulers.size(), 4u) << "the other default ones stay";
  EXPECT_EQ(schedulers.at(0).at("disable"), true);
}

TEST(FileConfig, ErrorsNameLineKeyAndWhatIsExpected) {
  const std::pair<const char*, const char*> cases[] = {
      {"[replication]\nmax-replicas = \"3\"",
       "f:2: replication.max-replicas = \"3\": expected an integer"},
      {"[schedule]\nlow-space-ratio = 0.9\nmax-store-down-time = 5",
       "f:3: schedule.max-store-down-time = 5: expected a duration"},
      {"schedule.halt-scheduling = 1", "f:1: schedule.halt-scheduling = 1: expected true or false"},
      {"replication.isolation-level = \"zone\"", "must be one of location-labels"},
      {"[[label-property.reject-leader]]\nkey = \"zone\"", "expected lists of key and value"},
      {"replication-mode.replication-mode = \"sync\"", "invalid replication mode"},
  };
  for (const auto& [toml, error] : cases) {
    EXPECT_THAT(std::string(Message(ReadFileConfig(toml, "f").status())), HasSubstr(error));
  }
}

TEST(FileConfig, NamesValuesThatTheStoredOnesOverride) {
  const auto file =
      ReadFileConfig("replication.max-replicas = 3\nschedule.low-space-ratio = 0.8", "f");
  ASSERT_TRUE(file.ok()) << file.status();
  Config stored;
  EXPECT_THAT(file->OverriddenBy(stored), IsEmpty());
  ASSERT_TRUE(stored.Update({{"max-replicas", 5}, {"leader-schedule-limit", 9}}).ok());
  EXPECT_THAT(file->OverriddenBy(stored), ElementsAre(HasSubstr("replication.max-replicas = 3")));
}

TEST(Config, NotesChangesWithoutEffect) {
  Config config;
  Config::Notes notes;
  ASSERT_TRUE(config.UpdateSection("schedule", Config::Defaults().at("schedule"), &notes).ok());
  ASSERT_TRUE(
      config.Update({{"leader-schedule-limit", 9}, {"split-scatter-schedule-limit", 0}}, &notes)
          .ok());
  EXPECT_THAT(notes, IsEmpty());
  ASSERT_TRUE(
      config
          .Update({{"scheduler-max-waiting-operator", 9}, {"split-scatter-schedule-limit", 9}},
                  &notes)
          .ok());
  ASSERT_TRUE(config.SetTemporary({{"schedule.patrol-region-worker-count", 2}}, 1, &notes).ok());
  ASSERT_TRUE(config.SetLabelProperty("reject-peer", "set", "zone", "a", &notes).ok());
  EXPECT_THAT(notes, ElementsAre(HasSubstr("split-scatter-schedule-limit has no effect"),
                                 HasSubstr("scheduler-max-waiting-operator has no effect"),
                                 HasSubstr("patrol-region-worker-count has no effect"),
                                 HasSubstr("label-property.reject-peer has no effect")));
}

TEST(Config, RefusesWhatItCannotKeepOnline) {
  const std::pair<Config::Json, const char*> cases[] = {
      {{{"security.encryption.data-encryption-method", "aes256-ctr"}}, "cannot be changed online"},
      {{{"keyspace.pre-alloc", "a"}}, "cannot be changed online"},
      {{{"max-replica", 5}}, "not found; did you mean replication.max-replicas?"},
  };
  for (const auto& [items, error] : cases) {
    Config config;
    EXPECT_THAT(std::string(Message(config.Update(items))), HasSubstr(error));
    EXPECT_EQ(config.document(), Config::Defaults());
  }
}

TEST(Config, WarnsOfDrAutoSyncWithoutSites) {
  Config config;
  Config::Notes notes;
  ASSERT_TRUE(config.Update({{"replication-mode.replication-mode", "DR_AUTO_SYNC"}}, &notes).ok());
  EXPECT_TRUE(config.dr().enabled);
  EXPECT_THAT(notes, ElementsAre(HasSubstr("dr-auto-sync has no effect until")));
}

}  // namespace
}  // namespace tikv::pd
