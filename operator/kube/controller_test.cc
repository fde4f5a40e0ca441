#include "operator/kube/controller.h"

#include <gtest/gtest.h>

#include "lib/base/status.h"
#include "lib/sim/scheduler.h"
#include "operator/kube/work_queue.h"

namespace tikv_operator::kube {
namespace {

using std::chrono::milliseconds;

TEST(WorkQueueTest, ChangesGoFirst) {
  WorkQueue queue;
  queue.Add("old-1", Lane::kLater, {1});
  queue.Add("old-2", Lane::kLater, {1});
  queue.Add("new", Lane::kSoon, {2});
  queue.Add("old-2", Lane::kSoon, {3});
  std::string order;
  while (auto item = queue.Take({4})) order += item->key + " ";
  EXPECT_EQ(order, "new old-2 old-1 ");
}

TEST(WorkQueueTest, AKeyIsWorkedOnOnceAtATime) {
  WorkQueue queue;
  queue.Add("a", Lane::kSoon, {1});
  queue.Add("a", Lane::kSoon, {1});
  ASSERT_TRUE(queue.Take({1}).has_value());
  queue.Add("a", Lane::kSoon, {2});
  queue.Add("a", Lane::kSoon, {2});
  EXPECT_FALSE(queue.Take({2}).has_value());
  queue.Done("a", {3});
  EXPECT_EQ(queue.Take({3})->since, tikv::MonotonicTime{3});
  queue.Done("a", {4});
  EXPECT_FALSE(queue.Take({4}).has_value());
  EXPECT_EQ(queue.NextDue(), tikv::MonotonicTime::Max());
}

TEST(WorkQueueTest, RetriesLaterAndLater) {
  WorkQueue queue;
  tikv::MonotonicTime now;
  tikv::Duration last{0};
  for (int i = 0; i < 40; ++i) {
    queue.Retry("a", now);
    const tikv::Duration wait = queue.NextDue() - now;
    EXPECT_GE(wait, last);
    last = wait;
    now = queue.NextDue();
    ASSERT_TRUE(queue.Take(now).has_value());
    queue.Done("a", now);
  }
  EXPECT_EQ(last, std::chrono::seconds(30));
  queue.Forget("a");
  queue.Retry("a", now);
  EXPECT_EQ(queue.NextDue() - now, milliseconds(5));
  queue.AddAt("a", now + milliseconds(1));
  EXPECT_EQ(queue.NextDue() - now, milliseconds(1));
}

class ControllerTest : public ::testing::Test {
 protected:
  void Make(Controller::Work work) {
    controller_ = std::make_unique<Controller>(
        ControllerPorts{strand_.get(), pool_.get(), machine_.clock(), &metrics_, {}}, "tikvcluster",
        2, std::move(work));
  }

  tikv::sim::Scheduler scheduler_;
  tikv::sim::Machine machine_{&scheduler_, "operator"};
  tikv::metrics::Registry metrics_;
  std::unique_ptr<tikv::Executor> strand_ = machine_.NewStrand("kube");
  std::unique_ptr<tikv::TaskRunner> pool_ = machine_.NewPool("workers", 4);
  std::unique_ptr<Controller> controller_;
};

TEST_F(ControllerTest, WorksFromStartToStop) {
  std::map<std::string, int> passes;
  Make([&](const std::string& key) -> Outcome {
    ++passes[key];
    return {};
  });
  for (const char* key : {"a", "b", "c"}) controller_->Add(key, Lane::kSoon);
  scheduler_.RunFor(milliseconds(100));
  EXPECT_TRUE(passes.empty()) << "it did not lead yet";
  controller_->Start();
  scheduler_.RunFor(milliseconds(100));
  EXPECT_EQ(passes, (std::map<std::string, int>{{"a", 1}, {"b", 1}, {"c", 1}}));
  controller_->Add("a", Lane::kSoon);
  bool idle = false;
  controller_->Stop([&] { idle = true; });
  controller_->Add("b", Lane::kSoon);
  scheduler_.RunFor(milliseconds(100));
  EXPECT_TRUE(idle);
  EXPECT_EQ(passes["b"], 1);
}

TEST_F(ControllerTest, ComesBackAfterFailuresAndWhenAsked) {
  int passes = 0;
  Make([&](const std::string&) -> Outcome {
    switch (++passes) {
      case 1:
        return {tikv::Unavailable("no answer"), {}};
      case 2:
        static_cast<void>(std::string().at(1));  // A bug.
        [[fallthrough]];
      case 3:
        return {absl::OkStatus(), std::chrono::seconds(15)};
      default:
        return {};
    }
  });
  controller_->Start();
  controller_->Add("a", Lane::kSoon);
  scheduler_.RunFor(std::chrono::seconds(1));
  EXPECT_EQ(passes, 3);
  scheduler_.RunFor(std::chrono::seconds(15));
  EXPECT_EQ(passes, 4);
  scheduler_.RunFor(std::chrono::hours(1));
  EXPECT_EQ(passes, 4);
  const std::string text = metrics_.Text();
  for (const char* line :
       {R"(controller_runtime_reconcile_total{controller="tikvcluster",result="error"} 2)",
        R"(controller_runtime_reconcile_total{controller="tikvcluster",result="requeue_after"} 1)",
        R"(controller_runtime_reconcile_panics_total{controller="tikvcluster"} 1)",
        R"(workqueue_depth{name="tikvcluster",controller="tikvcluster"} 0)"}) {
    EXPECT_NE(text.find(line), std::string::npos) << line << "\n" << text;
  }
}

}  // namespace
}  // namespace tikv_operator::kube
