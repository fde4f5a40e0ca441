#include "operator/kubectl/commands.h"

#include <gtest/gtest.h>

#include "operator/kube/testing.h"

namespace tikv_operator::kubectl {
namespace {

using api::Json;
using kube::TestCluster;

const absl::Time kNow = absl::FromUnixSeconds(1'800'000'000);

class CommandsTest : public ::testing::Test {
 protected:
  CommandsTest() {
    Put(api::kTikvClusters, "basic",
        {{"spec", {{"version", "0.1.0"}}},
         {"status",
          {{"version", "0.1.0"},
           {"stores", {{"shown", "2/3"}}},
           {"currentStep",
            {{"name", "RemoveStore"},
             {"target", "basic-tikv-2"},
             {"waitingFor", "7 regions to move away"},
             {"since", api::FormatTime(kNow - absl::Seconds(30))}}},
           {"conditions",
            Json::array({{{"type", "Ready"}, {"status", "False"}, {"reason", "RemoveStore"}}})}}}});
    Put(api::kTikvStores, "basic-tikv-2",
        {{"spec", {{"offline", true}}},
         {"status",
          {{"id", "4"},
           {"state", "Offline"},
           {"removal", {{"percent", 40}, {"leftSeconds", 300}}}}}});
  }

  void Put(const api::Resource& kind, const std::string& name, Json more) {
    more["metadata"]["labels"][api::kClusterLabel] = "basic";
    cluster_.server.objects().Put(kind, TestCluster::Object(kind, name, std::move(more)));
  }
  std::string Annotation(const api::Resource& kind, const std::string& name, const char* key) {
    return kube::TextAt(*cluster_.server.objects().Find(TestCluster::Ref(kind, name)),
                        {"metadata", "annotations", key});
  }

  TestCluster cluster_;
  Commands commands_{&cluster_.client, "default"};
};

TEST_F(CommandsTest, StatusSaysWhatIsWaitedFor) {
  const auto text = commands_.Status("", kNow);
  ASSERT_TRUE(text.ok()) << text.status();
  for (const char* part :
       {"default/basic: not ready, version 0.1.0", "stores 2/3",
        "now: RemoveStore basic-tikv-2, waiting for: 7 regions to move away (started 30s ago)",
        "leaving, 40 % of its data moved, 5m left"}) {
    EXPECT_NE(text->find(part), std::string::npos) << part << "\n" << *text;
  }
}

TEST_F(CommandsTest, TellsTheOperatorByAnnotations) {
  ASSERT_TRUE(commands_.Decommission("basic-tikv-2").ok());
  ASSERT_TRUE(commands_.Evict("basic-tikv-2").ok());
  EXPECT_EQ(Annotation(api::kTikvStores, "basic-tikv-2", "tikv.org/leave"), "true");
  EXPECT_EQ(Annotation(api::kTikvStores, "basic-tikv-2", "tikv.org/evict-leaders"), "true");
  ASSERT_TRUE(commands_.Cancel("basic-tikv-2").ok());
  EXPECT_EQ(Annotation(api::kTikvStores, "basic-tikv-2", "tikv.org/leave"), "");
  EXPECT_EQ(Annotation(api::kTikvStores, "basic-tikv-2", "tikv.org/evict-leaders"), "");
  ASSERT_TRUE(commands_.Restart("basic", kNow).ok());
  EXPECT_EQ(Annotation(api::kTikvClusters, "basic", "tikv.org/restarted-at"),
            api::FormatTime(kNow));
}

TEST_F(CommandsTest, NamesWhatIsMissing) {
  EXPECT_TRUE(absl::IsNotFound(commands_.Decommission("basic-tikv-9").status()));
  EXPECT_TRUE(absl::IsNotFound(Commands(&cluster_.client, "empty").Status("", kNow).status()));
  Put(api::kTikvClusters, "second", Json::object());
  const absl::Status which = commands_.SetPaused("", true).status();
  EXPECT_TRUE(absl::IsInvalidArgument(which)) << which;
}

TEST_F(CommandsTest, BundlesWhatThereIsThoughPdCannotBeReached) {
  for (const char* pod : {"basic-tikv-1", "basic-tikv-2"}) Put(api::kPods, pod, Json::object());
  const auto text = commands_.Debug("basic");
  ASSERT_TRUE(text.ok()) << text.status();
  const Json bundle = Json::parse(*text);
  EXPECT_EQ(bundle["tikvstores"].size(), 1u);
  EXPECT_TRUE(bundle["pd"]["stores"].is_string()) << "why it cannot be reached";
}

}  // namespace
}  // namespace tikv_operator::kubectl
