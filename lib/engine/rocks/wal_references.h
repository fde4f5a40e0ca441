// Write-ahead log records that refer to changes in another log instead of repeating them.
// README.md has the format.  Included by this folder only.
#pragma once

#include <rocksdb/wal_filter.h>
#include <rocksdb/write_batch.h>

#include <span>
#include <string>

#include "lib/engine/rocks/rocks_engine.h"

namespace tikv::engine {

// Borrows a batch's bytes for one write to RocksDB, and leaves the batch empty.  The memtables get
// all changes; the log gets references in place of those that are `logged`.
class LentBatch final : public rocksdb::WriteBatch {
 public:
  LentBatch(engine::WriteBatch* batch, std::span<const LoggedChanges> logged);
  ~LentBatch() override { owner_->ReturnRep(std::move(rep_)); }
  LentBatch(const LentBatch&) = delete;
  LentBatch& operator=(const LentBatch&) = delete;

 private:
  engine::WriteBatch* const owner_;
};

// Whether a record of the log has references.  RocksDB refuses to replay it as it is.
inline bool HasReferences(const rocksdb::WriteBatch& record) { return record.HasBeginPrepare(); }

// Puts the changes back into the records while RocksDB replays its log.
class ReferenceExpander final : public rocksdb::WalFilter {
 public:
  explicit ReferenceExpander(ReferenceResolver resolve) : resolve_(std::move(resolve)) {}

  const char* Name() const override { return "tikv.ReferenceExpander"; }
  WalProcessingOption LogRecordFound(unsigned long long, const std::string&,
                                     const rocksdb::WriteBatch& record, rocksdb::WriteBatch*,
                                     bool*) override;

  // After opening: releases the resolver, and returns the error that made RocksDB give up, if any.
  absl::Status Finish();

 private:
  ReferenceResolver resolve_;
  absl::Status status_;
};

}  // namespace tikv::engine
