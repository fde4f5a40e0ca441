// Serves the methods of a Server to a simulated network.
//
//   Server server({});
//   PdService pd(..., &server);                      // As for a real one.
//   SimService service(SimProcess(&network, &machine), &server);
//   network.Listen(&machine, "pd-1:2379", &service);  // In place of server.Listen().
#pragma once

#include <memory>
#include <set>

#include "lib/rpc/server.h"
#include "lib/rpc/sim/process.h"

namespace tikv::rpc {

// Sees what a server is asked and what it answers, as it happens: for checks that trust nobody.
class CallObserver {
 public:
  virtual ~CallObserver() = default;
  virtual void OnRequest(std::string_view path, std::string_view message) = 0;
  virtual void OnReply(std::string_view path, std::string_view message) = 0;
};

// Handlers run on the machine's network strand, which plays the event loop.  Answers may come from
// any strand and are on their way at once.  Must outlive the process; the server need not.
// A caller's certificate bears the name of its machine, up to the first hyphen.
//
// Not simulated: limits and flow control of HTTP/2 (streams tell their pending bytes, though),
// compression, trailers and initial metadata, the deadline as the server sees it.
class SimService final : public sim::NetworkService {
 public:
  // `observer` may be null; it lives as long as the process.
  SimService(SimProcess process, Server* server, CallObserver* observer = nullptr)
      : process_(process), state_(server->state()), observer_(observer) {}

  std::unique_ptr<sim::StreamHandler> Accept(const sim::StreamHead& head,
                                             sim::Stream stream) override;
  // For how long the server has had the oldest unary call that it has not let go of.  Nobody need
  // wait for its answer any more.
  Duration OldestCall() const;

 private:
  using Arrivals = std::multiset<MonotonicTime>;

  const SimProcess process_;
  const std::shared_ptr<ServerState> state_;
  CallObserver* const observer_;
  // Calls may outlive the process.
  const std::shared_ptr<Arrivals> arrivals_ = std::make_shared<Arrivals>();
};

}  // namespace tikv::rpc
