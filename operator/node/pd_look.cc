#include "operator/node/pd_look.h"

#include <utility>

namespace tikv_operator::node {

PdLook::PdLook(tikv::TaskRunner* pool, std::function<Result()> look,
               std::function<void()> on_late) {
  pool->Post([state = state_, look = std::move(look), on_late = std::move(on_late)] {
    Result result = look();
    std::unique_lock lock(state->mutex);
    state->result = std::move(result);
    const bool late = state->late;
    lock.unlock();
    state->ended.notify_one();
    if (late) on_late();
  });
}

std::optional<PdLook::Result> PdLook::Await(tikv::Duration patience) {
  std::unique_lock lock(state_->mutex);
  state_->late |=
      !state_->ended.wait_for(lock, patience, [this] { return state_->result.has_value(); });
  return std::exchange(state_->result, std::nullopt);
}

}  // namespace tikv_operator::node
