#include "pd/meta/store/fair_queue.h"

#include <utility>

#include "lib/base/check.h"

namespace tikv::pd::meta {

bool FairQueue::Add(const std::string& name, size_t bytes, Task job) {
  bytes += 1024;
  const MutexLock lock(&mutex_);
  if (waiting_bytes_ >= kMaxBytes) return false;
  Owner& owner = owners_[name];
  if (!owner.waiting.empty() && owner.waiting_bytes + bytes > kMaxOwnerBytes) return false;
  owner.waiting.push_back({bytes, std::move(job)});
  owner.waiting_bytes += bytes;
  waiting_bytes_ += bytes;
  GetInLine(&owner);
  StartJobs();
  return true;
}

void FairQueue::Finish(const std::string& name) {
  const MutexLock lock(&mutex_);
  const auto found = owners_.find(name);
  CHECK(found != owners_.end() && found->second.running > 0);
  Owner& owner = found->second;
  --owner.running;
  --running_;
  GetInLine(&owner);
  if (owner.running == 0 && owner.waiting.empty()) owners_.erase(found);
  StartJobs();
}

void FairQueue::GetInLine(Owner* owner) {
  if (owner->waiting.empty() || owner->running >= max_running_per_owner_) return;
  if (!std::exchange(owner->in_line, true)) line_.push_back(owner);
}

void FairQueue::StartJobs() {
  while (running_ < max_running_ && !line_.empty()) {
    Owner& owner = *line_.front();
    line_.pop_front();
    owner.in_line = false;
    Job& job = owner.waiting.front();
    owner.waiting_bytes -= job.bytes;
    waiting_bytes_ -= job.bytes;
    ++owner.running;
    ++running_;
    runner_->Post(std::move(job.task));
    owner.waiting.pop_front();
    GetInLine(&owner);
  }
}

}  // namespace tikv::pd::meta
