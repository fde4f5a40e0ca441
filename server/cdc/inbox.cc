#include "server/cdc/inbox.h"

#include <utility>

#include "lib/base/probe.h"

namespace tikv::server::cdc {

void Inbox::Watch(RegionId region) {
  const MutexLock lock(&mutex_);
  watched_.try_emplace(region.value);
  watching_ = true;
}

void Inbox::Unwatch(RegionId region) {
  const MutexLock lock(&mutex_);
  watched_.erase(region.value);
  watching_ = !watched_.empty();
}

std::vector<RegionEvent> Inbox::Take() {
  const MutexLock lock(&mutex_);
  ++next_take_;
  bytes_ = 0;
  return std::exchange(events_, {});
}

std::optional<ReplicaChange> Inbox::ChangeAfter(const RegionEvent& event) {
  const MutexLock lock(&mutex_);
  const auto found = watched_.find(event.region.value);
  if (found == watched_.end()) return ReplicaChange::kDataGone;
  const Watched& watched = found->second;
  return watched.changed_at > event.sequence ? std::optional(watched.change) : std::nullopt;
}

void Inbox::AfterApply(const CommittedCommands& commands) {
  // Either this sees the Watch, or the snapshot after it sees the commands.
  std::atomic_thread_fence(std::memory_order_seq_cst);
  if (!watching_ || commands.kind == CommandKind::kGc) return;
  Add({.region = commands.region, .kind = commands.kind},
      commands.kind == CommandKind::kImport ? std::string_view() : commands.encoded);
}

void Inbox::OnReplicaChanged(RegionId region, ReplicaChange change) {
  if (watching_) Add({.region = region, .change = change}, {});
}

void Inbox::Add(RegionEvent event, std::string_view commands) {
  {
    const MutexLock lock(&mutex_);
    const auto found = watched_.find(event.region.value);
    if (found == watched_.end()) return;
    Watched& watched = found->second;
    event.sequence = next_sequence_++;
    if (!event.change) {
      Usage& usage = watched.usage;
      if (usage.take != next_take_) usage = {.take = next_take_};
      if (usage.overflowed) return;
      usage.bytes += sizeof event + commands.size();
      const bool has_room = bytes_ <= limit_ || usage.bytes <= limit_ / watched_.size();
      event.overflowed = usage.overflowed = !has_room || BUGGIFY("cdc: the inbox overflows");
      if (!event.overflowed) event.commands = commands;
    } else if (event.change != ReplicaChange::kFollows) {
      watched.change = *event.change;
      watched.changed_at = event.sequence;
    }
    bytes_ += sizeof event + event.commands.size();
    events_.push_back(std::move(event));
    if (events_.size() > 1) return;
  }
  on_first_();
}

}  // namespace tikv::server::cdc
