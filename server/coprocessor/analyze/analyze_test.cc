#include "server/coprocessor/analyze/analyze.h"

#include <gtest/gtest.h>

#include "lib/sim/manual_clock.h"
#include "server/coprocessor/exec/testing.h"

namespace tikv::copr {
namespace {

TEST(Analyze, SamplesValuesAsTidbEncodesThem) {
  tipb::AnalyzeReq request;
  ASSERT_TRUE(google::protobuf::TextFormat::ParseFromString(
      R"(tp: TypeFullSampling col_req {sample_rate: 1 sketch_size: 10
           columns_info {column_id: 2 tp: 246 columnLen: 10 decimal: 2}
           columns_info {column_id: 3 tp: 13 flag: 32}})",
      &request));
  sim::ManualClock clock;
  const HandlerOr handler = MakeAnalyzeHandler(request.SerializeAsString(), {&clock});
  const std::string key = RowKey(1);
  const std::string row = Unhex(
                              "0804"
                              "060A028000000132"
                              "0806"
                              "08A01F")
                              .value();  // 1.50, 2000
  const Record records[] = {{key, row}, {key, kNullDatum}};
  (*handler)->Consume(records);

  tipb::AnalyzeColumnsResp reply;
  ASSERT_TRUE(reply.ParseFromString((*handler)->Finish({}).value()));
  const tipb::RowSampleCollector& collected = reply.row_collector();
  EXPECT_EQ(collected.count(), 2);
  EXPECT_EQ(collected.null_counts(1), 1);
  EXPECT_EQ(Hex(collected.samples(0).row(0)), "060A028000000132");
  EXPECT_EQ(Hex(collected.samples(0).row(1)), "08A01F");
}

}  // namespace
}  // namespace tikv::copr
