// CommandTask: the way of one command through the store.
//
//   Start    every store can read what it writes, and its timestamps are not far ahead of PD
//            (a stale read at a closed timestamp goes straight to Read)
//   Seal     for a backup, a stale read or a push, new locks get a floor at or above its timestamp
//   Begin    later commits lie above what it reads; a sweep finds its next keys
//   Latch    a writer waits for its keys, a reader for the commits under way that it has to see
//   Read     it runs on a snapshot
//   Write    its changes are replicated, in the term of that snapshot or not at all
//   Proceed  the next batch of a sweep, or the reply
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "server/storage/txn/txn_storage.h"

namespace tikv::server {

// Kept alive by the callback of the step that it waits for; one thread at a time.
class CommandTask : public std::enable_shared_from_this<CommandTask> {
 public:
  CommandTask(TxnStorage* storage, const RequestHeader& header, std::unique_ptr<Command> command);
  ~CommandTask();

  void Start();

 private:
  // Of one look at the region.
  struct Outcome {
    StorageError error;
    std::shared_ptr<const RegionRange> unsynced;  // It could not run, and can after SyncMaxTs.
    std::optional<RegionView> unguarded;  // Likewise, on this view, after RefreshSafePoints.
    bool needs_newer_ts = false;          // Likewise, under the same latches, after AskPd.
    Refusal refusal;
    MvccChanges changes;
    bool unconfirmed = false;  // It wrote nothing that would prove this store to be the leader.
    bool declined = false;     // See Sweep::survey.
  };

  // Whether PD was asked for a timestamp since the latches were taken and the hold was made.
  enum class Asked : uint8_t { kNo, kAnswered, kInVain };

  bool IsClosed();
  void CheckTimestamps();
  uint64_t SealedTs() const;
  void Seal();
  void Begin();
  void PrepareDeletion();
  void FindKeys();
  Outcome FindKeysIn(const RegionView& view, ReadTurn* turn);
  void AwaitCommits();
  void LatchKeys();
  void Latch(const std::vector<std::string_view>& keys);
  void Read();
  Outcome RunOn(const RegionView& view, ReadTurn* turn);
  void DescribeTime(Scope* scope) const;
  bool IsGuarded(const RegionView& view) const;
  void CheckSafePoint(const KeySpan& span, Outcome* outcome) const;
  void OnRun(Outcome&& outcome);
  void Write();
  bool MeetsRangeDeletion();
  bool KeepInMemory(const MvccChanges& changes);
  void OnApplied();
  void Proceed();

  void AskPd();
  void SyncMaxTs(std::shared_ptr<const RegionRange> region);
  void RefreshSafePoints(Task then);
  void ReadAgain(RegionView view);
  bool StandbyHasSnapshot() const;
  void OnStandbyFence();
  bool MustWaitForTurn() const;
  void WaitForTurn();
  void WaitForLock(KeyError locked);
  void OnWaited(KeyError locked, WaitEnd end);
  void RefuseToRetry(const ReleasedLock& lock);
  Duration Patience();
  Callback<absl::StatusOr<uint64_t>> OnTimestamp(Callback<uint64_t> then);
  KeySpan Span() const;
  void DropHold();
  void Release();
  void Fail(StorageError error);

  TxnStorage* const storage_;
  const TxnDependencies& deps_;
  RequestHeader header_;
  const std::unique_ptr<Command> command_;
  const Plan& plan_;
  std::vector<TxnKey> keys_;
  std::vector<MemoryLock> memory_locks_;   // Copied before each snapshot.
  bool on_caller_ = true;                  // Other threads that it comes by must not read.
  std::optional<std::string> sweep_from_;  // Encoded; nothing when no batch is left.
  bool surveying_ = false;                 // See Sweep::survey.
  std::optional<Unfinished> unfinished_;
  MvccChanges changes_;  // What Write replicates.
  std::optional<MonotonicTime> wait_until_;
  int syncs_ = 0;
  Asked asked_ = Asked::kNo;
  ReadFence fence_;         // Of a replica read.
  bool refreshed_ = false;  // The safe points are newer than the view.
  std::shared_ptr<const RangeDeletions::Deletion> deletion_;
  DeletionGate::Pass writing_values_;
  Latches::Guard latches_;
  std::optional<ReadBarrier::Hold> hold_;  // Ends before the latches do.
};

}  // namespace tikv::server
