// Raft messages that arrive before the split that creates their region.
#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <vector>

#include "proto/raft_serverpb.pb.h"

namespace tikv::server {

// The leader of a region applies a split first and asks for votes in the new regions at once.  A
// follower keeps those requests here until it has applied the split too; if they were lost, the new
// regions would wait for an election timeout.  Holds at most kCapacity messages.  Not thread-safe.
class EarlyMessages {
 public:
  static constexpr size_t kCapacity = 1024;

  // Drops the oldest message when full: its split is the least likely to come.
  void Add(raft_serverpb::RaftMessage message);
  // Whether a message from peer `from` to `region` is kept.
  bool HasFrom(uint64_t region, uint64_t from) const;
  // Removes and returns the messages to `region`, in order of arrival.  All others stay.
  std::vector<raft_serverpb::RaftMessage> Take(uint64_t region);
  // Drops the messages that were already here at the previous call.
  void Expire();

 private:
  struct Entry {
    raft_serverpb::RaftMessage message;
    bool expiring = false;
  };
  std::list<Entry> entries_;
};

}  // namespace tikv::server
