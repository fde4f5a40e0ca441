#include "operator/kube/lease.h"

#include <gtest/gtest.h>

#include "operator/kube/testing/test_cluster.h"

namespace tikv_operator::kube {
namespace {

using std::chrono::seconds;
using tikv::http::Response;
using tikv::http::RestRequest;

// A replica of the operator, as far as it takes part.
struct Replica {
  Replica(TestCluster* c, const std::string& name)
      : machine(&c->scheduler, name),
        strand(machine.NewStrand("lease")),
        token("", "", nullptr, machine.clock()),
        client(&c->server, &token, name, "test", &metrics),
        lease(
            {&client, strand.get(), machine.clock(), &c->random, &metrics, {}},
            {.ns = "default", .name = "tikv-operator", .holder = name}, [this] { leads = true; },
            [this] { leads = false; }) {
    lease.Start();
  }

  tikv::sim::Machine machine;
  std::unique_ptr<tikv::Executor> strand;
  tikv::metrics::Registry metrics;
  Token token;
  Client client;
  bool leads = false;
  Lease lease;
};

class LeaseTest : public ::testing::Test {
 protected:
  TestCluster cluster_;
  Replica a_{&cluster_, "a"};
};

TEST_F(LeaseTest, OneOfTwoLeadsAndHandsOver) {
  cluster_.scheduler.RunFor(seconds(1));
  Replica b(&cluster_, "b");
  cluster_.scheduler.RunFor(std::chrono::minutes(5));
  EXPECT_TRUE(a_.leads && a_.lease.held());
  EXPECT_FALSE(b.leads || b.lease.held());
  a_.strand->Post([&] { a_.lease.Release(); });
  cluster_.scheduler.RunFor(seconds(3));
  EXPECT_FALSE(a_.lease.held());
  EXPECT_TRUE(b.leads && b.lease.held());
  const Json* lease = cluster_.server.objects().Find(TestCluster::Ref(kLeases, "tikv-operator"));
  EXPECT_EQ((*lease)["spec"]["holderIdentity"], "b");
  EXPECT_EQ((*lease)["spec"]["leaseTransitions"], 1);
}

TEST_F(LeaseTest, ADeadLeaderIsSucceeded) {
  cluster_.scheduler.RunFor(seconds(1));
  Replica b(&cluster_, "b");
  cluster_.scheduler.RunFor(seconds(10));
  a_.machine.Pause();
  // Never two at a time: the first is out before the second is in.
  while (!b.lease.held()) {
    ASSERT_LT(cluster_.scheduler.Now(), tikv::MonotonicTime{} + seconds(31));
    cluster_.scheduler.RunFor(std::chrono::milliseconds(100));
  }
  EXPECT_FALSE(a_.lease.held());
  a_.machine.Resume();
  cluster_.scheduler.RunFor(seconds(3));
  EXPECT_FALSE(a_.leads);
  EXPECT_TRUE(b.leads);
}

TEST_F(LeaseTest, WithoutTheServerItStopsInTime) {
  cluster_.scheduler.RunFor(seconds(1));
  ASSERT_TRUE(a_.leads);
  cluster_.server.behaviour().before =
      [](const RestRequest&) -> std::optional<absl::StatusOr<Response>> {
    return absl::UnavailableError("no route to host");
  };
  cluster_.scheduler.RunFor(seconds(5));
  EXPECT_TRUE(a_.leads) << "a short outage is no reason";
  cluster_.scheduler.RunFor(seconds(9));
  EXPECT_FALSE(a_.leads || a_.lease.held());
}

}  // namespace
}  // namespace tikv_operator::kube
