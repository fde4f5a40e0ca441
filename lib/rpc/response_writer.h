// From handlers to frames.
#pragma once

#include <absl/status/status.h>
#include <nghttp2/nghttp2.h>

#include <memory>
#include <string>
#include <vector>

#include "lib/rpc/call.h"
#include "lib/rpc/output_budget.h"
#include "lib/rpc/timeouts.h"

namespace tikv::rpc {

class Connection;

// The output queue of one connection.  A call's messages wait in Call::out, counted by budget(),
// until nghttp2 has window for them, and are then copied once, into the loop's write buffer.
// Runs on the loop.  Every call that is passed in must have an open stream.
class ResponseWriter {
 public:
  static constexpr size_t kTurnBytes = 512 << 10;  // Output of one connection and turn.

  // All arguments must outlive this object.
  ResponseWriter(ServerState& server, Connection& connection, Timeouts& timeouts, Caller& caller);
  void Attach(nghttp2_session* session) { session_ = session; }  // Before the first call.

  // Sends the headers first, if need be.  REQUIRES: the message is counted in Call::pending.
  void AddMessage(Call& call, std::string bytes, bool framed, bool compressed);
  void SubmitHeaders(Call& call);
  // Trailers follow the queued messages; a null `end` means OK.  Only the first end counts.
  void EndCall(Call& call, std::unique_ptr<CallEnd> end);
  // Ends a call for a reason that its handler does not know of, unless it has been answered.
  void Abort(Call& call, absl::Status status);
  void OnDeadline(Call& call);
  void AnswerHttp(Call& call);  // With Call::http_error.
  void ResetStream(Call& call, uint32_t error_code);
  // Drops the call's output.
  void OnStreamClosed(Call& call);

  // nghttp2's callback: appends a DATA frame to the loop's write buffer.
  int SendData(Call& call, const uint8_t* frame_header, size_t bytes);
  // Calls OnDrained of the streams that SendData has emptied.  Not within nghttp2's callbacks.
  void NotifyDrained();

  const OutputBudget& budget() const { return budget_; }

 private:
  void SubmitTrailersOnly(Call& call);
  void SubmitTrailers(Call& call);
  void Resume(Call& call);
  ssize_t ProvideData(Call& call, size_t max_bytes, uint32_t* flags);

  const ServerLimits& limits_;
  ServerStats& stats_;
  Connection& connection_;
  Timeouts& timeouts_;
  Caller& caller_;
  nghttp2_session* session_ = nullptr;
  OutputBudget budget_;
  std::vector<CallRef> drained_;
};

// Tells the observer of the call's method, if there is one, that the call has ended.
void ObserveEnd(const Call& call, absl::StatusCode code);

}  // namespace tikv::rpc
