#include "client/txn/async_txn.h"

#include <algorithm>

#include "client/txn/background.h"
#include "client/txn/commit.h"
#include "client/txn/errors.h"
#include "client/txn/pessimistic_lock.h"
#include "client/txn/prewrite.h"
#include "client/txn/txn_state.h"
#include "lib/base/status.h"

namespace tikv::client {
namespace {

using Pairs = std::vector<KeyValue>;
using Keys = std::vector<std::string>;

absl::Status CheckOptions(const TxnOptions& options) {
  if (options.pipelined && options.pessimistic) {
    return InvalidArgument("a pipelined transaction cannot be pessimistic");
  }
  if (options.check_reads && (options.pessimistic || options.pipelined)) {
    return InvalidArgument("check_reads needs an optimistic transaction that is not pipelined");
  }
  if (options.fair_locking && !options.pessimistic) {
    return InvalidArgument("fair_locking needs a pessimistic transaction");
  }
  if (options.read_locked_values && !options.pessimistic) {
    return InvalidArgument("read_locked_values needs a pessimistic transaction");
  }
  if (options.lock_wait_timeout.count() < 0 || options.lock_wait_timeout > kMaxTimeout) {
    return InvalidArgument("lock_wait_timeout must be between 0 and a year");
  }
  return absl::OkStatus();
}

absl::Status CheckActive(const TxnState& txn) {
  if (txn.phase == TxnState::Phase::kActive) return absl::OkStatus();
  if (txn.phase == TxnState::Phase::kEnded) return FailedPrecondition("the transaction has ended");
  return FailedPrecondition("the transaction {} and must be rolled back",
                            txn.options.pipelined ? "failed to flush" : "has locked too much data");
}

absl::Status CheckWrite(const TxnState& txn, std::string_view value) {
  RETURN_IF_ERROR(CheckActive(txn));
  if (!value.empty() || !txn.options.pipelined) return absl::OkStatus();
  // BufferBatchGet could not tell it from a delete.
  return InvalidArgument("a pipelined transaction cannot write an empty value");
}

Keys SortedAndDistinct(Keys keys) {
  std::ranges::sort(keys);
  keys.erase(std::unique(keys.begin(), keys.end()), keys.end());
  return keys;
}

// Adds `known` to the result of a read, and sorts it.
PairsCallback Including(Pairs known, PairsCallback done) {
  return [known = std::move(known), done = std::move(done)](absl::StatusOr<Pairs> read) mutable {
    if (read.ok()) {
      std::ranges::move(known, std::back_inserter(*read));
      std::ranges::sort(*read, {}, &KeyValue::first);
    }
    std::move(done)(std::move(read));
  };
}

// Moves the keys that the buffer has a write for out of `keys`, and returns those with a value.
Pairs TakeBuffered(const WriteBuffer& buffer, Keys* keys) {
  Pairs pairs;
  Keys unwritten;
  for (std::string& key : *keys) {
    const WriteBuffer::Entry* entry = buffer.Find(key);
    if (entry == nullptr || entry->write == WriteBuffer::Write::kNone) {
      unwritten.push_back(std::move(key));
    } else if (entry->write == WriteBuffer::Write::kPut) {
      pairs.emplace_back(std::move(key), entry->value);
    }
  }
  *keys = std::move(unwritten);
  return pairs;
}

// What lies below the write buffer: flushed writes, and below those the snapshot.
void ReadStored(const TxnState& txn, AsyncSnapshot snapshot, const Keys& keys, PairsCallback done) {
  if (txn.generation == 0) return snapshot.BatchGet(keys, std::move(done));
  snapshot.BatchGetFlushed(
      keys, [snapshot, rest = keys, done = std::move(done)](absl::StatusOr<Pairs> flushed) mutable {
        if (!flushed.ok()) return std::move(done)(flushed.status());
        std::erase_if(rest, [&](const std::string& key) {
          return std::ranges::binary_search(*flushed, key, {}, &KeyValue::first);
        });
        std::erase_if(*flushed, [](const KeyValue& pair) { return pair.second.empty(); });
        snapshot.BatchGet(rest, Including(*std::move(flushed), std::move(done)));
      });
}

// Reads pages of the snapshot until the merge with the buffer has `limit` pairs.  Those after the
// first do not depend on `limit`, because the buffer may hide a long run of stored keys.
void ScanMerged(const std::shared_ptr<TxnState>& txn, AsyncSnapshot snapshot, ScanOptions left,
                uint32_t limit, uint32_t page_limit, Pairs found, PairsCallback done) {
  snapshot.Scan(
      left, page_limit,
      [txn, snapshot, left, limit, page_limit, found = std::move(found),
       done = std::move(done)](absl::StatusOr<Pairs> page) mutable {
        if (!page.ok()) return std::move(done)(page.status());
        ScanOptions covered = left;
        const bool more = page->size() == page_limit && SkipPast(page->back().first, &left);
        if (more) left.reverse ? covered.start = left.end : covered.end = left.start;
        const uint32_t next_limit = NextPageLimit(*page);
        if (txn->locked_values)
          txn->locked_values->Overlay(covered, std::exchange(*page, {}), SIZE_MAX, &*page);
        txn->buffer.Overlay(covered, *std::move(page), limit, &found);
        if (!more || found.size() == limit) return std::move(done)(std::move(found));
        ScanMerged(txn, snapshot, std::move(left), limit, next_limit, std::move(found),
                   std::move(done));
      });
}

// Fails with kKeyExists for an Insert that the stores will not check.
void CheckInserts(const TxnState& txn, const AsyncSnapshot& snapshot, Callback<absl::Status> done) {
  const absl::StatusOr<Keys> keys = txn.buffer.InsertsToCheck();
  if (!keys.ok() || keys->empty()) return std::move(done)(keys.status());
  ReadStored(txn, snapshot, *keys,
             [done = std::move(done)](const absl::StatusOr<Pairs>& found) mutable {
               std::move(done)(!found.ok() || found->empty() ? found.status()
                                                             : KeyExists(found->front().first));
             });
}

// Checks the inserts, and flushes a pipelined transaction.
void Prepare(const std::shared_ptr<TxnState>& txn, const AsyncSnapshot& snapshot,
             Callback<absl::Status> done) {
  CheckInserts(*txn, snapshot, [txn, done = std::move(done)](const absl::Status& status) mutable {
    if (!status.ok() || !txn->options.pipelined) return std::move(done)(status);
    FlushBuffer(txn, std::move(done));
  });
}

absl::Status CheckLockable(const TxnState& txn, const Keys& keys) {
  RETURN_IF_ERROR(CheckActive(txn));
  if (txn.options.pipelined) return FailedPrecondition("a pipelined transaction cannot lock keys");
  RETURN_IF_ERROR(CheckKeys(keys));
  return txn.buffer.CheckRoomFor(keys);
}

// For check_reads.
absl::Status NoteReads(TxnState* txn, const Keys& keys) {
  RETURN_IF_ERROR(txn->buffer.CheckRoomFor(keys));
  for (const std::string& key : keys) txn->buffer.Lock(key, std::nullopt);
  return absl::OkStatus();
}

PairsCallback NotingReads(std::shared_ptr<TxnState> txn, PairsCallback done) {
  return [txn = std::move(txn), done = std::move(done)](absl::StatusOr<Pairs> read) mutable {
    if (!read.ok()) return std::move(done)(read.status());
    Keys keys;
    keys.reserve(read->size());
    for (const KeyValue& pair : *read) keys.push_back(pair.first);
    const absl::Status noted = NoteReads(txn.get(), keys);
    std::move(done)(noted.ok() ? std::move(read) : noted);
  };
}

// Moves the keys that have no pessimistic lock yet out of `keys`.  The others are never locked
// again: that would hide the loss of a lock from Commit.
Keys TakeUnlocked(const WriteBuffer& buffer, Keys* keys) {
  Keys locked, unlocked;
  for (std::string& key : *keys) {
    const WriteBuffer::Entry* entry = buffer.Find(key);
    (entry != nullptr && entry->lock ? locked : unlocked).push_back(std::move(key));
  }
  *keys = std::move(locked);
  return unlocked;
}

void LockAndRead(const std::shared_ptr<TxnState>& txn, Keys keys, PairsCallback done) {
  Keys unwritten = keys;
  Pairs known = TakeBuffered(txn->buffer, &unwritten);
  TakeUnlocked(txn->buffer, &unwritten);
  if (txn->ahead_of_pd && !unwritten.empty()) {
    return txn->context->timestamps->Next([txn, keys = std::move(keys), done = std::move(done)](
                                              const absl::StatusOr<uint64_t>& now) mutable {
      if (!now.ok()) return std::move(done)(now.status());
      txn->ahead_of_pd = false;
      LockAndRead(txn, std::move(keys), std::move(done));
    });
  }
  Keys unlocked = TakeUnlocked(txn->buffer, &keys);
  // Keys that are locked already have not changed since, so a read at for_update_ts is current.
  AsyncSnapshot(txn->context, txn->for_update_ts)
      .Until(txn->WhenInterrupted())
      .BatchGet(unwritten, [txn, unlocked = std::move(unlocked),
                            done = Including(std::move(known), std::move(done))](
                               absl::StatusOr<Pairs> held) mutable {
        if (!held.ok()) return std::move(done)(held.status());
        LockPessimistically(txn, std::move(unlocked), /*read=*/true,
                            [txn, done = Including(*std::move(held), std::move(done))](
                                absl::StatusOr<Pairs> read) mutable {
                              if (read.ok()) {
                                std::erase_if(*read, [&](const KeyValue& pair) {
                                  const WriteBuffer::Entry* entry = txn->buffer.Find(pair.first);
                                  return entry->write != WriteBuffer::Write::kNone;
                                });
                              }
                              std::move(done)(std::move(read));
                            });
      });
}

// Keeps the result of LockAndRead in the transaction's locked_values.
PairsCallback CachingValues(std::shared_ptr<TxnState> txn, Keys keys, PairsCallback done) {
  return [txn = std::move(txn), keys = std::move(keys),
          done = std::move(done)](absl::StatusOr<Pairs> read) mutable {
    if (!read.ok()) return std::move(done)(read.status());
    absl::Status cached;
    auto pair = read->begin();
    for (const std::string& key : keys) {
      if (pair == read->end() || pair->first != key) {
        cached.Update(txn->locked_values->Delete(key));
      } else {
        cached.Update(txn->locked_values->Put(key, pair->second));
        ++pair;
      }
    }
    if (cached.ok()) return std::move(done)(std::move(read));
    // The keys are locked, so the commit would not notice that later reads of them were stale.
    if (txn->phase == TxnState::Phase::kActive) txn->phase = TxnState::Phase::kFailed;
    std::move(done)(MakeError(
        TxnError::kTooLarge,
        fmt::format("the values of the locked keys exceed the transaction's limit of {} bytes",
                    txn->options.max_buffer_bytes)));
  };
}

}  // namespace

bool SkipPast(const std::string& key, ScanOptions* range) {
  if (range->reverse && key.empty()) return false;  // As an end, "" would mean no bound.
  range->reverse ? range->end = key : range->start = key + '\0';
  return true;
}

uint32_t NextPageLimit(const Pairs& previous) {
  constexpr size_t kPageBytes = 16 << 20;
  const size_t grown = std::clamp<size_t>(previous.size() * 4, 16, 1024);
  size_t bytes = 0;
  for (const KeyValue& pair : previous) bytes += pair.first.size() + pair.second.size();
  if (bytes == 0) return static_cast<uint32_t>(grown);
  return static_cast<uint32_t>(std::clamp<size_t>(kPageBytes * previous.size() / bytes, 1, grown));
}

void AsyncTxn::Begin(TxnContext* context, const TxnOptions& options,
                     Callback<absl::StatusOr<std::shared_ptr<AsyncTxn>>> done) {
  if (absl::Status status = CheckOptions(options); !status.ok()) return std::move(done)(status);
  context->timestamps->Next(
      [context, options, done = std::move(done)](const absl::StatusOr<uint64_t>& now) mutable {
        if (!now.ok()) return std::move(done)(now.status());
        std::move(done)(std::make_shared<AsyncTxn>(context, options, *now));
      });
}

AsyncTxn::AsyncTxn(TxnContext* context, const TxnOptions& options, uint64_t start_ts)
    : state_(std::make_shared<TxnState>(context, options, start_ts)),
      snapshot_(context, start_ts,
                options.follower_reads.value_or(context->driver->follower_reads)
                    ? ReadMode::kFollower
                    : ReadMode::kLeader) {
  snapshot_ = snapshot_.Until(state_->WhenInterrupted());
}

AsyncTxn::~AsyncTxn() = default;

uint64_t AsyncTxn::start_ts() const { return state_->start_ts; }
uint64_t AsyncTxn::buffered_bytes() const { return state_->buffer.bytes(); }
bool AsyncTxn::ended() const { return state_->phase == TxnState::Phase::kEnded; }

void AsyncTxn::Get(const std::string& key, ValueCallback done) {
  BatchGet({key}, ExpectOneValue(std::move(done)));
}

void AsyncTxn::BatchGet(const Keys& keys, PairsCallback done) {
  absl::Status status = CheckActive(*state_);
  status.Update(CheckKeys(keys));
  if (status.ok() && state_->options.check_reads) status = NoteReads(state_.get(), keys);
  if (!status.ok()) return std::move(done)(status);
  Keys unwritten = SortedAndDistinct(keys);
  Pairs known = TakeBuffered(state_->buffer, &unwritten);
  if (state_->locked_values)
    std::ranges::move(TakeBuffered(*state_->locked_values, &unwritten), std::back_inserter(known));
  ReadStored(*state_, snapshot_, unwritten, Including(std::move(known), std::move(done)));
}

void AsyncTxn::Scan(const ScanOptions& range, uint32_t limit, PairsCallback done) {
  if (absl::Status status = CheckActive(*state_); !status.ok()) return std::move(done)(status);
  if (state_->options.pipelined) {
    return std::move(done)(FailedPrecondition("a pipelined transaction cannot scan"));
  }
  if (limit == 0) return std::move(done)(Pairs());
  if (state_->options.check_reads) done = NotingReads(state_, std::move(done));
  if (state_->only_reads) return snapshot_.Scan(range, limit, std::move(done));
  ScanMerged(state_, snapshot_, range, limit, /*page_limit=*/limit, {}, std::move(done));
}

void AsyncTxn::BatchGetForUpdate(const Keys& keys, PairsCallback done) {
  Keys sorted = SortedAndDistinct(keys);
  if (absl::Status s = CheckLockable(*state_, sorted); !s.ok()) return std::move(done)(s);
  state_->only_reads = false;
  if (state_->locked_values) done = CachingValues(state_, sorted, std::move(done));
  if (state_->options.pessimistic) return LockAndRead(state_, std::move(sorted), std::move(done));
  for (const std::string& key : sorted) state_->buffer.Lock(key, std::nullopt);
  BatchGet(sorted, std::move(done));
}

void AsyncTxn::GetForUpdate(const std::string& key, ValueCallback done) {
  BatchGetForUpdate({key}, ExpectOneValue(std::move(done)));
}

void AsyncTxn::LockKeys(const Keys& keys, Callback<absl::Status> done) {
  Keys sorted = SortedAndDistinct(keys);
  if (absl::Status s = CheckLockable(*state_, sorted); !s.ok()) return std::move(done)(s);
  state_->only_reads = false;
  if (!state_->options.pessimistic) {
    for (const std::string& key : sorted) state_->buffer.Lock(key, std::nullopt);
    return std::move(done)(absl::OkStatus());
  }
  auto locked = [done = std::move(done)](const absl::StatusOr<Pairs>& read) mutable {
    std::move(done)(read.status());
  };
  if (state_->locked_values) return BatchGetForUpdate(sorted, std::move(locked));
  LockPessimistically(state_, TakeUnlocked(state_->buffer, &sorted), /*read=*/false,
                      std::move(locked));
}

absl::Status AsyncTxn::Put(std::string_view key, std::string_view value) {
  RETURN_IF_ERROR(CheckWrite(*state_, value));
  state_->only_reads = false;
  return state_->buffer.Put(key, value);
}

absl::Status AsyncTxn::Insert(std::string_view key, std::string_view value) {
  RETURN_IF_ERROR(CheckWrite(*state_, value));
  state_->only_reads = false;
  return state_->buffer.Insert(key, value);
}

absl::Status AsyncTxn::Delete(std::string_view key) {
  RETURN_IF_ERROR(CheckActive(*state_));
  state_->only_reads = false;
  return state_->buffer.Delete(key);
}

void AsyncTxn::Flush(Callback<absl::Status> done) {
  if (absl::Status status = CheckActive(*state_); !status.ok()) return std::move(done)(status);
  if (!state_->options.pipelined) {
    return std::move(done)(FailedPrecondition("only a pipelined transaction can flush"));
  }
  Prepare(state_, snapshot_,
          [txn = state_, done = std::move(done)](const absl::Status& status) mutable {
            if (!status.ok() && txn->phase == TxnState::Phase::kActive) {
              txn->phase = TxnState::Phase::kFailed;
            }
            std::move(done)(status);
          });
}

void AsyncTxn::Commit(Callback<absl::StatusOr<CommitResult>> done) {
  if (absl::Status status = CheckActive(*state_); !status.ok()) return std::move(done)(status);
  state_->phase = TxnState::Phase::kEnded;
  Prepare(state_, snapshot_,
          [txn = state_, done = std::move(done)](const absl::Status& status) mutable {
            if (status.ok()) return CommitTxn(txn, std::move(done));
            RollBackTxn(txn, txn->context->background->Begin());
            std::move(done)(status);
          });
}

void AsyncTxn::Rollback(Callback<absl::Status> done) {
  if (ended()) return std::move(done)(CheckActive(*state_));
  state_->phase = TxnState::Phase::kEnded;
  // The caller may not wait for it, but a client that closes must.
  RollBackTxn(state_, [done = std::move(done), counted = state_->context->background->Begin()](
                          const absl::Status& status) mutable {
    std::move(counted)(status);
    std::move(done)(status);
  });
}

bool AsyncTxn::Interrupt() {
  state_->interrupted = true;
  return state_->may_commit;
}

void AsyncTxn::Abandon() {
  state_->abandoned = true;
  state_->phase = TxnState::Phase::kEnded;
  StopHeartbeats();
}

void AsyncTxn::StopHeartbeats() { state_->heartbeat.Disable(state_->context->driver->timers); }

}  // namespace tikv::client
