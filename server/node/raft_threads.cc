#include "server/node/raft_threads.h"

#include <algorithm>
#include <string>

#include "server/raftstore/pipeline/milestones.h"

namespace tikv::server {

RaftThreads::RaftThreads(size_t shards, size_t apply_workers, Clock* clock) {
  shards = std::clamp<size_t>(shards, 1, Milestones::kMaxWriters);
  apply_workers = std::clamp<size_t>(apply_workers, 1, Milestones::kMaxWriters);
  if (shards == 1 && apply_workers == 1) {
    group_.emplace("raftstore_0", clock);
    shards_.push_back(group_->AddStrand(StrandGroup::Priority::kNormal));
    apply_workers_.push_back(group_->AddStrand(StrandGroup::Priority::kNormal));
    log_writer_ = group_->AddStrand(StrandGroup::Priority::kLow);
    return;
  }
  const auto start = [&](std::string name) {
    threads_.push_back(
        std::make_unique<ThreadExecutor>(ThreadExecutor::Options{.name = std::move(name)}, clock));
    return threads_.back().get();
  };
  for (size_t i = 0; i < shards; ++i) shards_.push_back(start("raftstore_" + std::to_string(i)));
  for (size_t i = 0; i < apply_workers; ++i) {
    apply_workers_.push_back(start("apply-" + std::to_string(i)));
  }
  log_writer_ = start("store-writer");
  log_syncer_ = start("store-writer-s");
}

void RaftThreads::Stop() {
  if (group_.has_value()) group_->Stop();
  for (const auto& thread : threads_) thread->Stop();
}

}  // namespace tikv::server
