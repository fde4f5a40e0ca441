// Whatever a client may say on a connection: HTTP/2 in and out of order, then silence.  The server
// closes, keeps nothing of it, and its counters come back to zero.
#include <unistd.h>

#include "e2e/fuzz/input.h"
#include "e2e/fuzz/target.h"
#include "e2e/fuzz/wire.h"
#include "lib/base/check.h"
#include "lib/rpc/gzip.h"
#include "lib/rpc/testing/fixtures.h"
#include "lib/rpc/testing/http2.h"

namespace tikv::fuzz {
namespace {

using rpc::Block;
using rpc::Field;
using rpc::Frame;
using rpc::Message;
using rpc::Number;

// Lives as long as the process.
class Echo {
 public:
  static Echo& Get() {
    static auto* echo = new Echo;
    return *echo;
  }
  int port() const { return port_; }
  const rpc::ServerStats& stats() const { return server_.stats(); }

 private:
  Echo() {
    server_.RegisterUnary("/test/Echo", [](rpc::UnaryCall& call, rpc::RawResponder responder) {
      responder.Reply(call.TakeRequest());
    });
    server_.RegisterStream("/test/Stream", [](rpc::ServerStream stream, const rpc::CallContext&) {
      auto handler = std::make_unique<rpc::FunctionHandler>();
      handler->on_message = [stream](std::string_view m) { stream.Send(std::string(m)); };
      handler->on_half_close = [stream] { stream.Finish(absl::OkStatus()); };
      return handler;
    });
    const auto port = server_.Listen("127.0.0.1:0");
    CHECK_OK(port);
    port_ = *port;
  }

  rpc::Server server_{{.loops = 1}};
  int port_ = 0;
};

// Frames of any type and flags around the input's bytes, behind the honest opening.
std::string Frames(Input in) {
  std::string out;
  for (const std::string& f : rpc::Opening()) out += f;
  while (!in.empty()) {
    const uint8_t what = in.Byte();
    const auto id = static_cast<uint32_t>(in.Number());
    if (what % 3 == 0) {
      static constexpr std::string_view kPaths[] = {"/test/Echo", "/test/Stream", "/test/No"};
      out += Frame(rpc::kHeaders, rpc::kEndHeaders | (what > 200 ? rpc::kEndStream : 0), id,
                   Block(kPaths[what / 3 % 3], what > 100 ? std::string(in.Bytes()) : ""));
    } else if (what % 3 == 1) {
      out +=
          Frame(rpc::kData, what > 128 ? rpc::kEndStream : 0, id, Message(in.Bytes(), what > 230));
    } else {
      const auto type = static_cast<rpc::FrameType>(in.Below(12));
      const uint8_t flags = in.Byte();
      out += Frame(type, flags, id, in.Bytes());
    }
  }
  return out;
}

}  // namespace

void RunInput(std::string_view bytes) {
  Input in(bytes);
  Echo& echo = Echo::Get();
  const bool raw = in.Flip();
  const size_t cut = in.Byte() * 4U;
  PlayRaw(echo.port(), raw ? std::string(in.Rest()) : Frames(in), cut);
  // The peer's view of a close is a moment ahead of the server's.
  const auto& stats = echo.stats();
  for (int i = 0; i < 100'000 && stats.connections > 0; ++i) usleep(100);
  CHECK_EQ(stats.connections, 0U);
  CHECK_EQ(stats.streams, 0U);
  CHECK_EQ(stats.calls, 0U);
  CHECK_EQ(stats.unfinished_bytes, 0U);
  CHECK_EQ(stats.output_bytes, 0U);
}

std::vector<std::string> Seeds() {
  std::string opening;
  for (const std::string& f : rpc::Opening()) opening += f;
  std::string unary = opening, streams = opening, odd = opening;
  for (uint32_t id = 1; id < 6; id += 2) {
    unary += Frame(rpc::kHeaders, rpc::kEndHeaders, id, Block("/test/Echo", Field("k", "v")));
    unary += Frame(rpc::kData, rpc::kEndStream, id, Message(std::string(10 * id, 'x')));
  }
  streams += Frame(rpc::kHeaders, rpc::kEndHeaders, 1, Block("/test/Stream"));
  streams +=
      Frame(rpc::kHeaders, rpc::kEndHeaders, 3, Block("/test/Stream", Field("grpc-timeout", "5S")));
  streams +=
      Frame(rpc::kData, 0, 1, Message("aaa") + Message("")) + Frame(rpc::kPing, 0, 0, "12345678");
  streams +=
      Frame(rpc::kReset, 0, 3, Number(8, 4)) + Frame(rpc::kWindowUpdate, 0, 1, Number(1000, 4));
  streams += Frame(rpc::kHeaders, rpc::kEndHeaders | rpc::kEndStream, 1, Field("trailer", "t"));
  streams += Frame(rpc::kGoAway, 0, 0, Number(0, 8));
  const std::string block =
      Block("/test/Echo", Field("grpc-encoding", "gzip") + Field("x-bin", "YWJj"));
  odd += Frame(rpc::kPriority, 0, 1, Number(3, 4) + "\x10");
  odd += Frame(rpc::kHeaders, 0, 1, block.substr(0, 20));
  odd += Frame(rpc::kContinuation, rpc::kEndHeaders, 1, block.substr(20));
  odd += Frame(rpc::kData, rpc::kEndStream, 1, Message(rpc::Gzip(std::string(40'000, 'z')), true));
  odd += Frame(rpc::kSettings, 0, 0, Number(4, 2) + Number(100, 4));
  std::vector<std::string> out;
  for (const std::string& s : {unary, streams, odd}) out.push_back(std::string("\1\xff", 2) + s);
  // Through Frames(): a header and data on stream 1, a stream and a reset.
  using namespace std::string_literals;
  out.push_back("\0\xff\3\1\x81\1\5hello\0\3\7\3\3abc\2\3\3\0\4\0\0\0\x08"s);
  out.push_back("\1\xffGET / HTTP/1.1\r\nHost: x\r\n\r\n"s);
  return out;
}

}  // namespace tikv::fuzz
