// ReadPath: a replica's reads, by its lease, by a read index or at a closed timestamp.
#pragma once

#include "server/raftstore/peer/lease.h"
#include "server/raftstore/peer/member_status.h"
#include "server/raftstore/peer/read_context.h"
#include "server/raftstore/peer/read_queue.h"

namespace tikv::server {

// Every read gets exactly one answer.  Not thread-safe.
class ReadPath {
 public:
  ReadPath(PeerCore* peer, const MemberStatus* members, Lease* lease);

  // REQUIRES: the replica is neither asleep nor stopped.
  void Read(const RequestHeader& header, MonotonicTime now, Callback<ReadResult> done);
  // For RequestHeader::closed.  It may be asleep.
  ReadResult ReadClosed(const RequestHeader& header);
  // Gives a follower its read index, without a round of heartbeats if that is safe.  REQUIRES: an
  // awake leader.
  void AnswerFollower(const ReadContext& read, MonotonicTime now);

  // Asks for an index for the reads that came since the last call.
  void Flush(MonotonicTime now);
  void Tick(MonotonicTime now);
  // Call before Raft sees a MsgReadIndexResp.
  void CheckFenced(eraftpb::Message* answer);
  // Answers the reads whose index is applied.
  void Serve();
  ReadQueue& queue() { return queue_; }
  bool idle() const { return queue_.empty(); }

 private:
  RegionError Check(const RequestHeader& header) const;
  RegionError TooFarBehind() const;

  PeerCore& peer_;
  const MemberStatus& members_;
  Lease& lease_;
  ReadQueue queue_;
};

}  // namespace tikv::server
