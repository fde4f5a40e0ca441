// How many watches all clients together may have.
#include <gtest/gtest.h>

#include "pd/service/etcd/testing/service_fixture.h"

namespace tikv::pd::etcd {
namespace {

using etcdserverpb::WatchRequest;
using etcdserverpb::WatchResponse;

class WatchTest : public ServiceFixture {
 protected:
  // One client's stream.
  struct Stream {
    std::shared_ptr<rpc::ClientStream> out;
    std::vector<WatchResponse> heard;
  };
  class Recorder : public rpc::ClientStreamHandler {
   public:
    explicit Recorder(Stream* stream) : stream_(stream) {}
    void OnMessage(std::string_view bytes) override {
      ASSERT_TRUE(stream_->heard.emplace_back().ParseFromArray(bytes.data(),
                                                               static_cast<int>(bytes.size())));
    }
    void OnClosed(const absl::Status&) override {}

   private:
    Stream* const stream_;
  };

  void Open(Stream* stream) {
    stream->out = channels_.Get("pd:2379")->OpenStream("/etcdserverpb.Watch/Watch", {},
                                                       std::make_unique<Recorder>(stream));
  }
  WatchResponse Ask(Stream* stream, const WatchRequest& request) {
    const size_t before = stream->heard.size();
    stream->out->Send(request.SerializeAsString());
    sim_.RunUntil([&] { return stream->heard.size() > before; }, std::chrono::seconds(5));
    return stream->heard.size() > before ? stream->heard.back() : WatchResponse();
  }
  WatchResponse Create(Stream* stream, size_t key_bytes) {
    WatchRequest request;
    request.mutable_create_request()->set_key(std::string(key_bytes, 'k'));
    return Ask(stream, request);
  }
};

TEST_F(WatchTest, AllStreamsTogetherHaveABound) {
  constexpr size_t kKey = 8 << 20;
  Stream first, second;
  Open(&first);
  Open(&second);
  size_t created = 0;
  for (WatchResponse answer; created < 100; ++created) {
    answer = Create(created % 2 == 0 ? &first : &second, kKey);
    ASSERT_TRUE(answer.created());
    if (!answer.canceled()) continue;
    EXPECT_EQ(answer.cancel_reason(), "etcdserver: too many requests");
    break;
  }
  EXPECT_EQ(created, 12u) << "long keys count for more";
  EXPECT_FALSE(Create(&first, 1).canceled());
  // What is cancelled makes room, and so does a stream that ends.
  WatchRequest cancel;
  cancel.mutable_cancel_request()->set_watch_id(first.heard[0].watch_id());
  EXPECT_TRUE(Ask(&first, cancel).canceled());
  EXPECT_FALSE(Create(&second, kKey).canceled());
  EXPECT_TRUE(Create(&second, kKey).canceled());
  first.out->Cancel();
  sim_.RunFor(std::chrono::seconds(1));
  EXPECT_FALSE(Create(&second, kKey).canceled());
}

}  // namespace
}  // namespace tikv::pd::etcd
