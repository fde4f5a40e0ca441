#include "operator/kube/informer.h"

#include <gtest/gtest.h>

#include "lib/base/status.h"
#include "operator/kube/testing/test_cluster.h"

namespace tikv_operator::kube {
namespace {

using tikv::http::Response;
using tikv::http::RestRequest;

// As slim as an object can be.
struct Item {
  std::string name, colour;
  static absl::StatusOr<Item> Parse(const Json& object) {
    Item item{TextAt(object, {"metadata", "name"}), TextAt(object, {"data", "colour"})};
    if (item.colour == "broken") return tikv::InvalidArgument("no colour");
    return item;
  }
};

class InformerTest : public ::testing::Test {
 protected:
  InformerTest() { Expect("a", "red"); }
  ~InformerTest() override { reflector_.reset(); }

  void Start() {
    reflector_ = std::make_unique<Reflector>(
        Reflector::Ports{
            &cluster_.client, strand_.get(), cluster_.machine.clock(), &cluster_.random, {}},
        Selection{&api::kConfigMaps, "", "managed=yes"}, &informer_);
    strand_->Post([this] { reflector_->Start(); });
    Run(std::chrono::milliseconds(10));
  }
  void Run(tikv::Duration d) { cluster_.scheduler.RunFor(d); }

  // Puts it and remembers what the cache must show.
  void Expect(const std::string& name, const std::string& colour) {
    cluster_.server.objects().Put(
        api::kConfigMaps, TestCluster::Object(api::kConfigMaps, name,
                                              {{"metadata", {{"labels", {{"managed", "yes"}}}}},
                                               {"data", {{"colour", colour}}}}));
    expected_[name] = colour;
  }
  void ExpectGone(const std::string& name) {
    cluster_.server.objects().Delete(TestCluster::Ref(api::kConfigMaps, name), true);
    expected_.erase(name);
  }
  std::map<std::string, std::string> Cached() const {
    std::map<std::string, std::string> cached;
    for (const std::string& group : informer_.Groups()) {
      for (const auto& item : informer_.InGroup(group)) cached[item->name] = item->colour;
    }
    return cached;
  }

  TestCluster cluster_;
  std::unique_ptr<tikv::Executor> strand_ = cluster_.machine.NewStrand("kube");
  std::vector<std::pair<std::string, Lane>> told_;
  Informer<Item> informer_{
      [](const Item& item) { return item.colour; },
      [this](const std::string& group, Lane lane) { told_.emplace_back(group, lane); },
      {}};
  std::unique_ptr<Reflector> reflector_;
  std::map<std::string, std::string> expected_;
};

TEST_F(InformerTest, FollowsEveryChange) {
  cluster_.server.objects().Put(api::kConfigMaps,
                                TestCluster::Object(api::kConfigMaps, "not-ours"));
  EXPECT_FALSE(informer_.synced());
  Start();
  EXPECT_TRUE(informer_.synced());
  EXPECT_EQ(Cached(), expected_);
  EXPECT_EQ(told_, (std::vector<std::pair<std::string, Lane>>{{"red", Lane::kLater}}));
  told_.clear();
  Expect("a", "blue");
  Expect("b", "blue");
  Run(std::chrono::milliseconds(10));
  EXPECT_EQ(Cached(), expected_);
  // Both the group that it left and the one that it came to.
  EXPECT_EQ(told_[0].first + told_[1].first + told_[2].first, "blueredblue");
  EXPECT_EQ(told_[0].second, Lane::kSoon);
  ExpectGone("a");
  Run(std::chrono::milliseconds(10));
  EXPECT_EQ(Cached(), expected_);
  EXPECT_EQ(informer_.Find("default", "a"), nullptr);
  EXPECT_EQ(informer_.Find("default", "b")->colour, "blue");
  EXPECT_TRUE(informer_.Has(std::to_string(cluster_.server.objects().version())));
  EXPECT_FALSE(informer_.Has(std::to_string(cluster_.server.objects().version() + 1)));
}

TEST_F(InformerTest, GoesOnAfterABrokenConnection) {
  Start();
  cluster_.server.BreakWatches();
  Expect("b", "green");
  ExpectGone("a");
  Run(std::chrono::milliseconds(100));
  EXPECT_FALSE(informer_.failing().ok());
  Run(std::chrono::seconds(2));
  EXPECT_TRUE(informer_.failing().ok()) << informer_.failing();
  EXPECT_EQ(Cached(), expected_);
  EXPECT_EQ(cluster_.server.reads(), 2) << "it listed anew";
}

TEST_F(InformerTest, ListsAnewWhenTheVersionIsForgotten) {
  Start();
  cluster_.server.BreakWatches();
  Expect("b", "green");
  ExpectGone("a");
  cluster_.server.objects().Compact();
  Run(std::chrono::seconds(1));
  // What it had stays until it is replaced.
  EXPECT_EQ(Cached(), (std::map<std::string, std::string>{{"a", "red"}}));
  Run(std::chrono::seconds(10));
  EXPECT_EQ(Cached(), expected_);
}

TEST_F(InformerTest, ListsInPagesWhereStreamsAreNotServed) {
  cluster_.server.behaviour().streams_lists = false;
  for (int i = 0; i < 250; ++i) Expect(std::to_string(i), "grey");
  Start();
  EXPECT_TRUE(informer_.synced());
  EXPECT_EQ(Cached(), expected_);
  EXPECT_EQ(cluster_.server.reads(), 1 + 3 + 1);
  Expect("new", "white");
  Run(std::chrono::milliseconds(10));
  EXPECT_EQ(Cached(), expected_);
}

TEST_F(InformerTest, LeavesTheServerAloneForAsLongAsItSays) {
  int refused = 0;
  const tikv::MonotonicTime end = cluster_.scheduler.Now() + std::chrono::seconds(25);
  cluster_.server.behaviour().before =
      [&](const RestRequest&) -> std::optional<absl::StatusOr<Response>> {
    if (cluster_.scheduler.Now() > end) return {};
    ++refused;
    Response response = Response::Json(429, R"({"message": "too many requests"})");
    response.headers.emplace_back("Retry-After", "10");
    return response;
  };
  Start();
  EXPECT_TRUE(absl::IsResourceExhausted(informer_.failing())) << informer_.failing();
  Run(std::chrono::minutes(1));
  EXPECT_TRUE(informer_.synced());
  EXPECT_LE(refused, 3);
}

TEST_F(InformerTest, TakesASilentConnectionForDead) {
  Start();
  Run(std::chrono::minutes(2));
  cluster_.server.SendBookmarks();
  Run(std::chrono::minutes(2));
  EXPECT_EQ(cluster_.server.reads(), 1);
  Run(std::chrono::minutes(2));
  EXPECT_EQ(cluster_.server.reads(), 2);
  Expect("a", "blue");
  Run(std::chrono::milliseconds(10));
  EXPECT_EQ(Cached(), expected_);
}

TEST_F(InformerTest, KeepsTheLastStateThatItCouldRead) {
  Start();
  Expect("a", "broken");
  Run(std::chrono::milliseconds(10));
  EXPECT_EQ(Cached()["a"], "red");
  cluster_.server.BreakWatches();
  cluster_.server.objects().Compact();
  Run(std::chrono::seconds(10));
  EXPECT_EQ(Cached()["a"], "red");
}

}  // namespace
}  // namespace tikv_operator::kube
