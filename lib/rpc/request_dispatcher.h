// From received bytes to handlers.
#pragma once

#include <absl/status/status.h>
#include <nghttp2/nghttp2.h>

#include <string>
#include <string_view>
#include <vector>

#include "lib/rpc/call.h"
#include "lib/rpc/fifo.h"
#include "lib/rpc/flow_control.h"
#include "lib/rpc/response_writer.h"
#include "lib/rpc/timeouts.h"

namespace tikv::rpc {

// Cuts the DATA of one connection's calls into messages and runs their handlers.  Keeps the calls
// that have to wait: for more bytes, for room in the output budget, or for their turn to inflate.
// Runs on the loop.  Every call that is passed in must have an open stream.
class RequestDispatcher {
 public:
  // All arguments must outlive this object.
  RequestDispatcher(ServerState& server, Connection& connection, ResponseWriter& responses);
  void Attach(nghttp2_session* session) { session_ = session; }  // Before the first call.

  // Finds the method of a call with complete and valid headers, and starts a stream's handler.
  void StartCall(Call& call);
  // Answers at once and ignores what else the client sends on this stream.
  void Refuse(Call& call, absl::Status status);
  // `bytes` must stay valid until the next StashRequests.
  void OnData(Call& call, std::string_view bytes);
  void OnEndStream(Call& call);
  void Resume(Call& call);  // After ServerStream::Pause.
  // Refuses the call if its message has stopped arriving.
  void CheckStall(Call& call, Tick& tick);
  // Frees the call's request bytes and its grant.
  void OnStreamClosed(Call& call);
  // Forgets all waiting calls, before the connection closes their streams.
  void Clear();

  // After each read: copies unfinished requests out of the shared read buffer, and counts them.
  // Also around each write: a backlog may end in a large message, whose sender waits for credit.
  void StashRequests();
  // Before each write: calls OnCaughtUp of the streams that got messages.
  void NotifyCaughtUp();
  bool needs_notify() const { return !fed_.empty(); }
  // After each write: resumes parked calls, oldest first, and inflates one slice.
  void ResumeWaiting();

 private:
  size_t MaxMessageBytes(const Call& call) const;
  void FeedUnary(Call& call, std::string_view bytes);
  void FeedStream(Call& call, std::string_view bytes);
  bool PassMessage(Call& call, std::string_view message, std::string* owned, bool compressed);
  void DeliverMessage(Call& call, std::string_view message);
  void DeliverHalfClose(Call& call);
  void DeliverBacklog(Call& call);
  void RunUnary(Call& call);

  void Park(Call& call);
  void UnparkCalls();
  bool Unpark(Call& call, bool shared_has_room);

  void NoteIncomplete(Call& call);
  void Charge(Call& call);
  void RefuseOverLimit(Call& call);
  void ReturnCredit(Call& call);
  void CreditGranted(Call& call);
  void ReleaseGrant(Call& call);

  bool Inflate(Call& call, std::string message, std::string* out);
  void OnBadCompression(Call& call, const absl::Status& status);
  void InflateSlice();
  void OnInflated(Call& call, std::string message);

  ServerState& server_;
  const ServerLimits& limits_;
  ServerStats& stats_;
  Connection& connection_;
  ResponseWriter& responses_;
  const OutputBudget& output_;
  nghttp2_session* session_ = nullptr;
  FlowControl flow_;

  // These may hold calls whose stream has closed since.
  std::vector<CallRef> unstable_;  // For StashRequests.
  std::vector<CallRef> fed_;       // For NotifyCaughtUp.
  std::vector<CallRef> parked_;    // Oldest first.
  Fifo<CallRef> inflating_;
};

}  // namespace tikv::rpc
