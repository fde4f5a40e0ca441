#include "server/service/load_sampling.h"

#include <gtest/gtest.h>

#include "proto/coprocessor.pb.h"
#include "server/storage/scheduler/pairs_response.h"

namespace tikv::server {
namespace {

template <class Request, class Response>
std::vector<LoadSample> SamplesOfCall(Method method, const Request& request, Response response) {
  LoadSampler sampler;
  bool answered = false;
  Sampled<Response>(&sampler, method, 4, request,
                    [&](Response) { answered = true; })(std::move(response));
  EXPECT_TRUE(answered);
  return sampler.Take();
}

TEST(LoadSampling, AWriteCountsItsKeysAndItsRequest) {
  kvrpcpb::PrewriteRequest request;
  request.mutable_context()->set_region_id(7);
  request.mutable_context()->mutable_region_epoch()->set_version(3);
  for (const std::string& key : {std::string("m"), std::string(5000, 'z'), std::string("b")}) {
    request.add_mutations()->set_key(key);
  }
  const LoadSample sample =
      SamplesOfCall(Method::kPrewrite, request, kvrpcpb::PrewriteResponse()).at(0);
  EXPECT_EQ(sample.region, RegionId(7));
  EXPECT_EQ(sample.version, 3u);
  EXPECT_EQ(sample.weight, 4u);
  EXPECT_TRUE(sample.write);
  EXPECT_FALSE(sample.raw);
  EXPECT_EQ(sample.keys, 3u);
  EXPECT_GT(sample.bytes, 5000u);
  EXPECT_EQ(sample.first_key, "b");
  EXPECT_EQ(sample.last_key, std::string(LoadSample::kMaxKeyBytes, 'z'));
}

TEST(LoadSampling, AReadCountsWhatItReturnsOrScans) {
  kvrpcpb::RawScanRequest scan;
  scan.set_start_key("c");
  RawPairsResponse pairs;
  for (const char* key : {"c", "d"}) pairs.pairs.Add(key, std::string(100, 'v'));
  LoadSample sample = SamplesOfCall(Method::kRawScan, scan, std::move(pairs)).at(0);
  EXPECT_TRUE(sample.raw);
  EXPECT_FALSE(sample.write);
  EXPECT_EQ(sample.keys, 2u);
  EXPECT_GT(sample.bytes, 200u);
  EXPECT_EQ(sample.last_key, "c");

  coprocessor::Request query;
  query.add_ranges()->set_start("t1");
  query.mutable_ranges(0)->set_end("t2");
  coprocessor::Response count;
  count.mutable_exec_details_v2()->mutable_scan_detail_v2()->set_processed_versions_size(9000);
  sample = SamplesOfCall(Method::kCoprocessor, query, count).at(0);
  EXPECT_EQ(sample.bytes, 9000u);
  EXPECT_EQ(sample.last_key, "t2");
}

TEST(LoadSampling, RefusedRequestsAreNoLoad) {
  kvrpcpb::RawGetResponse elsewhere, invalid;
  elsewhere.mutable_region_error()->mutable_not_leader();
  invalid.set_error("wrong API version");
  for (const auto& response : {elsewhere, invalid}) {
    EXPECT_TRUE(SamplesOfCall(Method::kRawGet, kvrpcpb::RawGetRequest(), response).empty());
  }
}

}  // namespace
}  // namespace tikv::server
