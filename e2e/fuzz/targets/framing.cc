// gRPC's framing and texts: messages cut anywhere, gzip, time-outs, metadata, header rules, the
// TLS hello.
#include "e2e/fuzz/input.h"
#include "e2e/fuzz/target.h"
#include "lib/base/check.h"
#include "lib/rpc/message_reader.h"
#include "lib/rpc/request_rules.h"
#include "lib/rpc/testing/gzip.h"
#include "lib/rpc/transport.h"
#include "lib/rpc/wire.h"

namespace tikv::fuzz {
namespace {

constexpr size_t kMaxMessage = 1000;
constexpr size_t kMaxInflated = 1 << 20;

struct Read {
  std::vector<std::string> messages;
  bool failed = false;
  friend bool operator==(const Read&, const Read&) = default;
};

// Chunks end where `cuts` says; the reader keeps no more than one message.
Read ReadAll(std::string_view bytes, Input cuts) {
  rpc::MessageReader reader;
  Read out;
  while (!bytes.empty()) {
    std::string_view chunk = bytes.substr(0, cuts.empty() ? bytes.size() : 1 + cuts.Byte());
    bytes.remove_prefix(chunk.size());
    while (!chunk.empty()) {
      const auto taken = reader.Feed(
          chunk, kMaxMessage, [&](std::string_view message, std::string* owned, bool compressed) {
            CHECK(owned == nullptr || *owned == message);
            out.messages.push_back((compressed ? "z" : "p") + std::string(message));
            return message.size() % 2 == 0;  // Some stop it.
          });
      out.failed = !taken.ok();
      if (out.failed) return out;
      CHECK_GT(*taken, 0U);
      chunk.remove_prefix(*taken);
      CHECK_LE(reader.buffered_bytes(), kMaxMessage);
    }
  }
  return out;
}

void Messages(Input in) {
  const std::string_view cuts = in.Bytes();
  const std::string_view stream = in.Rest();
  CHECK(ReadAll(stream, Input(cuts)) == ReadAll(stream, Input({})));
}

void Compression(std::string_view bytes) {
  const rpc::InflateLimits limits{kMaxInflated, 100};
  const auto plain = rpc::Gunzip(std::string(bytes), limits);
  if (plain.ok()) CHECK_LE(plain->size(), kMaxInflated);
  rpc::Inflater steps(std::string(bytes), limits);
  absl::StatusOr<bool> done = false;
  while (done.ok() && !*done) {
    done = steps.Step(1000);
    CHECK_LE(steps.held_bytes(), bytes.size() + kMaxInflated + 1);
  }
  CHECK_EQ(done.ok(), plain.ok());
  if (done.ok()) CHECK(steps.TakeOutput() == *plain);
  const auto again = rpc::Gunzip(rpc::Gzip(bytes), limits);
  CHECK(again.ok() && *again == bytes);
}

void Texts(std::string_view text) {
  if (const auto nanos = rpc::ParseTimeout(text)) CHECK_GE(*nanos, 0);
  for (const char c : rpc::EncodeMessage(text)) CHECK(c >= ' ' && c <= '~');
  const std::string coded = rpc::Base64Encode(text);
  CHECK(rpc::Base64Decode(coded) == text);
  if (const auto bytes = rpc::Base64Decode(text)) CHECK_LE(bytes->size(), text.size());
  (void)rpc::ClientHelloOffers(text, "h2");
}

void Headers(Input in) {
  static constexpr std::string_view kNames[] = {
      ":method", ":path", ":scheme",        ":authority", ":status", "te",
      "host",    "",      "content-length", "connection", "Upper",   "content-type"};
  rpc::RequestRules rules;
  bool ok = true;
  while (ok && !in.empty()) {
    const size_t name = in.Below(std::size(kNames) + 1);
    const std::string_view own = name < std::size(kNames) ? kNames[name] : in.Bytes();
    ok =
        in.Flip() ? rules.OnHeader(own, in.Bytes()) : rpc::RequestRules::OnTrailer(own, in.Bytes());
  }
  if (!ok || !rules.OnHeadersEnd()) return;
  (void)(rules.OnBody(7) && rules.OnBodyEnd());
}

}  // namespace

void RunInput(std::string_view bytes) {
  Input in(bytes);
  switch (in.Below(4)) {
    case 0:
      return Messages(in);
    case 1:
      return Compression(in.Rest());
    case 2:
      return Texts(in.Rest());
    default:
      return Headers(in);
  }
}

std::vector<std::string> Seeds() {
  using namespace std::string_literals;
  const auto message = [](std::string_view body, char flag) {
    std::string out{flag, 0, 0, static_cast<char>(body.size() >> 8),
                    static_cast<char>(body.size())};
    return out.append(body);
  };
  std::string hello = "\x16\x03\x01";  // ClientHello that offers h2 and http/1.1.
  std::string alpn = "\0\x10\0\x0e\0\x0c\x02h2\x08http/1.1"s;
  std::string body = "\x03\x03"s + std::string(32, 'r') + "\0\0\2\x13\x01\1\0"s;
  body += "\0"s + static_cast<char>(alpn.size()) + alpn;
  std::string handshake = "\1\0\0"s + static_cast<char>(body.size()) + body;
  hello += "\0"s + static_cast<char>(handshake.size()) + handshake;
  return {
      "\0\3\1\5\x20"s + message("hello", 0) + message("", 0) + message(std::string(600, 'x'), 1),
      "\1" + rpc::Gzip(std::string(5000, 'z').append("and more")),
      "\1plain",
      "\2"
      "250m",
      "\2"
      "99999999H",
      "\2YWJj",
      "\2YQ==",
      "\2" + hello,
      "\3\0\1\4POST\1\1\2/x\2\1\4http\5\1\x08trailers\x08\1\0017\7\1\1x"s};
}

}  // namespace tikv::fuzz
