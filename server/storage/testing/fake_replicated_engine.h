// A ReplicatedEngine double: one region over the in-memory engine, no Raft.  For tests.
#pragma once

#include <atomic>
#include <deque>
#include <memory>
#include <string>
#include <utility>

#include "lib/base/check.h"
#include "lib/engine/mem/mem_engine.h"
#include "lib/env/posix/file_system.h"
#include "server/port/replicated_engine.h"

namespace tikv::server {

// Thread-safe while its settings stay the defaults.  Writes are applied at once, or, while
// `hold_writes`, when ApplyHeld is called.
class FakeReplicatedEngine : public ReplicatedEngine {
 public:
  explicit FakeReplicatedEngine(std::string start = "", std::string end = "")
      : engine_(engine::NewMemEngine(&files_)), region_(std::make_shared<RegionRange>()) {
    auto region = std::make_shared<RegionRange>();
    region->id = RegionId(7);
    region->start = std::move(start);
    region->end = std::move(end);
    region->term = 6;
    region_ = std::move(region);
  }

  bool lease = true;          // TryLocalRead grants.
  bool hold_writes = false;   // Writes wait for ApplyHeld.
  bool loses_writes = false;  // They end without anybody knowing how.
  uint64_t write_term = 6;    // A command that expects another term is refused.
  std::atomic<int> reads = 0;
  std::atomic<int> writes = 0;
  RequestHeader last_read;  // Of AsyncRead.
  ReadFence last_fence;
  std::atomic<bool> in_flashback = false;
  uint64_t standby_fence = 0;  // Its token, which AsyncRead enforces.

  bool TryLocalRead(const RequestHeader&, ReadMode mode, RegionView* view) override {
    if (!lease) return false;
    *view = MakeView(mode);
    return true;
  }

  void AsyncRead(const RequestHeader& header, Callback<ReadResult> done) override {
    last_read = header;
    ReadResult result;
    if (standby_fence != 0 && (!header.passes_standby_fence || header.closed))
      result.error = RegionError::FlashbackInProgress(header.region, standby_fence,
                                                      protocol::FenceKind::kStandby);
    if (header.fence != nullptr) last_fence = *header.fence;
    const ViewBasis basis = header.replica_read || header.closed ? ViewBasis::kReplica
                            : header.for_write                   ? ViewBasis::kUnconfirmed
                                                                 : ViewBasis::kLeader;
    result.view = MakeView(ReadMode::kSnapshot, basis);
    std::move(done)(std::move(result));
  }

  void AsyncWrite(const RequestHeader&, WriteCommand command, Callback<WriteResult> done) override {
    if (!hold_writes) return std::move(done)(Apply(command));
    held_.emplace_back(std::move(command), std::move(done));
  }

  void SetFlashback(const RequestHeader&, bool frozen, Callback<WriteResult> done) override {
    in_flashback = frozen;
    std::move(done)(WriteResult());
  }

  void SetHandoverCheck(HandoverCheck check) override { handover_check_ = std::move(check); }
  bool MayHandOver() { return handover_check_(*region_); }

  // As after an election that this store has won.
  void NextTerm(MonotonicTime since = MonotonicTime::Max()) {
    auto region = std::make_shared<RegionRange>();
    region->id = region_->id;
    region->start = region_->start;
    region->end = region_->end;
    region->term = ++write_term;
    region->since = since;
    region_ = std::move(region);
  }

  void ApplyHeld() {
    while (!held_.empty()) {
      auto [command, done] = std::move(held_.front());
      held_.pop_front();
      std::move(done)(Apply(command));
    }
  }

  engine::KvEngine& kv() { return *engine_; }

 private:
  RegionView MakeView(ReadMode mode, ViewBasis basis = ViewBasis::kLeader) {
    ++reads;
    if (mode == ReadMode::kDirect) return RegionView(region_, engine_.get(), nullptr);
    auto snapshot = engine_->GetSnapshot();
    const engine::Reader* reader = snapshot.get();
    return RegionView(region_, reader, std::move(snapshot), basis);
  }

  WriteResult Apply(const WriteCommand& command) {
    WriteResult result;
    if (command.expected_term != 0 && command.expected_term != write_term) {
      result.error = RegionError::NotLeader(RegionId(1), nullptr);
      return result;
    }
    if (loses_writes) {
      result.error = RegionError::StaleCommand();
      return result;
    }
    engine::WriteBatch batch;
    CHECK(WriteCommand::AppendTo(command.encoded(), &batch).ok());
    CHECK(engine_->Write(&batch).ok());
    ++writes;
    return result;
  }

  HandoverCheck handover_check_;
  PosixFileSystem files_;
  std::unique_ptr<engine::KvEngine> engine_;
  std::shared_ptr<const RegionRange> region_;
  std::deque<std::pair<WriteCommand, Callback<WriteResult>>> held_;
};

}  // namespace tikv::server
