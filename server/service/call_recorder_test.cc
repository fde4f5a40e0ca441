#include "server/service/call_recorder.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "lib/sim/manual_clock.h"
#include "proto/kvrpcpb.pb.h"

namespace tikv::server {
namespace {

using std::chrono::milliseconds;
using testing::HasSubstr;
using testing::Not;

// Runs what is posted at once and keeps what is for later.
class LaterExecutor : public Executor {
 public:
  void Post(Task task) override { std::move(task)(); }
  bool TryPost(Task&& task) override {
    std::move(task)();
    return true;
  }
  TimerId PostAfter(Duration, Task task) override {
    later.push_back(std::move(task));
    return TimerId::kNone;
  }
  bool Cancel(TimerId) override { return false; }
  bool InThread() const override { return true; }
  std::vector<Task> later;
};

class CallRecorderTest : public testing::Test {
 protected:
  void Serve(Method method, milliseconds took, const std::string& key = "k1") {
    CallTrace call(method, clock_.Now());
    kvrpcpb::RawPutRequest request;
    request.mutable_context()->set_region_id(7);
    request.mutable_context()->mutable_peer()->set_id(9);
    request.set_key(key);
    call.Describe(request);
    WriteStages& w = call.stages.write;
    w.proposed = clock_.Now() + took / 5;
    w.logged = w.proposed;
    w.persisted = clock_.Now() + took * 2 / 5;
    w.committed = clock_.Now() + took * 3 / 5;
    w.applied = clock_.Now() + took * 4 / 5;
    const MonotonicTime end = clock_.Now() + took;
    if (recorder_.Wants(took)) recorder_.Record(call, end, "10.0.0.1:5000");
  }
  log::Logger Log() {
    return log::Logger(
        log::FunctionOutput([this](std::string_view line) { lines_.emplace_back(line); }), &clock_);
  }

  sim::ManualClock clock_;
  LaterExecutor executor_;
  CallRecorder recorder_{&clock_, &executor_};
  std::vector<std::string> lines_;
};

TEST_F(CallRecorderTest, SlowOnesAreLoggedWithTheirStages) {
  recorder_.SetSlowLog(Log(), milliseconds(100));
  Serve(Method::kRawPut, milliseconds(99));
  EXPECT_TRUE(lines_.empty());
  Serve(Method::kRawPut, milliseconds(500));
  ASSERT_EQ(lines_.size(), 1u);
  for (const char* part : {"slow request", "[type=raw_put]", "[took=500ms]", "[queue=100ms]",
                           "[log=100ms]", "[replicate=100ms]", "[apply=100ms]", "[reply=100ms]",
                           "[region_id=7]", "[peer_id=9]", "10.0.0.1:5000", "[key=6B31]"}) {
    EXPECT_THAT(lines_[0], HasSubstr(part));
  }
  recorder_.SetThreshold(Duration::zero());
  Serve(Method::kRawPut, milliseconds(500));
  EXPECT_EQ(lines_.size(), 1u);
}

TEST_F(CallRecorderTest, LongKeysAreCutAndSecretOnesHidden) {
  recorder_.SetSlowLog(Log(), milliseconds(1));
  Serve(Method::kRawPut, milliseconds(5), std::string(60, 'x'));
  EXPECT_THAT(lines_.at(0), HasSubstr("787878...]"));
  recorder_.SetRedaction(true);
  Serve(Method::kRawPut, milliseconds(5), "secret");
  EXPECT_THAT(lines_.at(1), HasSubstr("[key=?]"));
  recorder_.SetRedaction(false);
  recorder_.SetKeyMarkers(true);
  Serve(Method::kRawPut, milliseconds(5), "xx");
  EXPECT_THAT(lines_.at(2), HasSubstr("‹7878›"));
}

TEST_F(CallRecorderTest, AFloodOfSlowRequestsIsNotAFloodOfLines) {
  recorder_.SetSlowLog(Log(), milliseconds(1));
  for (int i = 0; i < 1000; ++i) Serve(Method::kRawPut, milliseconds(5));
  EXPECT_EQ(lines_.size(), 50u);
  clock_.Advance(std::chrono::seconds(1));
  for (int i = 0; i < 1000; ++i) Serve(Method::kRawPut, milliseconds(5));
  EXPECT_EQ(lines_.size(), 60u);
  EXPECT_THAT(lines_[50], HasSubstr("[suppressed=950]"));
}

TEST_F(CallRecorderTest, ATraceTakesTheNextOnesOfItsKind) {
  std::string json;
  ASSERT_TRUE(
      recorder_.Trace({.count = 2, .method = Method::kRawPut, .slower_than = milliseconds(5)},
                      [&](std::vector<RecordedCall> calls) { json = ToJson(calls); }));
  Serve(Method::kRawDelete, milliseconds(10));
  Serve(Method::kRawPut, milliseconds(4));
  Serve(Method::kRawPut, milliseconds(10));
  EXPECT_EQ(json, "");
  Serve(Method::kRawPut, milliseconds(20));
  EXPECT_THAT(json, HasSubstr(R"("total_us":10000)"));
  EXPECT_THAT(json, HasSubstr(R"("total_us":20000)"));
  EXPECT_THAT(json, HasSubstr(R"("replicate":4000)"));
  EXPECT_THAT(json, Not(HasSubstr("raw_delete")));
  EXPECT_FALSE(recorder_.Wants(std::chrono::hours(1))) << "nobody asks any more";
}

TEST_F(CallRecorderTest, ATraceEndsWithItsPatienceAndThereAreNotTooMany) {
  size_t ended = 0;
  size_t got = 0;
  const auto begin = [&] {
    return recorder_.Trace({.count = 5}, [&](std::vector<RecordedCall> calls) {
      ++ended;
      got += calls.size();
    });
  };
  for (size_t i = 0; i < CallRecorder::kMostTraces; ++i) ASSERT_TRUE(begin());
  EXPECT_FALSE(begin());
  Serve(Method::kRawGet, milliseconds(1));
  for (Task& task : executor_.later) std::move(task)();
  EXPECT_EQ(ended, CallRecorder::kMostTraces);
  EXPECT_EQ(got, CallRecorder::kMostTraces);
  EXPECT_FALSE(recorder_.Wants(std::chrono::hours(1)));
}

TEST(StagesTest, AReadAnsweredAtOnceIsAllReading) {
  RequestTrace trace;
  trace.begin = MonotonicTime{1000};
  const CallStages stages = StagesOf(trace, MonotonicTime{5000});
  EXPECT_EQ(stages.total.count(), 4000);
  EXPECT_EQ(stages.read.count(), 4000);
  trace.read_begin = MonotonicTime{2000};
  trace.read_end = MonotonicTime{4500};
  const CallStages pooled = StagesOf(trace, MonotonicTime{5000});
  EXPECT_EQ(pooled.wait.count(), 1000);
  EXPECT_EQ(pooled.read.count(), 2500);
  EXPECT_EQ(pooled.reply.count(), 500);
}

}  // namespace
}  // namespace tikv::server
