#include "lib/rpc/method_metrics.h"

#include <gtest/gtest.h>

#include "lib/base/check.h"
#include "lib/base/status.h"
#include "lib/rpc/testing/fixtures.h"

namespace tikv::rpc {
namespace {

class MethodMetricsTest : public testing::Test {
 protected:
  MethodMetricsTest() {
    server_.RegisterUnary("/t.T/Echo", [](UnaryCall& call, RawResponder responder) {
      responder.Reply(call.TakeRequest());
    });
    server_.RegisterUnary("/t.T/Fail", [](UnaryCall&, RawResponder responder) {
      responder.Fail(NotFound("nothing"));
    });
    server_.RegisterStream("/t.T/Stream", [this](ServerStream stream, const CallContext&) {
      auto handler = std::make_unique<FunctionHandler>();
      handler->on_message = [stream](std::string_view m) { stream.Send(std::string(m)); };
      handler->on_closed = [this](const absl::Status& reason) { closed_.Set(reason); };
      return handler;
    });
    CountMethods(&server_, &registry_);
    const auto port = server_.Listen("127.0.0.1:0");
    CHECK(port.ok()) << port.status();
    channel_ = pool_.Get(fmt::format("127.0.0.1:{}", *port));
  }

  bool Shows(const std::string& line) {
    return ("\n" + registry_.Text()).find("\n" + line + "\n") != std::string::npos;
  }

  metrics::Registry registry_;
  Awaited<absl::Status> closed_;
  Server server_{ServerOptions()};
  GrpcChannelPool pool_;
  std::shared_ptr<Channel> channel_;
};

TEST_F(MethodMetricsTest, CountsCallsByMethodAndOutcome) {
  const CallOptions options{.timeout = std::chrono::seconds(20)};
  for (int i = 0; i < 3; ++i) {
    ASSERT_TRUE(channel_->UnaryAndWait("/t.T/Echo", "x", options).ok());
  }
  ASSERT_FALSE(channel_->UnaryAndWait("/t.T/Fail", "x", options).ok());
  const std::string echo = R"({grpc_type="unary",grpc_service="t.T",grpc_method="Echo"})";
  EXPECT_TRUE(Shows("grpc_server_started_total" + echo + " 3"));
  EXPECT_TRUE(Shows("grpc_server_msg_received_total" + echo + " 3"));
  EXPECT_TRUE(Shows("grpc_server_msg_sent_total" + echo + " 3"));
  EXPECT_TRUE(Shows("grpc_server_handling_seconds_count" + echo + " 3"));
  const std::string outcome = R"(grpc_server_handled_total{grpc_type="unary",grpc_service="t.T",)";
  EXPECT_TRUE(Shows(outcome + R"(grpc_method="Echo",grpc_code="OK"} 3)"));
  EXPECT_TRUE(Shows(outcome + R"(grpc_method="Fail",grpc_code="NotFound"} 1)"));
  EXPECT_FALSE(
      Shows("grpc_server_msg_sent_total{grpc_type=\"unary\",grpc_service=\"t.T\","
            "grpc_method=\"Fail\"} 1"));
}

TEST_F(MethodMetricsTest, AStreamThatIsCancelledHasEnded) {
  StreamLog log;
  auto stream = channel_->OpenStream("/t.T/Stream", {}, log.NewHandler());
  stream->Send("a");
  stream->Send("b");
  log.WaitForMessages(2);
  const std::string name = R"(grpc_type="bidi_stream",grpc_service="t.T",grpc_method="Stream")";
  EXPECT_TRUE(Shows("grpc_server_msg_received_total{" + name + "} 2"));
  EXPECT_FALSE(Shows("grpc_server_handling_seconds_count{" + name + "} 1"));
  stream->Cancel();
  closed_.Get().IgnoreError();
  EXPECT_TRUE(Shows("grpc_server_handled_total{" + name + R"(,grpc_code="Canceled"} 1)"));
  EXPECT_TRUE(Shows("grpc_server_handling_seconds_count{" + name + "} 1"));
}

}  // namespace
}  // namespace tikv::rpc
