#include "pd/meta/replica/pending_reads.h"

#include "lib/base/check.h"
#include "pd/meta/errors.h"

namespace tikv::pd::meta {

void PendingReads::Add(MonotonicTime now, Callback<absl::Status> done) {
  if (waiting_.size() >= kMaxWaiting) return std::move(done)(ErrTooManyRequests());
  waiting_.push_back({std::move(done), now + kRequestTimeout});
  if (asked_.empty()) Ask();
}

void PendingReads::Ask() {
  std::ranges::move(waiting_, std::back_inserter(asked_));
  waiting_.clear();
  CHECK(!asked_.empty());
  ticks_since_asked_ = 0;
  read_index_(EncodeNumbers(owner_, ++sequence_));
}

void PendingReads::OnReadState(const raft::ReadState& state) {
  uint64_t owner, sequence;
  if (!DecodeNumbers(state.context, &owner, &sequence)) return;
  if (owner != owner_ || sequence != sequence_) return;
  for (Read& read : std::exchange(asked_, {})) confirmed_.emplace(state.index, std::move(read));
  if (!waiting_.empty()) Ask();
}

void PendingReads::OnApplied(uint64_t applied_index) {
  while (!confirmed_.empty() && confirmed_.begin()->first <= applied_index) {
    std::move(confirmed_.extract(confirmed_.begin()).mapped().done)(absl::OkStatus());
  }
}

void PendingReads::Tick(MonotonicTime now) {
  constexpr uint64_t kTicksPerRetry = 5;
  if (asked_.empty() ? !waiting_.empty() : ++ticks_since_asked_ >= kTicksPerRetry) Ask();
  const auto expired = [now](const Read& read) { return read.deadline <= now; };
  for (std::vector<Read>* reads : {&waiting_, &asked_}) {
    for (Read& read : *reads) {
      if (expired(read)) std::move(read.done)(ErrTimeout());
    }
    std::erase_if(*reads, expired);
  }
  // A member that was cut off after it asked may never see the entry it waits for.
  for (auto it = confirmed_.begin(); it != confirmed_.end();) {
    const auto read = it++;
    if (expired(read->second)) std::move(confirmed_.extract(read).mapped().done)(ErrTimeout());
  }
}

}  // namespace tikv::pd::meta
