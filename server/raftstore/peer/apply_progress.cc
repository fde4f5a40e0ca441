#include "server/raftstore/peer/apply_progress.h"

#include <algorithm>
#include <utility>

#include "lib/base/check.h"

namespace tikv::server {

bool ApplyProgress::OnReady(std::vector<eraftpb::Entry>* committed) {
  ++readies_;
  if (committed->empty()) return false;
  CHECK(!applying());
  committed_.swap(*committed);
  // A removed replica destroys itself, so a leader that forgot the removal in a crash would wait
  // for its vote forever.  The commit index is synced before the change is applied and announced.
  const bool changes_members = std::ranges::any_of(committed_, [](const eraftpb::Entry& entry) {
    return entry.entry_type() != eraftpb::EntryNormal;
  });
  if (changes_members) barrier_ = readies_;
  return changes_members;
}

void ApplyProgress::OnPersisted() {
  CHECK(persisting());
  ++persisted_;
}

void ApplyProgress::SkipPersist() {
  CHECK(persisting() && barrier_ < readies_);
  --readies_;
}

std::vector<eraftpb::Entry> ApplyProgress::BeginTask() {
  CHECK(HasTask() && !held_by_merge());
  in_flight_ = true;
  return std::exchange(committed_, {});
}

void ApplyProgress::EndTask(std::vector<eraftpb::Entry> rest) {
  CHECK(in_flight_ && committed_.empty());
  in_flight_ = false;
  if (!rest.empty()) committed_ = std::move(rest);  // An idle replica keeps no buffer.
}

void ApplyProgress::AwaitMergeSource() {
  CHECK(merge_commit_ == MergeCommit::kNone);
  merge_commit_ = MergeCommit::kWaiting;
}

void ApplyProgress::DecideMergeCommit(MergeCommit outcome) {
  CHECK(merge_commit_ == MergeCommit::kWaiting && outcome > MergeCommit::kWaiting);
  merge_commit_ = outcome;
}

}  // namespace tikv::server
