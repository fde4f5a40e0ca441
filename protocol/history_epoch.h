// HistoryEpoch: the identity of a cluster's history, and what it shares with earlier ones.
#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace tikv::protocol {

// The value of kHistoryItem (backup.h).  A recovery, a restore or a promotion begins a new epoch.
// Format: "ID,BEGIN", and for each ancestor ";ID,BEGIN,END,CLOSED".  Release 0.2.0 writes only an
// id.
struct HistoryEpoch {
  // An epoch whose commits up to `end_ts` this one has.
  struct Ancestor {
    std::string id;
    uint64_t begin_ts = 0;
    uint64_t end_ts = 0;
    bool closed = false;  // It had no later ones.
  };
  static constexpr size_t kMaxAncestors = 16;

  // Never fails.  A cluster without the item is in its first epoch, which has the cluster's id.
  static HistoryEpoch Decode(std::string_view item, uint64_t cluster_id);
  std::string Encode() const;

  // Takes on the history of `parent` up to `end_ts`.
  void Inherit(const HistoryEpoch& parent, uint64_t end_ts, bool closed);
  // From where a consumer goes on that has seen all commits of an epoch up to `position`.  Without
  // `epoch_id`, the time alone decides.  FailedPrecondition if it may have seen other data.
  absl::StatusOr<uint64_t> Resume(std::string_view epoch_id, uint64_t position) const;

  std::string id;
  uint64_t begin_ts = 0;
  std::vector<Ancestor> ancestors = {};  // Newest first.
};

}  // namespace tikv::protocol
