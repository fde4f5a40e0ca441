// ReplicatedEngine: the port through which storage reads and writes regions.  raftstore
// implements it; storage and service use it; neither includes the other.
#pragma once

#include <functional>

#include "lib/base/callback.h"
#include "server/port/region_error.h"
#include "server/port/region_view.h"
#include "server/port/request_header.h"
#include "server/port/write_command.h"

namespace tikv::server {

// The answer to AsyncRead: an error or a view.
struct ReadResult {
  RegionError error;  // Empty: `view` is set.
  RegionView view;
};

// The answer to AsyncWrite.
struct WriteResult {
  RegionError error;  // Empty: committed and applied on this store.
  uint64_t index = 0;
  WriteStages stages;
};

// Whether a leader may hand its region over, split it or merge it: false while the region has
// state that only this store knows.  Called on any Raft thread.
using HandoverCheck = std::function<bool(const RegionRange&)>;

// Thread-safe.  Every callback is called exactly once, inline (on refusal) or on the region's Raft
// thread, which must not be held up: answer or post.  Queues are bounded; beyond the bound the
// answer is ServerIsBusy.
class ReplicatedEngine {
 public:
  virtual ~ReplicatedEngine() = default;

  // Grants a view on the calling thread, without hop or lock, when this store leads the region
  // under a valid lease and every field of the header fits.  False in every other case, errors
  // included: then AsyncRead finds out why or reads by quorum.  A point read takes neither a
  // snapshot nor memory in kDirect.
  virtual bool TryLocalRead(const RequestHeader& header, ReadMode mode, RegionView* view) = 0;

  // Reads through the raft thread: lease if valid, else read index (also on followers when
  // header.replica_read).  The view holds a snapshot in either mode.
  virtual void AsyncRead(const RequestHeader& header, Callback<ReadResult> done) = 0;

  // Replicates and applies the command.  An error means that nothing was or will be written,
  // except StaleCommand, after which the outcome is unknown.  A replica that loses leadership waits
  // for the outcome; it answers StaleCommand only if it cannot learn it: it is cut off for longer
  // than an election, receives a snapshot, is removed, or its store stops.
  // REQUIRES: the command is not empty.
  virtual void AsyncWrite(const RequestHeader& header, WriteCommand command,
                          Callback<WriteResult> done) = 0;

  // Freezes the region for the flashback that `header` names, or thaws it.  A frozen region serves
  // only that flashback and older reads, and neither splits nor merges.  Freezing may be repeated.
  // With the token of a restore fence, it sets or lifts that instead.
  // REQUIRES: the cluster format allows it.
  virtual void SetFlashback(const RequestHeader& header, bool frozen,
                            Callback<WriteResult> done) = 0;

  // A leader transfer, split or merge then waits until `check` agrees, but no longer than half an
  // election timeout. It is called again at every tick.
  virtual void SetHandoverCheck(HandoverCheck check) = 0;
};

}  // namespace tikv::server
