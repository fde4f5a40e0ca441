// Accounts for the request bytes that one connection holds.
#pragma once

#include <cstddef>

#include "lib/rpc/call.h"
#include "lib/rpc/fifo.h"

namespace tikv::rpc {

// A stream gets credit back when its messages have reached the handler, so a handler that pauses,
// or a peer that does not read its responses, stops that client and nobody else.  A message that
// does not fit its window would never complete that way: it needs a grant, which returns credit as
// the bytes arrive.  Granted and other unfinished bytes each have a limit per connection and per
// server.  Only decides: the owner sends the credit and refuses the calls.  Not thread-safe.
class FlowControl {
 public:
  explicit FlowControl(ServerState& server) : server_(server) {}  // Must outlive this object.
  ~FlowControl();  // REQUIRES: every call is discharged and has released its grant.

  // Counts what a call without a grant now holds.  False: over a limit, and nothing is counted.
  [[nodiscard]] bool Charge(Call& call);
  void Discharge(Call& call);

  // If the call's current message needs a grant, gives it one or queues it for one.
  void RequestGrant(Call& call);
  // Counts what a call with a grant has received.  False: over the server's limit.
  [[nodiscard]] bool ChargeGranted(Call& call);
  // Also withdraws a request for one.  True if the call had a grant: GrantNext may now succeed.
  bool ReleaseGrant(Call& call);
  // Gives the oldest waiting call its grant.  Empty if none waits or it does not fit.
  CallRef GrantNext();
  void ClearQueue() { waiting_.Clear(); }

  // The credit that is due to the call's stream, which the caller must send.
  static size_t TakeCredit(Call& call);

 private:
  bool TryGrant(Call& call);

  ServerState& server_;
  size_t unfinished_bytes_ = 0;  // The sum of Call::charged.
  size_t granted_bytes_ = 0;     // The sum of Call::grant_bytes over granted calls.
  Fifo<CallRef> waiting_;
};

}  // namespace tikv::rpc
