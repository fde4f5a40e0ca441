#include "pd/meta/replica/leader_calls.h"

#include "lib/base/check.h"
#include "pd/meta/errors.h"

namespace tikv::pd::meta {

void LeaderCalls::Send(uint64_t leader, Call call) {
  if (leader == self_) return serve_(call.method, call.payload, std::move(call.done));
  if (leader == 0) {
    if (unsent_.size() >= kMaxWaiting) return std::move(call.done)(ErrTooManyRequests());
    return unsent_.push_back(std::move(call));
  }
  const Frame frame{.type = FrameType::kCall,
                    .id = next_id_++,
                    .method = call.method,
                    .payload = std::exchange(call.payload, {})};
  sent_.emplace(frame.id, std::move(call));
  transport_->Send(leader, frame);
}

bool LeaderCalls::Flush(uint64_t leader) {
  if (unsent_.empty() || leader == 0) return false;
  for (Call& call : std::exchange(unsent_, {})) Send(leader, std::move(call));
  return true;
}

void LeaderCalls::OnReply(Frame reply) {
  CHECK(reply.type == FrameType::kReply);
  auto call = sent_.extract(reply.id);
  if (call.empty()) return;
  if (!reply.status.ok()) return std::move(call.mapped().done)(reply.status);
  std::move(call.mapped().done)(std::move(reply.payload));
}

void LeaderCalls::Expire(MonotonicTime now) {
  for (auto it = sent_.begin(); it != sent_.end();) {
    const auto call = it++;
    if (call->second.deadline <= now) std::move(sent_.extract(call).mapped().done)(ErrTimeout());
  }
  while (!unsent_.empty() && unsent_.front().deadline <= now) {
    Done done = std::move(unsent_.front().done);
    unsent_.pop_front();
    std::move(done)(ErrNoLeader());
  }
}

}  // namespace tikv::pd::meta
