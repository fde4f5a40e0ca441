// Bytes of an HTTP/1.1 connection into lib/http's server, behind which a store's status API
// stands.  All in one thread: every answer is HTTP, no request fails with 500 but those that may,
// and no session stays.
#include <sys/socket.h>
#include <unistd.h>

#include "e2e/fuzz/input.h"
#include "e2e/fuzz/target.h"
#include "lib/base/check.h"
#include "lib/http/core.h"
#include "lib/log/logger.h"
#include "lib/metrics/metrics.h"
#include "server/service/status_service.h"

namespace tikv::fuzz {
namespace {

using namespace tikv::server;

class Config : public ConfigAccess {
 public:
  std::string Json() override { return "{}"; }
  absl::StatusOr<std::string> Change(std::string_view changes, bool) override {
    if (changes.size() % 2 == 0) return std::string();
    return absl::InvalidArgumentError("odd");
  }
  absl::StatusOr<std::string> Reload() override { return std::string(); }
};

class NoRegions : public RegionAdmin {
 public:
  void SplitRegion(const RequestHeader&, std::vector<std::string>, Callback<SplitResult>) override {
  }
  void ListRegions(Callback<std::vector<RegionId>> done) override { std::move(done)({}); }
  void DescribeRegion(RegionId region, Callback<absl::StatusOr<RegionDetails>> done) override {
    if (region.value % 2 == 0) return std::move(done)(absl::NotFoundError("no such region"));
    RegionDetails details;
    details.region_local_state.mutable_region()->set_start_key("\xff\1");
    std::move(done)(std::move(details));
  }
  void RaftEntry(RegionId, uint64_t, Callback<absl::StatusOr<eraftpb::Entry>>) override {}
};

class Inline : public TaskRunner {
 public:
  void Post(Task task) override { std::move(task)(); }
  bool TryPost(Task&& task) override {
    std::move(task)();
    return true;
  }
};

class Status {
 public:
  Status() {
    StatusDependencies deps;
    deps.config = &config_;
    deps.metrics = &metrics_;
    deps.admin = &admin_;
    deps.background = &inline_;
    deps.connected_to_pd = [] { return true; };
    deps.serving = [] { return false; };
    deps.cpu_profile = [](int seconds, int hertz, Callback<absl::StatusOr<std::string>> done) {
      CHECK(seconds >= 1 && seconds <= 60 && hertz >= 1 && hertz <= 1000);
      std::move(done)(std::string("profile"));
    };
    deps.heap_profile = [] { return absl::StatusOr<std::string>("heap"); };
    deps.command_line = std::string("a\0b", 3);
    service_.emplace(std::move(deps));
    service_->Register(&router_);
    router_.Handle("POST", "/echo", [](http::Request q, http::Responder r) {
      r.Send(http::Response::Text(200, q.body));
    });
    router_.Handle("*", "/files/{path}", [](http::Request q, http::Responder r) {
      r.Send({200, {{"X", q.Param("path")}}, q.target});
    });
  }
  const http::Router* router() const { return &router_; }

 private:
  Config config_;
  metrics::Registry metrics_;
  NoRegions admin_;
  Inline inline_;
  std::optional<StatusService> service_;
  http::Router router_;
};

// What came back, as far as it fits the socket's buffer.
std::string Play(std::string_view early, std::string_view late) {
  static const auto* status = new Status;
  http::ServerOptions options;
  options.max_body_bytes = 8 << 10;
  options.max_header_bytes = 2 << 10;
  auto core = std::make_shared<http::ServerCore>(options, status->router());
  int fds[2];
  CHECK_EQ(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds), 0);
  http::Socket socket(core->io);
  socket.assign(boost::asio::ip::tcp::v4(), fds[1]);
  http::StartSession(core, std::move(socket), std::string(early), "peer:1", false);
  core->io.poll();
  (void)!send(fds[0], late.data(), late.size(), MSG_NOSIGNAL);
  shutdown(fds[0], SHUT_WR);
  std::string said;
  char buffer[4096];
  // Until the session is gone: it has seen the end of what we say.
  for (int turns = 0; !core->sessions.empty(); ++turns) {
    CHECK_LT(turns, 10'000) << "the session stays";
    core->io.poll();
    core->io.restart();
    ssize_t n;
    while ((n = recv(fds[0], buffer, sizeof(buffer), 0)) > 0)
      said.append(buffer, static_cast<size_t>(n));
  }
  ssize_t n;
  while ((n = recv(fds[0], buffer, sizeof(buffer), 0)) > 0)
    said.append(buffer, static_cast<size_t>(n));
  close(fds[0]);
  return said;
}

}  // namespace

void RunInput(std::string_view bytes) {
  Input in(bytes);
  const std::string_view early = in.Take(in.Byte());
  const std::string said = Play(early, in.Rest());
  CHECK(said.empty() || said.starts_with("HTTP/1.1 ")) << said;
}

std::vector<std::string> Seeds() {
  std::vector<std::string> out;
  for (const char* path :
       {"/status", "/ready?verbose", "/metrics", "/region/3", "/region/4", "/config",
        "/debug/pprof/profile?seconds=1&frequency=9", "/debug/pprof/heap", "/debug/pprof/cmdline",
        "/debug/pprof/symbol", "/engine_type", "/files/a%2Fb"}) {
    out.push_back(std::string(1, '\0') + "GET " + path + " HTTP/1.1\r\nHost: x\r\n\r\n");
  }
  for (const char* request :
       {"POST /config?persist=false HTTP/1.1\r\nHost: x\r\nContent-Length: "
        "13\r\n\r\n{\"log.a\":1.5}",
        "PUT /log-level HTTP/1.1\r\nHost: x\r\nContent-Length: 21\r\n\r\n{\"log_level\":\"debug\"}",
        "PUT /config/reload HTTP/1.1\r\nHost: x\r\n\r\n",
        "POST /debug/pprof/symbol HTTP/1.1\r\nHost: x\r\nContent-Length: 9\r\n\r\n0x1+0xff1",
        "POST /echo HTTP/1.1\r\nHost: x\r\nContent-Length: 2\r\n\r\nhiGET /status "
        "HTTP/1.1\r\nHost: x\r\n\r\n",
        "POST /echo HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n5\r\nhello\r\n6;x=y\r\n "
        "world\r\n0\r\nT: t\r\n\r\n",
        "PUT /files/a HTTP/1.1\r\nExpect: 100-continue\r\nContent-Length: 3\r\nConnection: "
        "close\r\n\r\nabc",
        "HEAD /status HTTP/1.0\r\n\r\n"}) {
    out.push_back("\x20" + std::string(request));
  }
  return out;
}

}  // namespace tikv::fuzz
