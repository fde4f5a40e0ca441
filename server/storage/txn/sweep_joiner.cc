#include "server/storage/txn/sweep_joiner.h"

#include <utility>

#include "lib/base/check.h"
#include "lib/base/probe.h"

namespace tikv::server {

bool HasCallerLeft(const RequestHeader& header, MonotonicTime now) {
  return now >= header.deadline ||
         (header.trace != nullptr && header.trace->cancelled && header.trace->cancelled());
}

// The command that does the work for all.
class SweepJoiner::Running final : public Command {
 public:
  Running(SweepJoiner* joiner, Key key, std::unique_ptr<Command> command)
      : joiner_(joiner), key_(std::move(key)), command_(std::move(command)) {}

  const Plan& plan() const override { return command_->plan(); }
  Refusal Run(Scope* scope) override { return command_->Run(scope); }
  // The others come first, so that a call which follows the answer starts a sweep of its own.
  void Finish() override {
    joiner_->OnEnded(key_, /*succeeded=*/true);
    command_->Finish();
  }
  void Refuse(KeyError error) override {
    joiner_->OnEnded(key_, /*succeeded=*/false);
    command_->Refuse(std::move(error));
  }
  void Fail(StorageError error) override {
    joiner_->OnEnded(key_, /*succeeded=*/false);
    command_->Fail(std::move(error));
  }

 private:
  SweepJoiner* const joiner_;
  const Key key_;
  const std::unique_ptr<Command> command_;
};

void SweepJoiner::Run(const RequestHeader& header, std::unique_ptr<Command> command) {
  Key key{header.region, header.version, command->plan().sweep->name};
  bool first = false;
  {
    const MutexLock lock(&mutex_);
    const auto [sweep, is_new] = waiting_.try_emplace(key);
    first = is_new;
    if (!first && sweep->second.size() < kMaxWaiting) {
      PROBE("txn: a call joins a running sweep");
      return sweep->second.push_back({header, std::move(command)});
    }
  }
  if (!first) return command->Fail(RegionError::ServerIsBusy("too many calls wait for this sweep"));
  start_(header, std::make_unique<Running>(this, std::move(key), std::move(command)));
}

void SweepJoiner::OnEnded(const Key& key, bool succeeded) {
  std::deque<Call> calls;
  {
    const MutexLock lock(&mutex_);
    auto sweep = waiting_.extract(key);
    CHECK(!sweep.empty());
    calls = std::move(sweep.mapped());
  }
  const MonotonicTime now = clock_->Now();
  for (Call& call : calls) {
    if (succeeded) {
      call.command->Finish();
    } else if (HasCallerLeft(call.header, now)) {
      call.command->Fail(RegionError::ServerIsBusy("deadline is exceeded"));
    } else {
      Run(call.header, std::move(call.command));
    }
  }
}

}  // namespace tikv::server
