#include "operator/kube/client.h"

#include <gtest/gtest.h>

#include "lib/base/status.h"
#include "operator/kube/status.h"
#include "operator/kube/testing/test_cluster.h"

namespace tikv_operator::kube {
namespace {

using tikv::http::Response;
using tikv::http::RestRequest;

class ClientTest : public ::testing::Test {
 protected:
  static Json ConfigMap(const std::string& name, const Json& data) {
    return TestCluster::Object(api::kConfigMaps, name, {{"data", data}});
  }
  Client& client() { return cluster_.client; }

  TestCluster cluster_;
  const ObjectRef ref_ = TestCluster::Ref(api::kConfigMaps, "a");
};

TEST(ObjectTest, Paths) {
  EXPECT_EQ(ObjectPath({&api::kPods, "n s", "a/b"}, "eviction"),
            "/api/v1/namespaces/n%20s/pods/a%2Fb/eviction");
  EXPECT_EQ(CollectionPath(api::kTikvStores, ""), "/apis/tikv.org/v1alpha2/tikvstores");
  EXPECT_EQ(ObjectPath({&api::kNodes, "", "n1"}), "/api/v1/nodes/n1");
}

TEST_F(ClientTest, AppliesAndRemovesWhatItOwns) {
  auto first = client().Apply(api::kConfigMaps, ConfigMap("a", {{"x", "1"}, {"y", "2"}}));
  ASSERT_TRUE(first.ok()) << first.status();
  // Somebody else adds a member: it is not ours to remove.
  ASSERT_TRUE(client().Merge(ref_, {{"data", {{"z", "3"}}}}).ok());
  auto second = client().Apply(api::kConfigMaps, ConfigMap("a", {{"x", "5"}}));
  ASSERT_TRUE(second.ok()) << second.status();
  EXPECT_EQ((*second)["data"], Json({{"x", "5"}, {"z", "3"}}));
  auto same = client().Apply(api::kConfigMaps, ConfigMap("a", {{"x", "5"}}));
  EXPECT_EQ((*same)["metadata"]["resourceVersion"], (*second)["metadata"]["resourceVersion"]);
}

TEST_F(ClientTest, ApplyForOneObjectDoesNotMakeAnother) {
  Json object = ConfigMap("a", {{"x", "1"}});
  object["metadata"]["uid"] = "uid-77";
  EXPECT_TRUE(absl::IsAborted(client().Apply(api::kConfigMaps, object).status()));
  EXPECT_TRUE(absl::IsNotFound(client().Get(ref_).status()));
}

TEST_F(ClientTest, ReplaceNeedsTheLatestVersion) {
  Json old = *client().Create(api::kConfigMaps, ConfigMap("a", {{"x", "1"}}));
  EXPECT_TRUE(absl::IsAlreadyExists(client().Create(api::kConfigMaps, old).status()));
  Json changed = old;
  changed["data"]["x"] = "2";
  ASSERT_TRUE(client().Replace(api::kConfigMaps, changed).ok());
  EXPECT_TRUE(absl::IsAborted(client().Replace(api::kConfigMaps, old).status()));
}

TEST_F(ClientTest, StatusIsWrittenApartAndForOneObjectOnly) {
  const ObjectRef store = TestCluster::Ref(api::kTikvStores, "s");
  Json object =
      *client().Apply(api::kTikvStores,
                      TestCluster::Object(api::kTikvStores, "s", {{"spec", {{"offline", false}}}}));
  const std::string uid = TextAt(object, {"metadata", "uid"});
  ASSERT_TRUE(client().PutStatus(store, uid, {{"id", "4"}, {"state", "Up"}}).ok());
  auto after = client().PutStatus(store, uid, {{"id", "4"}});
  ASSERT_TRUE(after.ok()) << after.status();
  EXPECT_EQ((*after)["status"], Json({{"id", "4"}}));
  EXPECT_EQ((*after)["metadata"]["generation"], 1);
  EXPECT_TRUE(absl::IsAborted(client().PutStatus(store, "another", Json::object()).status()));
}

TEST_F(ClientTest, DeletesTheVeryObjectAndHonoursFinalizers) {
  Json object = ConfigMap("a", {});
  object["metadata"]["finalizers"] = {"tikv.org/data"};
  object = *client().Create(api::kConfigMaps, object);
  EXPECT_TRUE(absl::IsAborted(client().Delete(ref_, {.uid = "another"}).status()));
  auto left = client().Delete(ref_, {.uid = TextAt(object, {"metadata", "uid"})});
  ASSERT_TRUE(left.ok()) << left.status();
  const std::string version = TextAt(*left, {"metadata", "resourceVersion"});
  ASSERT_FALSE(version.empty());
  const Json none{{"metadata", {{"finalizers", Json::array()}, {"resourceVersion", version}}}};
  ASSERT_TRUE(client().Merge(ref_, none).ok());
  EXPECT_TRUE(absl::IsNotFound(client().Get(ref_).status()));
  EXPECT_TRUE(absl::IsNotFound(client().Delete(ref_, {}).status()));
}

TEST_F(ClientTest, EvictionAsksTheBudget) {
  const Json ready{{"conditions", {{{"type", "Ready"}, {"status", "True"}}}}};
  const Json labels{{"app", "kv"}};
  for (const char* name : {"p0", "p1"}) {
    cluster_.server.objects().Put(
        api::kPods, TestCluster::Object(api::kPods, name,
                                        {{"metadata", {{"labels", labels}}}, {"status", ready}}));
  }
  cluster_.server.objects().Put(
      api::kDisruptionBudgets,
      TestCluster::Object(
          api::kDisruptionBudgets, "b",
          {{"spec", {{"maxUnavailable", 1}, {"selector", {{"matchLabels", labels}}}}}}));
  EXPECT_TRUE(client().Evict(TestCluster::Ref(api::kPods, "p0"), {}).ok());
  // The budget counts what there is: one of one may go, too.  With one gone of two it may not.
  cluster_.server.objects().Put(
      api::kPods, TestCluster::Object(api::kPods, "p0", {{"metadata", {{"labels", labels}}}}));
  const absl::Status refused = client().Evict(TestCluster::Ref(api::kPods, "p1"), {});
  EXPECT_TRUE(absl::IsResourceExhausted(refused)) << refused;
}

TEST_F(ClientTest, ListsPageByPage) {
  for (int i = 0; i < 1'203; ++i) {
    cluster_.server.objects().Put(api::kConfigMaps, ConfigMap(std::to_string(i), {}));
  }
  auto all = client().List(api::kConfigMaps, "default", "");
  ASSERT_TRUE(all.ok()) << all.status();
  EXPECT_EQ(all->size(), 1'203u);
  EXPECT_EQ(cluster_.server.reads(), 3);
}

TEST_F(ClientTest, ReadsTheTokenAgainWhenItIsRefused) {
  tikv::sim::SimFileSystem files{tikv::Random(1)};
  ASSERT_TRUE(files.CreateDirs("/run").ok());
  ASSERT_TRUE(tikv::WriteFileAtomic(&files, "/run/token", "old\n").ok());
  Token token("", "/run/token", &files, cluster_.machine.clock());
  Client client(&cluster_.server, &token, "test", "test", &cluster_.metrics);
  cluster_.server.behaviour().before =
      [](const RestRequest& request) -> std::optional<absl::StatusOr<Response>> {
    if (tikv::http::FindHeader(request.headers, "Authorization") == "Bearer new") return {};
    return Response::Json(401, R"({"message": "Unauthorized"})");
  };
  EXPECT_TRUE(absl::IsUnauthenticated(client.Get(ref_).status()));
  ASSERT_TRUE(tikv::WriteFileAtomic(&files, "/run/token", "new\n").ok());
  EXPECT_TRUE(absl::IsNotFound(client.Get(ref_).status()));
}

TEST(StatusTest, SaysWhatTheServerSaid) {
  Response busy = Response::Json(429, R"({"message": "too many requests"})");
  busy.headers.emplace_back("retry-after", "7");
  const absl::Status status = ToStatus(busy);
  EXPECT_EQ(tikv::Message(status), "too many requests");
  EXPECT_EQ(RetryAfter(status), std::chrono::seconds(7));
  EXPECT_TRUE(absl::IsUnavailable(ToStatus(Response::Text(502, "<html>"))));
  EXPECT_TRUE(absl::IsPermissionDenied(ToStatus(Response::Text(403, ""))));
}

}  // namespace
}  // namespace tikv_operator::kube
