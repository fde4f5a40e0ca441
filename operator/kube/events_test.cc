#include "operator/kube/events.h"

#include <gtest/gtest.h>

#include "operator/kube/testing/test_cluster.h"

namespace tikv_operator::kube {
namespace {

const tikv::WallTime kStart{1'700'000'000'000'000'000};

Happening Restarted(const std::string& message) {
  return {{&api::kTikvStores, "default", "basic-tikv-0"}, "uid-1", false, "Restarted", message};
}

TEST(EventCounterTest, CountsWhatRepeats) {
  EventCounter counter;
  const auto first = counter.Count(Restarted("x"), kStart);
  const auto second = counter.Count(Restarted("x"), kStart + std::chrono::seconds(5));
  EXPECT_EQ(first->count, 1);
  EXPECT_EQ(second->count, 2);
  EXPECT_EQ(first->name, second->name);
  EXPECT_EQ(second->first, kStart);
  // The server has forgotten it by then.
  EXPECT_EQ(counter.Count(Restarted("x"), kStart + std::chrono::hours(2))->count, 1);
}

TEST(EventCounterTest, ManyTextsBecomeOne) {
  EventCounter counter;
  std::set<std::string> names;
  for (int i = 0; i < 20; ++i) {
    if (auto line = counter.Count(Restarted(std::to_string(i)), kStart)) names.insert(line->name);
  }
  EXPECT_LE(names.size(), 11u);
}

TEST(EventCounterTest, AnObjectHasAnAllowance) {
  EventCounter counter;
  int written = 0;
  for (int i = 0; i < 100; ++i) written += counter.Count(Restarted("x"), kStart).has_value();
  EXPECT_EQ(written, 25);
  EXPECT_TRUE(counter.Count(Restarted("x"), kStart + std::chrono::minutes(5)).has_value());
  EXPECT_FALSE(counter.Count(Restarted("x"), kStart + std::chrono::minutes(5)).has_value());
}

TEST(EventRecorderTest, WritesWhatDescribeLooksFor) {
  TestCluster cluster;
  const auto strand = cluster.machine.NewStrand("events");
  EventRecorder recorder(&cluster.client, strand.get(), cluster.machine.clock(), "tikv-operator",
                         {});
  recorder.Record(Restarted("new image"));
  recorder.Record(Restarted("new image"));
  cluster.scheduler.RunFor(std::chrono::seconds(1));
  const auto events = cluster.server.objects().List(kEvents, "default");
  ASSERT_EQ(events.size(), 1u);
  const Json& event = *events.front();
  EXPECT_EQ(event["involvedObject"]["uid"], "uid-1");
  EXPECT_EQ(event["involvedObject"]["kind"], "TikvStore");
  EXPECT_EQ(event["count"], 2);
  EXPECT_EQ(event["type"], "Normal");
  EXPECT_EQ(event["message"], "new image");
}

}  // namespace
}  // namespace tikv_operator::kube
