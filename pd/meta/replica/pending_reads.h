// Linearizable reads that wait for a read index, and then for it to be applied.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "lib/base/callback.h"
#include "pd/meta/replica/context.h"

namespace tikv::pd::meta {

// Pure, and not thread-safe.  One ReadIndex request is outstanding at a time, for all reads that
// came before it was sent.  Invariant: no read uses the answer to a request that is older than it.
class PendingReads {
 public:
  // `read_index` sends a request with that context.  `owner` is unique to this member and start.
  PendingReads(uint64_t owner, std::function<void(std::string context)> read_index)
      : owner_(owner), read_index_(std::move(read_index)) {}

  // `done` gets OK, "too many requests", or a timeout after kRequestTimeout.
  void Add(MonotonicTime now, Callback<absl::Status> done);
  void OnReadState(const raft::ReadState& state);
  void OnApplied(uint64_t applied_index);
  // Repeats an unanswered request, and expires reads.
  void Tick(MonotonicTime now);

 private:
  struct Read {
    Callback<absl::Status> done;
    MonotonicTime deadline;
  };

  void Ask();

  const uint64_t owner_;
  const std::function<void(std::string)> read_index_;
  std::vector<Read> waiting_;                // For the next request.
  std::vector<Read> asked_;                  // For the answer to request `sequence_`.
  std::multimap<uint64_t, Read> confirmed_;  // For this index to be applied.
  uint64_t sequence_ = 0;
  uint64_t ticks_since_asked_ = 0;
};

}  // namespace tikv::pd::meta
