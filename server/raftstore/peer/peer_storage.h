// PeerStorage: the raft core's view of one group in the shared Raft log.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "lib/raft/log_storage.h"
#include "lib/raft/ready.h"
#include "lib/raftlog/raft_log.h"
#include "proto/eraftpb.pb.h"

namespace tikv::engine {
class Snapshot;
}

namespace tikv::server {

// A snapshot ready to be sent: what the raft message says, and the state of the engine it means.
struct OutgoingSnapshot {
  eraftpb::Snapshot header;
  std::shared_ptr<const engine::Snapshot> data;
  std::vector<uint64_t> recipients;  // Who has been offered it.
};

// The one snapshot that a replica holds ready for others.
class SnapshotOffer {
 public:
  // Unavailable until the store has taken one; remembers that one is wanted.  Each attempt for a
  // member gets a new one.  Otherwise a member that cannot take it would keep it alive, and with it
  // all that this store has deleted since.
  absl::StatusOr<eraftpb::Snapshot> Request(uint64_t min_index, uint64_t to);
  // Whether the store should take one now.
  bool wanted() const { return wanted_; }
  void Provide(OutgoingSnapshot snapshot);
  // The data for a header that the core sends; null when it was replaced meanwhile.
  std::shared_ptr<const engine::Snapshot> DataOf(const eraftpb::SnapshotMetadata& header) const;
  // Forgets a snapshot that nobody has asked for since the last call; it pins old data.
  void DropIfIdle();
  // For when the region's range changes: a snapshot of the old range would overlap its new
  // neighbours at the receiver, and be refused each time.
  void Drop() { snapshot_.reset(); }

 private:
  bool wanted_ = false;
  bool used_ = false;
  std::unique_ptr<OutgoingSnapshot> snapshot_;
};

// The followers for which the core wants entries read.
class FetchRequests {
 public:
  void Add(uint64_t to);
  // Each comes once until its End.
  std::vector<uint64_t> TakeNew();
  void End(uint64_t to);

 private:
  struct Request {
    uint64_t to;
    bool taken;
  };
  std::vector<Request> requests_;
};

// The result of reading entries from `low` on.
struct FetchedEntries {
  uint64_t low = 0;
  absl::Status status;
  std::vector<eraftpb::Entry> entries;
};

// Entries are stored as 1 byte entry type + data.  Not thread-safe.
class PeerStorage : public raft::LogStorage {
 public:
  // `log` must outlive this object.  `initial` is the configuration; `applied` the index below
  // which the commit index cannot be.
  PeerStorage(raftlog::RaftLog* log, uint64_t region_id, eraftpb::ConfState initial,
              uint64_t applied);

  absl::StatusOr<InitialState> Initial() override;
  absl::Status Entries(uint64_t low, uint64_t high, uint64_t max_bytes,
                       std::vector<eraftpb::Entry>* out) override;
  absl::StatusOr<uint64_t> Term(uint64_t index) override;
  uint64_t FirstIndex() override;
  uint64_t LastIndex() override;
  absl::StatusOr<eraftpb::Snapshot> Snapshot(uint64_t min_index, uint64_t to) override {
    return snapshot_offer_.Request(min_index, to);
  }

  bool IsCached(uint64_t low) override;
  void RequestFetch(uint64_t to) override { fetches_.Add(to); }
  // The entries count as cached while `use` runs, and can be read once.
  void WithFetched(FetchedEntries fetched, absl::FunctionRef<void()> use);

  FetchRequests& fetches() { return fetches_; }
  SnapshotOffer& snapshot_offer() { return snapshot_offer_; }

  // Adds what a Ready asks to write.
  static void AddTo(uint64_t region_id, const raft::Ready& ready, raftlog::LogBatch* batch);

 private:
  raftlog::RaftLog* log_;
  uint64_t region_id_;
  std::unique_ptr<eraftpb::ConfState> initial_;  // Until the core has read it.
  uint64_t applied_;
  SnapshotOffer snapshot_offer_;
  FetchRequests fetches_;
  FetchedEntries* fetched_ = nullptr;
};

// As raft::LogStorage::Entries, on any thread.
absl::Status ReadStoredEntries(const raftlog::RaftLog& log, uint64_t region_id, uint64_t low,
                               uint64_t high, uint64_t max_bytes, std::vector<eraftpb::Entry>* out);
// NotFound if the log does not hold it.
absl::StatusOr<eraftpb::Entry> ReadStoredEntry(const raftlog::RaftLog& log, uint64_t region_id,
                                               uint64_t index);

}  // namespace tikv::server
