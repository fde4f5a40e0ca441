// Snapshot on RocksDB.  Included by this folder only.
#pragma once

#include <rocksdb/db.h>

#include "lib/engine/rocks/activity.h"
#include "lib/engine/rocks/iterator.h"
#include "lib/engine/rocks/properties.h"
#include "lib/engine/rocks/snapshot_tickets.h"

namespace tikv::engine {

// Holds a ticket while it lives, so that no file is dropped from under it.
class RocksSnapshot final : public Snapshot {
 public:
  RocksSnapshot(rocksdb::DB* db, const Handles& handles, SnapshotTickets* tickets,
                Activity* activity, SuspectFiles* suspects)
      : db_(db),
        handles_(handles),
        tickets_(tickets),
        ticket_(tickets->Take()),
        snapshot_(db->GetSnapshot()),
        activity_(activity),
        suspects_(suspects) {}
  ~RocksSnapshot() override {
    db_->ReleaseSnapshot(snapshot_);
    tickets_->Return(ticket_);
  }
  RocksSnapshot(const RocksSnapshot&) = delete;
  RocksSnapshot& operator=(const RocksSnapshot&) = delete;

  uint64_t sequence() const { return snapshot_->GetSequenceNumber(); }
  absl::StatusOr<bool> Get(Cf cf, std::string_view key, PinnedValue* value,
                           const ReadOptions& options) const override {
    return RocksGet(db_, handles_[static_cast<size_t>(cf)], snapshot_, key, value, options,
                    activity_, suspects_);
  }
  std::unique_ptr<Iterator> NewIterator(Cf cf, IteratorOptions options) const override {
    return NewRocksIterator(db_, handles_[static_cast<size_t>(cf)], snapshot_, std::move(options),
                            activity_, suspects_);
  }

 private:
  rocksdb::DB* const db_;
  const Handles& handles_;          // The engine's, which outlives us.
  SnapshotTickets* const tickets_;  // So do the other pointers.
  const SnapshotTickets::Ticket ticket_;
  const rocksdb::Snapshot* const snapshot_;
  Activity* const activity_;
  SuspectFiles* const suspects_;
};

}  // namespace tikv::engine
