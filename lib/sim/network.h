// What machines hear of each other: streams of messages that are late, held up or broken.
//
//   Network network(&scheduler, Random(seed, "network"));
//   network.Listen(&store, "store-1:20160", &service);          // A NetworkService.
//   auto stream = network.Open(&client, "store-1:20160", {.path = "/p"}, std::move(handler));
//   stream->Send(bytes);
//
// Everything is a stream, a unary call too, since TCP and HTTP/2 know nothing else: messages keep
// their order, none is lost or altered unless the stream breaks, and who is told of that, and when,
// depends on which way the packets still go.  lib/rpc/sim has lib/rpc's servers and channels on
// top.
#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "lib/base/callback.h"
#include "lib/env/random.h"
#include "lib/sim/scheduler.h"

namespace tikv::sim {

struct NetworkState;  // Internal, as Flow.
struct Flow;

// What the opener of a stream says first.
struct StreamHead {
  std::string path;
  std::vector<std::pair<std::string, std::string>> metadata;
  Duration timeout{
      0};  // For the server to know; zero: none.  The caller's clock is its own matter.
};

// The ears of one end.  Called on its machine's network strand, destroyed after OnClosed or with
// the process.
class StreamHandler {
 public:
  virtual ~StreamHandler() = default;
  virtual void OnMessage(std::string message) = 0;
  virtual void OnHalfClose() {}
  // All that this end sent has been taken by the other one.
  virtual void OnDrained() {}
  // The last call: what the other end closed with, or why the stream broke (Unavailable).
  virtual void OnClosed(const absl::Status& status) = 0;
};

// The mouth of one end.  A cheap copyable handle; calls after the end do nothing.
class Stream {
 public:
  Stream() = default;
  Stream(std::shared_ptr<Flow> flow, int side) : flow_(std::move(flow)), side_(side) {}

  // False: the stream has ended.
  bool Send(std::string message) const;
  void HalfClose() const;
  // After what was sent before.  This end hears nothing more, not even OnClosed.
  void Close(absl::Status status) const;
  // Holds what arrives until Resume; the other end's pending bytes grow.
  void Pause() const;
  void Resume() const;
  // Sent here and not taken by the other end yet.
  size_t pending_bytes() const;
  // The machine at the other end; null before it has answered.
  Machine* peer() const;
  explicit operator bool() const { return flow_ != nullptr; }

 private:
  std::shared_ptr<Flow> flow_;
  int side_ = 0;
};

// What a process serves at an address.  Called on its machine's network strand.
class NetworkService {
 public:
  virtual ~NetworkService() = default;
  // May already use `stream`; null only after having closed it.
  virtual std::unique_ptr<StreamHandler> Accept(const StreamHead& head, Stream stream) = 0;
};

// How packets travel from one machine to another.  "One in" 0: never.
struct LinkQuality {
  Duration delay = std::chrono::microseconds(100);  // At least,
  Duration jitter = std::chrono::microseconds(50);  // and up to so much more.
  uint64_t slow_one_in = 0;                         // Packets that take,
  Duration slow_delay{0};                           // up to, so much longer.
  uint64_t break_one_in = 0;                        // Packets after which the stream is broken.
  // On streams that bear it (SetLoose): messages that arrive twice, and that arrive after later
  // ones.
  uint64_t repeat_one_in = 0;
  uint64_t overtake_one_in = 0;
  Duration overtake_delay = std::chrono::milliseconds(10);  // Up to so much later.
  uint64_t bytes_per_second = 0;                            // 0: no limit.
  uint64_t damage_one_in = 0;  // Messages with a wrong bit, on streams that bear it (SetChecked).
};

// When the ends of a stream give up.
struct NetworkTimeouts {
  Duration connect = std::chrono::seconds(2);
  // A link that is cut for longer breaks the streams over it; each end finds out by itself, after
  // between the first and the second.
  Duration keepalive_min = std::chrono::seconds(2);
  Duration keepalive_max = std::chrono::seconds(13);
  Duration attentive_keepalive_max = std::chrono::seconds(5);  // See SetAttentive.
};

// Not thread-safe.  Must outlive the streams' users and not its scheduler or machines.
class Network {
 public:
  Network(Scheduler* scheduler, Random random, NetworkTimeouts timeouts = {});
  ~Network();
  Network(const Network&) = delete;
  Network& operator=(const Network&) = delete;

  // Until the process dies or StopListening.  `service` must live that long.
  void Listen(Machine* machine, const std::string& address, NetworkService* service);
  void StopListening(const std::string& address);

  Stream Open(Machine* from, const std::string& address, StreamHead head,
              std::unique_ptr<StreamHandler> handler);
  // Streams of this path carry messages that may be repeated and reordered, as Raft's may: several
  // connections after one another, seen as one.
  void SetLoose(std::string path);
  // Streams of this path carry, after their first message, what the receiver holds against a
  // checksum.
  void SetChecked(std::string path);
  // Ends of such streams look after each other more closely than others: members of one group.
  void SetAttentive(std::string path);
  // Where handlers of the machine's present process run.
  Executor* StrandOf(Machine* machine);

  // --- Faults.
  void SetQuality(const LinkQuality& quality);  // Of all links.
  void SetQuality(Machine* from, Machine* to, const LinkQuality& quality);
  // Packets from one to the other wait until Heal, then go on.
  void Cut(Machine* from, Machine* to);
  void Heal(Machine* from, Machine* to);
  void HealAll();
  bool IsCut(Machine* from, Machine* to) const;
  // Who stands between the two forgets their connections: nothing arrives over them any more, each
  // end finds out by its keepalive, and new ones work.
  void Forget(Machine* a, Machine* b);
  // The machine's power goes: no other end hears of it until its keepalive finds out, while the
  // streams of a process that is only killed are reset at once.  Kill it next.
  void Unplug(Machine* machine);

  uint64_t messages() const;
  uint64_t bytes() const;
  size_t open_streams() const;
  // Sent, and not taken by whom it is for.
  size_t waiting_bytes() const;

 private:
  std::shared_ptr<NetworkState> state_;
};

}  // namespace tikv::sim
