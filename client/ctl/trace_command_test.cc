#include "client/ctl/trace_command.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace tikv::client {
namespace {

using testing::HasSubstr;

constexpr char kAnswer[] = R"([{"type":"raw_put","region":7,"peer":9,"client":"1.2.3.4:5",
  "key":"6B","total_us":900,"stages_us":{"wait":0,"read":0,"queue":10,"propose":20,"log":500,
  "replicate":300,"apply":60,"reply":10}}])";

TEST(TraceCommandTest, ShowsWhatAStoreAnswers) {
  std::vector<TracedCall> calls;
  ASSERT_TRUE(ParseTrace("127.0.0.1:20180", kAnswer, &calls).ok());
  const std::string table = FormatTrace(calls, false);
  for (const char* part : {"127.0.0.1:20180", "raw_put", "900", "500", "replicate", "1.2.3.4:5"}) {
    EXPECT_THAT(table, HasSubstr(part));
  }
  EXPECT_THAT(FormatTrace(calls, true), HasSubstr("\"log\": 500"));
  EXPECT_EQ(FormatTrace({}, false), "no matching request arrived\n");
}

TEST(TraceCommandTest, RefusesOtherAnswers) {
  std::vector<TracedCall> calls;
  for (const char* body : {"", "{}", "[1]", "[{}]", R"([{"type":7}])"}) {
    EXPECT_FALSE(ParseTrace("s", body, &calls).ok()) << body;
  }
}

}  // namespace
}  // namespace tikv::client
