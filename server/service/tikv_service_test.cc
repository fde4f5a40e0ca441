// The services over a real connection on the loopback, above an engine without Raft.
#include "server/service/tikv_service.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <condition_variable>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "lib/env/posix/clock.h"
#include "lib/env/posix/thread_executor.h"
#include "lib/rpc/channel.h"
#include "server/service/health_service.h"
#include "server/storage/testing/fake_replicated_engine.h"

namespace tikv::server {
namespace {

using tikvpb::BatchCommandsRequest;
using tikvpb::BatchCommandsResponse;

// Real time, plus what the test skips.
class SkippingClock final : public Clock {
 public:
  MonotonicTime Now() override { return real_.Now() + skipped_.load(); }
  MonotonicTime CoarseNow() override { return real_.CoarseNow() + skipped_.load(); }
  WallTime Wall() override { return real_.Wall(); }
  void Skip(Duration time) { skipped_ = skipped_.load() + time; }

 private:
  PosixClock real_;
  std::atomic<Duration> skipped_{};
};

class WatchCalls : public CallObserver {
 public:
  std::function<void(const RequestTrace&)> on_call = [](const RequestTrace&) {};

  void OnCall(Method, Duration, const RequestTrace& stages) override { on_call(stages); }
  void OnFailed(Method) override {}
  void OnBatchRequest(size_t) override {}
  void OnBatchResponse(size_t, Duration) override {}
  void OnBusy() override {}
};

// Collects what a batch stream answers.
struct Replies {
  std::mutex mutex;
  std::condition_variable changed;
  std::map<uint64_t, BatchCommandsResponse::Response> by_id;
  int with_health = 0;
  absl::Status status;
  bool closed = false;

  void Wait(size_t replies) {
    std::unique_lock lock(mutex);
    changed.wait(lock, [&] { return closed || by_id.size() >= replies; });
  }
  void WaitClosed() {
    std::unique_lock lock(mutex);
    changed.wait(lock, [&] { return closed; });
  }
};

class Receiver : public rpc::ClientStreamHandler {
 public:
  explicit Receiver(std::shared_ptr<Replies> out) : out_(std::move(out)) {}
  void OnMessage(std::string_view bytes) override {
    BatchCommandsResponse message;
    ASSERT_TRUE(message.ParseFromArray(bytes.data(), static_cast<int>(bytes.size())));
    std::lock_guard lock(out_->mutex);
    for (int i = 0; i < message.responses_size(); ++i) {
      out_->by_id[message.request_ids(i)] = message.responses(i);
    }
    if (message.has_health_feedback()) ++out_->with_health;
    out_->changed.notify_all();
  }
  void OnClosed(const absl::Status& status) override {
    std::lock_guard lock(out_->mutex);
    out_->status = status;
    out_->closed = true;
    out_->changed.notify_all();
  }

 private:
  std::shared_ptr<Replies> out_;
};

class TikvServiceTest : public testing::Test {
 protected:
  TikvServiceTest() {
    service_.Register(&server_);
    health_.Register(&server_);
    const auto port = server_.Listen("127.0.0.1:0");
    CHECK(port.ok());
    channel_ = channels_.Get("127.0.0.1:" + std::to_string(*port));
  }
  ~TikvServiceTest() override { server_.Stop(); }

  template <class Response>
  absl::StatusOr<Response> Call(std::string_view path, const google::protobuf::MessageLite& m) {
    return rpc::CallUnaryAndWait<Response>(*channel_, path, m,
                                           {.timeout = std::chrono::seconds(10)});
  }

  std::shared_ptr<rpc::ClientStream> Open() {
    replies_ = std::make_shared<Replies>();
    return channel_->OpenStream("/tikvpb.Tikv/BatchCommands", {},
                                std::make_unique<Receiver>(replies_));
  }

  SkippingClock clock_;
  ThreadExecutor completions_{{.name = "completions"}, &clock_};
  ThreadPool pool_{{.name = "pool"}};
  FakeReplicatedEngine engine_;
  ReadScheduler reads_{&engine_, &pool_, &clock_};
  RawStorage storage_{ApiVersion::kV1, &engine_, &reads_, &clock_};
  RequestGate gate_{ClusterId(7), ApiVersion::kV1, &clock_};
  RawCommands raw_{&gate_, &storage_};
  metrics::Registry metrics_;
  TxnStorage transactions_{{&engine_, &reads_, &clock_, &completions_, &metrics_,
                            [](auto done) { std::move(done)(uint64_t{1} << 40); }}};
  TxnCommands txn_{&gate_, &transactions_, &clock_};
  copr::Endpoint coprocessor_{{&transactions_, &reads_, &pool_, &clock_, &metrics_}};
  HealthFeedbackSource feedback_{StoreId(3), &clock_};
  WatchCalls observer_;
  CallRecorder recorder_{&clock_, &completions_};
  TikvService service_{{.gate = &gate_,
                        .raw = &raw_,
                        .txn = &txn_,
                        .health = &feedback_,
                        .observer = &observer_,
                        .recorder = &recorder_,
                        .clock = &clock_,
                        .completions = &completions_,
                        .coprocessor = &coprocessor_},
                       nullptr};
  HealthService health_;
  rpc::Server server_{rpc::ServerOptions{.loops = 1}};
  rpc::GrpcChannelPool channels_;
  std::shared_ptr<rpc::Channel> channel_;
  std::shared_ptr<Replies> replies_;
};

TEST_F(TikvServiceTest, UnaryPutAndGet) {
  kvrpcpb::RawPutRequest put;
  put.set_key("a");
  put.set_value("1");
  ASSERT_TRUE(Call<kvrpcpb::RawPutResponse>("/tikvpb.Tikv/RawPut", put).ok());
  kvrpcpb::RawGetRequest get;
  get.set_key("a");
  const auto got = Call<kvrpcpb::RawGetResponse>("/tikvpb.Tikv/RawGet", get);
  ASSERT_TRUE(got.ok());
  EXPECT_EQ(got->value(), "1");
  get.mutable_context()->set_cluster_id(8);
  EXPECT_TRUE(
      absl::IsInvalidArgument(Call<kvrpcpb::RawGetResponse>("/tikvpb.Tikv/RawGet", get).status()));
}

TEST_F(TikvServiceTest, CoprocessorNamesAnUnknownRequestType) {
  const auto reply =
      Call<coprocessor::Response>("/tikvpb.Tikv/Coprocessor", coprocessor::Request());
  ASSERT_TRUE(reply.ok());
  EXPECT_THAT(reply->other_error(), testing::HasSubstr("unsupported request type 0"));
}

TEST_F(TikvServiceTest, BatchAnswersEveryId) {
  auto stream = Open();
  BatchCommandsRequest message;
  message.add_requests()->mutable_rawput()->set_key("a");
  message.add_requests()->mutable_rawget()->set_key("absent");
  message.add_requests()->mutable_empty()->set_test_id(42);
  message.add_requests();  // A command of a newer client.
  message.add_requests()->mutable_gc()->set_safe_point(1);
  message.add_requests()->mutable_flush();
  message.add_requests()->mutable_broadcasttxnstatus();
  for (uint64_t id : {10, 11, 12, 13, 14, 15, 16, 99}) message.add_request_ids(id);
  ASSERT_TRUE(stream->Send(message.SerializeAsString()));
  replies_->Wait(7);
  stream->HalfClose();
  replies_->WaitClosed();
  EXPECT_TRUE(replies_->status.ok()) << replies_->status.ToString();
  ASSERT_EQ(replies_->by_id.size(), 7u) << "an id without a request is not answered";
  EXPECT_TRUE(replies_->by_id[10].has_rawput());
  EXPECT_TRUE(replies_->by_id[11].rawget().not_found());
  EXPECT_EQ(replies_->by_id[12].empty().test_id(), 42u);
  EXPECT_EQ(replies_->by_id[13].cmd_case(), BatchCommandsResponse::Response::CMD_NOT_SET);
  EXPECT_THAT(replies_->by_id[14].gc().error().abort(), testing::HasSubstr("not supported"));
  EXPECT_EQ(replies_->by_id[15].flush().errors_size(), 1);
  EXPECT_TRUE(replies_->by_id[16].has_broadcasttxnstatus());
  EXPECT_EQ(replies_->with_health, 1) << "at most once a second";
}

TEST_F(TikvServiceTest, ReadsGoToThePoolOnceAMessageHasUsedUpItsTimeOnTheLoop) {
  std::atomic<int> on_loop = 0;
  observer_.on_call = [&](const RequestTrace& stages) {
    if (stages.read_begin != MonotonicTime()) return;
    ++on_loop;
    clock_.Skip(BatchStream::kInlineBudget);
  };
  auto stream = Open();
  for (int round = 1, id = 0; round <= 2; ++round) {
    BatchCommandsRequest message;
    kvrpcpb::ScanRequest* scan = message.add_requests()->mutable_scan();
    scan->set_version(1);
    scan->set_limit(10);
    message.add_requests()->mutable_rawget()->set_key("a");
    message.add_requests()->mutable_get()->set_key("a");
    for (int i = 0; i < 3; ++i) message.add_request_ids(id++);
    ASSERT_TRUE(stream->Send(message.SerializeAsString()));
    replies_->Wait(id);
    EXPECT_EQ(on_loop, round);
    EXPECT_TRUE(replies_->by_id[id - 3].has_scan());
    EXPECT_TRUE(replies_->by_id[id - 2].rawget().not_found());
    EXPECT_TRUE(replies_->by_id[id - 1].get().not_found());
  }
  stream->HalfClose();
  replies_->WaitClosed();
}

TEST_F(TikvServiceTest, AMessageThatDoesNotParseEndsTheStream) {
  auto stream = Open();
  ASSERT_TRUE(stream->Send("\xff"));
  replies_->WaitClosed();
  EXPECT_TRUE(absl::IsInvalidArgument(replies_->status)) << replies_->status;
}

TEST_F(TikvServiceTest, AWriteThatMayHaveCommittedFailsItsRpc) {
  engine_.loses_writes = true;
  kvrpcpb::PrewriteRequest prewrite;
  prewrite.set_start_version(10);
  prewrite.set_primary_lock("a");
  prewrite.add_mutations()->set_key("a");
  const auto call = [&] {
    return Call<kvrpcpb::PrewriteResponse>("/tikvpb.Tikv/KvPrewrite", prewrite);
  };
  EXPECT_TRUE(call().value().region_error().has_stale_command()) << "two phases: safe to abort";
  prewrite.set_use_async_commit(true);
  EXPECT_TRUE(absl::IsUnavailable(call().status()));

  auto stream = Open();
  BatchCommandsRequest message;
  *message.add_requests()->mutable_prewrite() = prewrite;
  message.add_requests()->mutable_rawget()->set_key("absent");
  for (uint64_t id : {1, 2}) message.add_request_ids(id);
  ASSERT_TRUE(stream->Send(message.SerializeAsString()));
  stream->HalfClose();
  replies_->WaitClosed();
  EXPECT_TRUE(replies_->status.ok());
  EXPECT_EQ(replies_->by_id.at(1).cmd_case(), BatchCommandsResponse::Response::CMD_NOT_SET);
  EXPECT_TRUE(replies_->by_id.at(2).rawget().not_found());
}

TEST_F(TikvServiceTest, RequestedHealthFeedbackIsAlsoOnTheEnclosingMessage) {
  auto stream = Open();
  for (uint64_t id = 1; id <= 3; ++id) {
    BatchCommandsRequest message;
    message.add_requests()->mutable_gethealthfeedback();
    message.add_request_ids(id);
    ASSERT_TRUE(stream->Send(message.SerializeAsString()));
    replies_->Wait(id);
  }
  stream->HalfClose();
  replies_->WaitClosed();
  EXPECT_EQ(replies_->with_health, 3);
  EXPECT_EQ(replies_->by_id[3].gethealthfeedback().health_feedback().store_id(), 3u);
}

TEST_F(TikvServiceTest, AFailedRawScanIsAlsoARegionError) {
  ReadScheduler reads(&engine_, &pool_, &clock_, {.max_result_bytes = 1});
  RawStorage storage(ApiVersion::kV1, &engine_, &reads, &clock_);
  storage.Put({}, "", {{"a", "1"}}, false, [](StorageError) {});
  kvrpcpb::RawScanRequest scan;
  scan.set_limit(1);
  kvrpcpb::RawScanResponse reply;  // Comes inside the call: the scan is short and in memory.
  RawCommands(&gate_, &storage).Run(scan, nullptr, [&](RawPairsResponse r) { reply = r.errors; });
  EXPECT_TRUE(reply.region_error().has_raft_entry_too_large());
  EXPECT_THAT(reply.region_error().message(), testing::HasSubstr("ask for fewer pairs"));
}

TEST_F(TikvServiceTest, AClientWithoutAKeyspaceMayResolveLocksInAnyButNotReadThere) {
  const RequestGate v2(ClusterId(7), ApiVersion::kV2, &clock_);
  TxnCommands commands(&v2, &transactions_, &clock_);
  RequestTrace trace;
  kvrpcpb::CheckTxnStatusRequest check;
  check.set_primary_key("x123a");
  kvrpcpb::CheckTxnStatusResponse status;
  commands.Run<kvrpcpb::CheckTxnStatusRequest, kvrpcpb::CheckTxnStatusResponse>(
      std::move(check), &trace, [&](auto r) { status = r; });
  EXPECT_TRUE(status.error().has_txn_not_found());
  kvrpcpb::GetRequest get;
  get.set_key("x123a");
  kvrpcpb::GetResponse got;
  commands.Run<kvrpcpb::GetRequest, kvrpcpb::GetResponse>(std::move(get), &trace,
                                                          [&](auto r) { got = r; });
  EXPECT_THAT(got.error().abort(), testing::HasSubstr("InvalidKeyMode"));
}

TEST_F(TikvServiceTest, HalfCloseWaitsForTheLastReply) {
  auto stream = Open();
  BatchCommandsRequest message;
  message.add_requests()->mutable_empty()->set_delay_time(50);
  message.add_request_ids(1);
  ASSERT_TRUE(stream->Send(message.SerializeAsString()));
  stream->HalfClose();
  replies_->WaitClosed();
  EXPECT_TRUE(replies_->status.ok());
  EXPECT_EQ(replies_->by_id.size(), 1u);
}

// The first answer is more than may lie unread, so the second request waits until it has gone out.
TEST_F(TikvServiceTest, WhatWaitsForALargeAnswerIsServedAfterIt) {
  kvrpcpb::RawPutRequest put;
  put.set_key("large");
  put.set_value(std::string(size_t{18} << 20, 'x'));
  ASSERT_TRUE(Call<kvrpcpb::RawPutResponse>("/tikvpb.Tikv/RawPut", put).ok());
  auto stream = Open();
  BatchCommandsRequest message;
  for (uint64_t id = 1; id <= 4; ++id) {
    message.add_requests()->mutable_rawget()->set_key("large");
    message.add_request_ids(id);
  }
  ASSERT_TRUE(stream->Send(message.SerializeAsString()));
  BatchCommandsRequest next;
  next.add_requests()->mutable_rawget()->set_key("absent");
  next.add_request_ids(5);
  ASSERT_TRUE(stream->Send(next.SerializeAsString()));
  replies_->Wait(5);
  stream->HalfClose();
  replies_->WaitClosed();
  EXPECT_TRUE(replies_->status.ok()) << replies_->status.ToString();
  EXPECT_TRUE(replies_->by_id[5].rawget().not_found());
}

TEST_F(TikvServiceTest, AnotherClustersRequestEndsTheStreamAfterTheAnswersBefore) {
  auto stream = Open();
  BatchCommandsRequest message;
  message.add_requests()->mutable_rawget()->set_key("absent");
  message.add_request_ids(0);
  constexpr uint64_t kBefore = 50;  // Many, so that some come together with the last.
  for (uint64_t id = 1; id <= kBefore; ++id) {
    message.set_request_ids(0, id);
    ASSERT_TRUE(stream->Send(message.SerializeAsString()));
  }
  message.mutable_requests(0)->mutable_rawget()->mutable_context()->set_cluster_id(8);
  ASSERT_TRUE(stream->Send(message.SerializeAsString()));
  replies_->WaitClosed();
  EXPECT_EQ(replies_->by_id.size(), kBefore);
  EXPECT_TRUE(absl::IsInvalidArgument(replies_->status)) << replies_->status.ToString();
}

TEST_F(TikvServiceTest, HealthFollowsTheStore) {
  using grpc::health::v1::HealthCheckRequest;
  using grpc::health::v1::HealthCheckResponse;
  const auto check = [&](std::string name) {
    HealthCheckRequest request;
    request.set_service(std::move(name));
    return Call<HealthCheckResponse>("/grpc.health.v1.Health/Check", request);
  };
  EXPECT_EQ(check("")->status(), HealthCheckResponse::NOT_SERVING);
  health_.SetServing(true);
  EXPECT_EQ(check("")->status(), HealthCheckResponse::SERVING);
  EXPECT_TRUE(absl::IsNotFound(check("nobody").status()));
}

}  // namespace
}  // namespace tikv::server
