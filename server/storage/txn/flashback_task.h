// FlashbackTask: what surrounds the two commands of a flashback (flashback.cc).
//
//   first   check the cluster format and the timestamps; freeze the region; run the command
//   last    check the timestamps; run the command; thaw the region
//
// All that could make a flashback impossible is checked before the region freezes.  If GC
// overtakes it all the same, a last step whose version is its start_ts only thaws the region.
//
// For the token of a restore fence, the steps only set and lift the fence.
#pragma once

#include <memory>

#include "server/storage/txn/txn_storage.h"

namespace tikv::server {

// Owned by the callback of the step that it waits for.
class FlashbackTask final : public Command {
 public:
  // REQUIRES: the command's plan has a FlashbackStep.
  static void Start(TxnStorage* storage, const RequestHeader& header,
                    std::unique_ptr<Command> command);

  const Plan& plan() const override { return command_->plan(); }
  Refusal Run(Scope* scope) override;
  void Finish() override;
  void Refuse(KeyError error) override { command_->Refuse(std::move(error)); }
  void Fail(StorageError error) override { command_->Fail(std::move(error)); }

 private:
  using Self = std::unique_ptr<FlashbackTask>;

  FlashbackTask(TxnStorage* storage, const RequestHeader& header, std::unique_ptr<Command> command);

  void SetFrozenAndFinish(bool frozen);
  void CheckHistory(Self self);
  void Freeze(Self self, int times);
  static void AwaitTimestampAbove(uint64_t ts, Duration patience, TxnStorage* storage,
                                  std::shared_ptr<Command> command);

  TxnStorage* const storage_;
  RequestHeader header_;
  const std::shared_ptr<Command> command_;
  bool has_warned_ = false;
};

}  // namespace tikv::server
