#include "e2e/fuzz/wire.h"

#include <netinet/tcp.h>
#include <unistd.h>

#include "lib/base/check.h"
#include "lib/rpc/testing/http2.h"

namespace tikv::fuzz {
namespace {

using rpc::Frame;

constexpr size_t kFrameHead = 9;
// Beyond it the request would need the server's credit first.
constexpr size_t kMaxBody = 16'000;

// libFuzzer's timer interrupts what waits.
template <class F>
auto Retry(F call) {
  auto n = call();
  while (n < 0 && errno == EINTR) n = call();
  return n;
}

int Connect(int port) {
  int fd = rpc::ConnectTo(port);
  for (int tries = 0; fd < 0 && errno == EINTR && tries < 100; ++tries) fd = rpc::ConnectTo(port);
  CHECK_GE(fd, 0) << "connect: " << errno;
  const int on = 1;  // Else small writes wait for acknowledgements of earlier ones.
  setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
  return fd;
}

uint32_t Number(std::string_view bytes) {
  uint32_t n = 0;
  for (const char c : bytes) n = n << 8 | static_cast<uint8_t>(c);
  return n;
}

}  // namespace

GrpcConnection::GrpcConnection(int port) : fd_(Connect(port)) {
  // Large windows, so that no answer waits for us.
  const std::string settings = rpc::Number(4, 2) + rpc::Number(0x7fffffff, 4);
  Send("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + Frame(rpc::kSettings, 0, 0, settings) +
       Frame(rpc::kWindowUpdate, 0, 0, rpc::Number(1 << 30, 4)));
}

GrpcConnection::~GrpcConnection() {
  const linger reset{.l_onoff = 1, .l_linger = 0};
  setsockopt(fd_, SOL_SOCKET, SO_LINGER, &reset, sizeof(reset));
  close(fd_);
}

bool GrpcConnection::Send(std::string_view bytes) {
  while (!closed_ && !bytes.empty()) {
    const ssize_t n = Retry([&] { return send(fd_, bytes.data(), bytes.size(), MSG_NOSIGNAL); });
    if (n <= 0) {
      closed_ = true;
    } else {
      bytes.remove_prefix(static_cast<size_t>(n));
    }
  }
  return !closed_;
}

bool GrpcConnection::ReadExactly(size_t n, std::string* out) {
  out->resize(n);
  for (size_t at = 0; at < n;) {
    const ssize_t got = Retry([&] { return recv(fd_, out->data() + at, n - at, 0); });
    CHECK(got >= 0 || errno != EAGAIN) << "the server does not answer";
    if (got <= 0) return false;
    at += static_cast<size_t>(got);
  }
  return true;
}

GrpcConnection::Seen GrpcConnection::ReadFrame(uint32_t stream) {
  std::string head, body;
  if (!ReadExactly(kFrameHead, &head) ||
      !ReadExactly(Number(std::string_view(head).substr(0, 3)), &body)) {
    closed_ = true;
    return Seen::kClosed;
  }
  const auto flags = static_cast<uint8_t>(head[4]);
  const bool ours = Number(std::string_view(head).substr(5)) == stream;
  switch (static_cast<rpc::FrameType>(head[3])) {
    case rpc::kSettings:
      if ((flags & rpc::kAck) == 0) Send(Frame(rpc::kSettings, rpc::kAck, 0, ""));
      return Seen::kNothing;
    case rpc::kPing:
      if ((flags & rpc::kAck) != 0) return Seen::kPong;
      Send(Frame(rpc::kPing, rpc::kAck, 0, body));
      return Seen::kNothing;
    case rpc::kReset:
      return ours ? Seen::kEnd : Seen::kNothing;
    case rpc::kHeaders:
    case rpc::kData:
      return ours && (flags & rpc::kEndStream) != 0 ? Seen::kEnd : Seen::kNothing;
    default:
      return Seen::kNothing;
  }
}

bool GrpcConnection::Call(std::string_view path, const std::vector<std::string>& messages,
                          bool unary) {
  std::string body;
  for (const std::string& m : messages) {
    if (body.size() + m.size() < kMaxBody) body += rpc::Message(m);
  }
  const uint32_t stream = next_stream_;
  next_stream_ += 2;
  Send(Frame(rpc::kHeaders, rpc::kEndHeaders, stream, rpc::Block(path)) +
       Frame(rpc::kData, rpc::kEndStream, stream, body) + Frame(rpc::kPing, 0, 0, "12345678"));
  bool ended = false, pong = false;
  while (!closed_ && !(ended && pong)) {
    const Seen seen = ReadFrame(stream);
    ended |= seen == Seen::kEnd;
    pong |= seen == Seen::kPong;
    if (pong && !ended && !unary) {
      ended = Send(Frame(rpc::kReset, 0, stream, rpc::Number(8, 4)));
    }
  }
  return !closed_;
}

void PlayRaw(int port, std::string_view bytes, size_t cut) {
  const int fd = Connect(port);
  for (const auto piece : {bytes.substr(0, cut), bytes.substr(std::min(cut, bytes.size()))}) {
    if (Retry([&] { return send(fd, piece.data(), piece.size(), MSG_NOSIGNAL); }) < 0) break;
  }
  shutdown(fd, SHUT_WR);
  char buffer[4096];
  ssize_t n = 1;
  while (n > 0) n = Retry([&] { return recv(fd, buffer, sizeof(buffer), 0); });
  CHECK(n == 0 || errno != EAGAIN) << "the server does not close";
  close(fd);
}

std::vector<RpcMethod> MethodsOf(std::initializer_list<const char*> services) {
  std::vector<RpcMethod> out;
  for (const char* name : services) {
    const auto* service =
        google::protobuf::DescriptorPool::generated_pool()->FindServiceByName(name);
    CHECK(service != nullptr) << name;
    for (int i = 0; i < service->method_count(); ++i) {
      const auto* m = service->method(i);
      out.push_back({"/" + service->full_name() + "/" + m->name(), m->input_type(),
                     !m->client_streaming() && !m->server_streaming()});
    }
  }
  return out;
}

}  // namespace tikv::fuzz
