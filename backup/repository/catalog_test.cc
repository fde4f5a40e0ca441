#include "backup/repository/catalog.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace tikv::client {
namespace {

using testing::ElementsAre;

uint64_t Second(uint64_t n) { return n * 1000 << 18; }

class CatalogTest : public testing::Test {
 protected:
  CatalogTest() {
    Add("a", 10);
    Add("a1", 20, "a");
    Add("a2", 30, "a1");
    Add("b", 40);
    Add("b1", 50, "b");
  }
  void Add(const std::string& name, uint64_t second, const std::string& parent = "",
           const char* part = kTxnPart) {
    Manifest backup{.name = name, .ts = Second(second), .parent = parent};
    backup.parent_ts = parent.empty() ? 0 : catalog_.complete.at(parent).ts;
    backup.parts[part].size = 1;
    catalog_.complete[name] = backup;
  }
  static std::string Names(const Chain& backups) {
    std::string names;
    for (const Manifest* backup : backups) names += backup->name + " ";
    return names;
  }
  std::string At(uint64_t second) const {
    const auto point = catalog_.Choose("", Second(second));
    return point.ok() ? Names(point->chain) : "refused";
  }
  std::string Expired(const Retention& retention, const std::string& broken = "") const {
    return Names(catalog_.Expired(retention, WallTime{60'000'000'000}, [&](const Manifest& backup) {
      return broken.find(backup.name + " ") == std::string::npos;
    }));
  }

  Catalog catalog_;
};

TEST_F(CatalogTest, ATimeIsRestoredExactlyOrRefused) {
  EXPECT_THAT(catalog_.Windows(),
              ElementsAre(Window{Second(10), Second(30)}, Window{Second(40), Second(50)}));
  EXPECT_EQ(At(10), "a ");
  EXPECT_EQ(At(21), "a a1 a2 ");
  for (const uint64_t uncovered : {9, 35, 51}) EXPECT_EQ(At(uncovered), "refused");
  Add("a1", 15, "a");  // Another backup under the name of a2's parent.
  EXPECT_EQ(At(21), "refused");
}

TEST_F(CatalogTest, ABackupWithoutFilesIsPassedOver) {
  Add("late", 25, "a1");
  const auto choose = [this](const std::string& lost) {
    return catalog_.ChooseIntact(Second(22), "", [&](const Manifest& backup) {
      return backup.name == lost ? absl::DataLossError(lost) : absl::OkStatus();
    });
  };
  EXPECT_EQ(Names(choose("").value().point.chain), "a a1 late ");
  EXPECT_EQ(Names(choose("late").value().point.chain), "a a1 a2 ");
  EXPECT_EQ(choose("a1").status(), absl::DataLossError("a1"));
}

TEST_F(CatalogTest, WholeChainsExpireButNeverTheLastGoodOne) {
  EXPECT_EQ(Expired({.keep_for = std::chrono::seconds(1)}), "a2 a1 a ");
  EXPECT_EQ(Expired({.keep_for = std::chrono::seconds(35)}), "");
  EXPECT_EQ(Expired({.keep_last = 2}), "");
  EXPECT_EQ(Expired({}, "b "), "");
  EXPECT_EQ(Expired({}, "b1 "), "");
  EXPECT_EQ(Expired({}, "a b "), "");
}

TEST_F(CatalogTest, RawDataDoesNotReplaceTransactionalData) {
  Add("c", 55, "", kRawPart);
  EXPECT_EQ(Expired({}), "a2 a1 a ");
}

TEST_F(CatalogTest, OnlyRequestedFullBackupsCount) {
  for (const auto& [name, second] : {std::pair("c", 52), {"d", 54}}) {
    Add(name, second);
    catalog_.complete[name].requested = false;
  }
  EXPECT_EQ(Expired({.keep_last = 2}), "");
  EXPECT_EQ(Expired({.keep_last = 1}), "a2 a1 a ");
  EXPECT_EQ(Expired({.keep_last = 0, .keep_for = std::chrono::seconds(1)}), "c b1 b a2 a1 a ");
}

TEST_F(CatalogTest, AFullBackupOutlivesIncrementsThatOvertookIt) {
  Add("c", 45);
  EXPECT_EQ(Expired({}), "a2 a1 a ");
  Add("d", 50);
  EXPECT_EQ(Expired({.keep_last = 2}), "a2 a1 a ") << "only b1 has the times from c to d";
}

TEST_F(CatalogTest, AChainStaysWhileOneOfItsIncrementsRuns) {
  Add("a3", 45, "a2");
  catalog_.complete.at("a3").base = catalog_.complete.at("a").Id();
  catalog_.unfinished.insert(catalog_.complete.extract("a3"));
  EXPECT_EQ(Expired({}), "");
}

TEST_F(CatalogTest, AnInterruptedRemovalIsFinished) {
  Add("a3", 40, "a2");
  catalog_.unfinished.insert(catalog_.complete.extract("a3"));
  EXPECT_EQ(Expired({}), "a2 a1 a a3 ");
}

TEST_F(CatalogTest, AMarkEndsTheWindow) {
  catalog_.marked = {catalog_.complete["a1"].Id()};
  EXPECT_EQ(catalog_.Windows().front(), (Window{Second(10), Second(10)}));
  EXPECT_EQ(At(21), "refused");
  EXPECT_EQ(Names(catalog_.Descendants("a")), "a2 a1 ");
}

TEST_F(CatalogTest, ADamagedBackupBlocksOnlyIfItMayBeTheLatest) {
  catalog_.damaged["x"] = absl::DataLossError("");
  EXPECT_FALSE(catalog_.Choose("", std::nullopt).ok());
  catalog_.announced = {catalog_.complete["b1"].Id()};
  EXPECT_TRUE(catalog_.Choose("", std::nullopt).ok());
  catalog_.announced.push_back({"x", Second(51)});
  EXPECT_FALSE(catalog_.Choose("", std::nullopt).ok());
}

TEST_F(CatalogTest, IncrementsOfAnUnreadableBackupExpireNoEarlier) {
  catalog_.complete.erase("a");
  EXPECT_EQ(Expired({.keep_last = 2}), "");
  EXPECT_EQ(Expired({.keep_for = std::chrono::seconds(35)}), "");
  EXPECT_EQ(Expired({}), "a2 a1 ");
}

TEST_F(CatalogTest, ATimeAtWhichTheClusterWasMixedHasBothHalves) {
  Add("c", 42, "", kRawPart);
  catalog_.complete["b"].only = kTxnPart;
  EXPECT_EQ(Names(catalog_.ChooseSource("", Second(45), "")->Backups()), "b b1 c ");
}

TEST_F(CatalogTest, HalvesAreCombined) {
  Add("c", 55, "", kRawPart);
  EXPECT_FALSE(catalog_.ChooseSource("", std::nullopt, "")->has_txn) << "c has all data";
  catalog_.complete["c"].only = kRawPart;
  EXPECT_EQ(Names(catalog_.ChooseSource("", std::nullopt, "")->Backups()), "b b1 c ");
  EXPECT_EQ(Names(catalog_.ChooseSource("", std::nullopt, kTxnPart)->Backups()), "b b1 ");
  EXPECT_EQ(Names(catalog_.ChooseSource("c", std::nullopt, "")->Backups()), "c ");
}

TEST_F(CatalogTest, AnyChangeToAManifestIsNoticed) {
  const std::string text = catalog_.complete["a1"].Encode();
  EXPECT_EQ(Manifest::Decode(text).value().Encode(), text);
  for (size_t i = 0; i < text.size(); ++i) {
    std::string altered = text;
    altered[i] ^= 1;
    EXPECT_FALSE(Manifest::Decode(altered).ok()) << altered;
  }
}

TEST_F(CatalogTest, TheLogAddsWhatTheBackupsLack) {
  const auto choice = [this](std::optional<uint64_t> ts) {
    const auto source = catalog_.ChooseSource("", ts, "");
    return source.ok() ? Names(source->point.chain) + std::to_string(source->log_ts / Second(1))
                       : "refused";
  };
  catalog_.log = LogIndex({{Second(25), Second(55)}});
  EXPECT_THAT(catalog_.Windows(), ElementsAre(Window{Second(10), Second(55)}));
  EXPECT_EQ(choice(std::nullopt), "b b1 55");
  EXPECT_EQ(choice(Second(35)), "a a1 a2 35");
  EXPECT_EQ(choice(Second(45)), "b b1 0");
  EXPECT_EQ(choice(Second(56)), "refused");
  catalog_.complete["b1"].last_deletion_ts = Second(46);
  EXPECT_EQ(choice(Second(45)), "b 45");
  catalog_.marked.push_back(catalog_.complete["b"].Id());
  EXPECT_EQ(choice(std::nullopt), "a a1 a2 55");
  catalog_.log = LogIndex({{Second(25), Second(52)}, {Second(53), Second(55)}});
  EXPECT_EQ(choice(std::nullopt), "refused") << "an older state than the latest";
}

TEST_F(CatalogTest, AChainStaysWhileAStandbyNeedsIt) {
  catalog_.pins = {{.ts = Second(25)}};
  EXPECT_EQ(Expired({}), "");
  catalog_.pins = {{.ts = Second(40), .loading = true}};
  EXPECT_EQ(Expired({}), "");
  catalog_.pins = {{.ts = Second(40)}};
  EXPECT_EQ(Expired({}), "a2 a1 a ");
}

TEST_F(CatalogTest, RawKeysThatAPromotionMayAbandonReplaceNone) {
  Add("raw", 5, "", kRawPart);
  Add("both", 55);
  catalog_.complete["both"].parts[kRawPart].size = 1;
  catalog_.pins = {{.ts = Second(54)}};
  EXPECT_THAT(Expired({}), testing::Not(testing::HasSubstr("raw")));
  catalog_.pins = {{.ts = Second(56)}};
  EXPECT_EQ(Expired({}), "b1 b a2 a1 a raw ");
}

TEST_F(CatalogTest, AChainThatAPromotionMayAbandonReplacesNone) {
  Add("c", 55);
  catalog_.log = LogIndex({{Second(10), Second(58)}});
  catalog_.pins = {{.ts = Second(54)}};
  EXPECT_EQ(Expired({}), "a2 a1 a ");
  EXPECT_EQ(Expired({}, "b "), "");
  catalog_.pins = {{.ts = Second(56)}};
  EXPECT_EQ(Expired({}), "b1 b a2 a1 a ");
  catalog_.complete["c"].last_deletion_ts = Second(57);
  EXPECT_EQ(Expired({}), "a2 a1 a ");
}

}  // namespace
}  // namespace tikv::client
