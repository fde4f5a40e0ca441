// One accepted connection: looks at its first bytes, then speaks HTTP/2 and gRPC.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "lib/rpc/backlog.h"
#include "lib/rpc/loop.h"
#include "lib/rpc/read_size.h"
#include "lib/rpc/session.h"
#include "lib/rpc/timeouts.h"
#include "lib/rpc/transport.h"

namespace tikv::rpc {

// Owns the socket and moves bytes between it and the Session.  Lives on one loop, which owns it.
// States only advance: sniffing, open, lingering, closed.
class Connection final : public EventSource, public Timer {
 public:
  Connection(std::shared_ptr<ServerState> server, Loop* loop, int fd, std::string peer,
             std::string peer_ip);

  void Start();
  void OnEvents(uint32_t events) override;
  void OnTimer() override;  // One timer serves all timeouts of the connection.
  // Writes what the session has to say; the loop calls it once per turn.
  void Flush();
  // Ends everything on the connection and retires it.  Not from within nghttp2's callbacks.
  void Close();

  // GOAWAY in two steps: the first says that the connection will end, the second which streams
  // were accepted.
  void BeginDrain();
  void FinishDrain();
  // Ends an idle connection so that its client knows that nothing was lost.
  void GoAway();
  // For a client whose certificate has expired or lost its rights.  Accepts no more calls, and
  // closes in a second if some are still open then.
  void Dismiss();
  bool idle() const { return session_.idle(); }
  bool lingering() const { return state_ == State::kLingering; }
  int64_t last_activity_ns() const { return timeouts_.last_read_ns(); }
  const std::string& peer_ip() const { return peer_ip_; }

  // For the session and its calls.
  void RequestFlush() { loop_->MarkDirty(this); }
  // Has OnTimer run after `delay_ns` at the latest.
  void ScheduleTick(int64_t delay_ns);
  Loop& loop() const { return *loop_; }
  const Transport& transport() const { return transport_; }
  // For how long what the peer sends has been waiting, at least.
  int64_t behind_ns() const;

  // For the loop.
  size_t loop_index() const { return loop_index_; }
  void set_loop_index(size_t i) { loop_index_ = i; }
  bool TestAndSetDirty() { return std::exchange(dirty_, true); }

 private:
  enum class State { kSniffing, kOpen, kLingering, kClosed };

  bool SniffTls();
  void Sniff(std::string_view bytes);
  void HandOver(std::string bytes, bool tls);
  void ReadOnce();
  void Receive(std::string_view bytes);
  bool IsBacklogged() const;
  bool ShedConnection();
  bool Write(std::string_view bytes);
  bool WriteLeftover();
  void UpdateInterest();
  ServerStats::Counter* CheckTimeouts(Tick& tick);
  bool DismissalDue(Tick& tick);
  void Linger();
  void DiscardInput();
  void EndSession(State state);
  bool over() const { return state_ == State::kLingering || state_ == State::kClosed; }

  const std::shared_ptr<ServerState> server_;
  const ServerLimits& limits_;
  ServerStats& stats_;
  Loop* const loop_;
  Transport transport_;
  const std::shared_ptr<Caller> caller_;
  const std::string peer_ip_;

  State state_ = State::kSniffing;
  bool dirty_ = false;
  bool want_write_ = false;  // Registered for EPOLLOUT.
  bool draining_ = false;
  bool goaway_due_ = false;
  bool held_;                // A suspect that is not read from yet.
  bool peek_later_ = false;  // TLS: the ClientHello is incomplete, look again soon.
  size_t loop_index_ = 0;
  std::string sniffed_;
  ReadSize read_size_;
  Backlog backlog_;
  std::string leftover_;  // Accepted from the session, not yet by the socket.
  size_t leftover_at_ = 0;
  size_t discarded_bytes_ = 0;  // While lingering.
  int64_t tick_due_ns_ = INT64_MAX;
  int64_t dismissed_by_ns_ = INT64_MAX;

  Timeouts timeouts_;
  Session session_;
};

}  // namespace tikv::rpc
