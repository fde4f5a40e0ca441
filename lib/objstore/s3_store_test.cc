#include "lib/objstore/s3_store.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <deque>

#include "lib/base/status.h"
#include "lib/sim/manual_clock.h"

namespace tikv::objstore {
namespace {

using namespace std::chrono_literals;
using testing::EndsWith, testing::HasSubstr;

http::Response Refusal(int status, std::string_view code, http::Headers headers = {}) {
  return {status, std::move(headers), fmt::format("<Error><Code>{}</Code></Error>", code)};
}

// The example "GET Object" of S3's API reference.
TEST(AwsProtocolTest, SignsAsAwsDoes) {
  HttpRequest request =
      Sign({"GET", "/test.txt", {}, {{"range", "bytes=0-9"}}},
           {"s3", "us-east-1", "https://examplebucket.s3.amazonaws.com"},
           {"key", "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY"}, WallTime() + 1'369'353'600s);
  EXPECT_THAT(request.headers["authorization"],
              EndsWith("f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41"));
}

TEST(AwsProtocolTest, DefaultHostsFollowThePartition) {
  const auto endpoint = [](const char* url, const char* region) {
    return BucketService(ParseLocation(url).value().s3(), region).endpoint;
  };
  EXPECT_EQ(endpoint("s3://abc", "cn-north-1"), "https://s3.cn-north-1.amazonaws.com.cn/abc");
  EXPECT_EQ(endpoint("s3://abc?force-path-style=false", "eusc-de-east-1"),
            "https://abc.s3.eusc-de-east-1.amazonaws.eu");
  EXPECT_EQ(endpoint("s3://a.c?force-path-style=false", "eu-west-1"),
            "https://s3.eu-west-1.amazonaws.com/a.c");
}

TEST(AwsProtocolTest, ARedirectNamesARegionOfTheSamePartition) {
  const auto region = [](const char* header, const char* value) {
    return RedirectedRegion({307, {{header, value}}}, "us-east-1");
  };
  EXPECT_EQ(region("Location", "https://b.s3-eu-west-1.amazonaws.com/k"), "eu-west-1");
  EXPECT_EQ(region("Location", "https://s3.eu-west-1.amazonaws.com.invalid/k"), "");
  EXPECT_EQ(region("x-amz-bucket-region", "a.invalid/"), "");
  EXPECT_EQ(region("x-amz-bucket-region", "cn-north-1"), "");
}

// Stands in for the network: gives the scripted answers, then 200.  Each takes a minute.
class S3StoreTest : public testing::Test, public Transport {
 protected:
  absl::StatusOr<http::Response> Send(const HttpRequest& request,
                                      const CancelCheck& cancelled) override {
    if (cancelled()) return Cancelled("interrupted");
    clock_.Advance(1min);
    sent_.push_back(request);
    if (answers_.empty()) return http::Response();
    http::Response answer = std::move(answers_.front());
    answers_.pop_front();
    return answer;
  }

  void Script(std::deque<http::Response> answers) {
    answers_ = std::move(answers);
    sent_.clear();
  }

  std::unique_ptr<ObjectWriter> UploadFirstPart() {
    Script({{200, {}, "<R><UploadId>7</UploadId></R>"}});
    auto writer = store_->Create("a").value();
    EXPECT_TRUE(writer->Append(std::string((8 << 20) + 1, 'x')).ok());
    return writer;
  }

  sim::ManualClock clock_;
  std::deque<http::Response> answers_;
  std::vector<HttpRequest> sent_;
  bool cancelled_ = false;
  Credentials keys_{"first", "secret"};
  CredentialCache cache_{&clock_, [this](const CancelCheck&) { return keys_; }};
  const std::unique_ptr<ObjectStore> store_ = NewS3Store(std::make_unique<S3Client>(
      S3Context{&clock_, this, &cache_},
      ParseLocation("s3://abc?endpoint=http://127.0.0.1/s3&region=eu&storage-class=GLACIER")->s3(),
      [this] { return cancelled_; }, 3min));
};

TEST_F(S3StoreTest, UploadsHaveChecksumsAndOnlyDataHasTheStorageClass) {
  ASSERT_TRUE(store_->Put("a b?c", "abc").ok());
  EXPECT_EQ(sent_[0].url, "http://127.0.0.1/s3/abc/a%20b%3Fc");
  EXPECT_EQ(sent_[0].headers["content-md5"], "kAFQmDzST7DWlj99KOF/cg==");
  EXPECT_EQ(sent_[0].headers["x-amz-storage-class"], "");
  UploadFirstPart();
  EXPECT_EQ(sent_[0].headers["x-amz-storage-class"], "GLACIER");
  EXPECT_NE(sent_[1].headers["content-md5"], "");
}

TEST_F(S3StoreTest, RetriesWhatMayPassForTheTimeGiven) {
  for (const auto& answer :
       {Refusal(408, ""), Refusal(409, "OperationAborted"), Refusal(429, ""),
        Refusal(400, "BadDigest"), Refusal(307, "", {{"Location", "/s3/abc/a?b"}})}) {
    Script({answer});
    EXPECT_TRUE(store_->Put("a", "").ok()) << answer.status;
  }
  Script(std::deque(9, Refusal(503, "SlowDown")));
  EXPECT_TRUE(absl::IsUnavailable(store_->Put("a", "")));
  ASSERT_EQ(sent_.size(), 4U);
  EXPECT_NE(sent_[0].headers["x-amz-date"], sent_[3].headers["x-amz-date"]);
}

TEST_F(S3StoreTest, TellsRefusalsApart) {
  const auto read = [this](int status, const char* code) {
    Script({Refusal(status, code)});
    return store_->Get("a", 9).status();
  };
  EXPECT_TRUE(absl::IsFailedPrecondition(read(403, "InvalidObjectState")));
  EXPECT_TRUE(absl::IsPermissionDenied(read(403, "AccessDenied")));
  EXPECT_TRUE(absl::IsNotFound(read(404, "NoSuchKey")));
  EXPECT_TRUE(absl::IsInvalidArgument(read(404, "NoSuchBucket")));
  EXPECT_TRUE(absl::IsInvalidArgument(read(501, "NotImplemented")));
}

TEST_F(S3StoreTest, ACompletionNeedsItsResult) {
  auto writer = UploadFirstPart();
  Script({{},
          {200, {}, "<?xml version=\"1.0\"?>  "},
          {200, {}, "<CompleteMultipartUploadResult>"},
          Refusal(200, "InternalError"),
          {200, {}, "<CompleteMultipartUploadResult/>"}});
  EXPECT_TRUE(writer->Commit().ok());
  EXPECT_EQ(sent_.size(), 5U);
  EXPECT_GE(sent_.back().max_silence, 10min);

  writer = UploadFirstPart();
  Script({{}, Refusal(404, "NoSuchUpload")});
  EXPECT_TRUE(absl::IsUnavailable(writer->Commit()));
  EXPECT_EQ(sent_.size(), 2U);
}

TEST_F(S3StoreTest, ACancelledUploadIsAborted) {
  auto writer = UploadFirstPart();
  cancelled_ = true;
  EXPECT_TRUE(absl::IsCancelled(writer->Commit()));
  writer.reset();
  EXPECT_EQ(sent_.back().method, "DELETE");
}

TEST_F(S3StoreTest, ObeysContentRangeWhateverTheStatus) {
  const http::Response first{200, {{"Content-Range", "bytes 0-1/3"}}, "ab"};
  Script({first, {200, {{"Content-Range", "bytes 2-2/3"}}, "c"}});
  EXPECT_EQ(store_->Get("a", 9).value(), "abc");
  Script({first, {200, {}, "abc"}});
  EXPECT_FALSE(store_->Get("a", 9).ok());
}

TEST_F(S3StoreTest, ReplacesExpiredCredentialsIfThereAreOthers) {
  Script({Refusal(400, "ExpiredToken")});
  EXPECT_TRUE(absl::IsPermissionDenied(store_->Put("a", "")));
  keys_.access_key = "second";
  Script({Refusal(400, "ExpiredToken")});
  EXPECT_TRUE(store_->Put("a", "").ok());
  EXPECT_THAT(sent_.back().headers["authorization"], HasSubstr("=second/"));
}

TEST_F(S3StoreTest, FollowsRedirectsToARegionButToNoOtherPlace) {
  for (const int status : {301, 302, 307, 400}) {
    const std::string region = fmt::format("region-{}", status);
    Script(
        {Refusal(status, "", {{"x-amz-bucket-region", region}, {"Location", "http://127.0.0.2"}})});
    ASSERT_TRUE(store_->Put("a", "").ok() && store_->Put("a", "").ok());
    EXPECT_EQ(sent_[1].url, sent_[0].url);
    EXPECT_THAT(sent_[2].headers["authorization"], HasSubstr(region));
  }
  for (const char* target : {"http://127.0.0.2/s3/abc/a", "http://127.0.0.1/s3/other/a"}) {
    Script({Refusal(307, "", {{"Location", target}})});
    EXPECT_THAT(store_->Put("a", "").ToString(), HasSubstr("redirects to http://127.0.0."));
    EXPECT_EQ(sent_.size(), 1U);
  }
}

TEST_F(S3StoreTest, DeletesOnlyWhatIsListed) {
  for (const std::string key : {"a/b", "a/"}) {
    Script({{200,
             {},
             "<ListBucketResult><Contents><Key>" + key + "</Key></Contents></ListBucketResult>"}});
    EXPECT_TRUE(store_->RemoveFolder("a").ok());
    ASSERT_EQ(sent_.size(), 2U);
    EXPECT_THAT(sent_[1].url, EndsWith("/abc/" + key));
  }
}

}  // namespace
}  // namespace tikv::objstore
