// The HTTP/2 side of one accepted connection.
#pragma once

#include <nghttp2/nghttp2.h>

#include <memory>
#include <string_view>

#include "lib/rpc/call.h"
#include "lib/rpc/closed_streams.h"
#include "lib/rpc/flood_guard.h"
#include "lib/rpc/frame_tracker.h"
#include "lib/rpc/request_dispatcher.h"
#include "lib/rpc/response_writer.h"
#include "lib/rpc/timeouts.h"

namespace tikv::rpc {

// Owns nghttp2's session and the open streams, and enforces the protocol's rules and the limits on
// headers and floods.  Touches no socket.  Runs on the loop.  Handlers run inside Receive and
// GatherOutput, so nothing here may close the connection: it sets terminating() instead.
class Session {
 public:
  // `connection` and `timeouts` must outlive this object.  `suspect`: see FloodGuard.
  Session(std::shared_ptr<ServerState> server, Connection& connection, Timeouts& timeouts,
          std::shared_ptr<Caller> caller, bool suspect);
  ~Session();  // REQUIRES: not open.

  // Takes the client's preface and queues our SETTINGS.  False: out of memory.
  bool Open(std::string_view preface);
  // Cancels all calls and frees nghttp2's session.  Idempotent.
  void End();

  // --- These require an open session.
  // Takes what follows the preface and adds its frames to `*frames`.  False when terminating().
  bool Receive(std::string_view bytes, size_t* frames);
  // Replaces the loop's write buffer with up to about `enough` bytes.  False: nghttp2 failed.
  bool GatherOutput(size_t enough);
  // Checks for stalled requests and adjusts the stream limit.
  void OnTick(Tick& tick);
  nghttp2_session* nghttp2() const { return session_; }  // For PING and GOAWAY.

  // Does what a handler asked for, unless the call's stream has closed.
  static void Apply(Completion completion);

  bool idle() const { return calls_ == nullptr; }
  // A GOAWAY with an error is queued: the owner must send it and close.
  bool terminating() const { return terminating_; }
  bool mid_headers() const { return frames_.MidHeaders(); }
  const FloodGuard& flood_guard() const { return flood_guard_; }
  Connection& connection() const { return connection_; }
  RequestDispatcher& requests() { return requests_; }
  ResponseWriter& responses() { return responses_; }

 private:
  friend struct SessionCallbacks;

  bool Feed(std::string_view bytes);
  void HandleCompletion(Call& call, Completion completion);
  void UpdateStreamLimit(Tick& tick);
  void Link(Call* call);
  void Unlink(Call* call);

  // Those that return int give the result for nghttp2's callback.
  int Terminate(uint32_t error_code, ServerStats::Counter& counter);
  int TerminateFlood(ServerStats::Counter& counter);
  int ChargeControl();
  int ChargeReset(bool cancelled_by_client);
  int CheckClosedStream(int32_t stream_id);
  int OnBeginFrame(const nghttp2_frame_hd& header);
  void OnBeginHeaders(int32_t stream_id);
  int OnHeader(Call& call, std::string_view name, std::string_view value);
  void OnHeadersDone(Call& call, bool end_stream);
  int OnFrame(const nghttp2_frame& frame);
  void OnEndStream(Call& call);
  void OnMalformed(Call& call);
  void OnFrameSent(const nghttp2_frame& frame);
  void OnStreamClosed(Call& call);

  const std::shared_ptr<ServerState> server_;
  const ServerLimits& limits_;
  ServerStats& stats_;
  Connection& connection_;
  Loop& loop_;
  Timeouts& timeouts_;
  const std::shared_ptr<Caller> caller_;

  nghttp2_session* session_ = nullptr;
  bool terminating_ = false;
  bool ended_ = false;
  Call* calls_ = nullptr;  // The open streams, linked; holds a reference to each.
  size_t call_count_ = 0;
  uint32_t stream_limit_;  // As last announced.
  size_t continuations_ = 0;
  FrameTracker frames_;
  ClosedStreams closed_streams_;
  FloodGuard flood_guard_;
  ResponseWriter responses_;
  RequestDispatcher requests_;
};

}  // namespace tikv::rpc
