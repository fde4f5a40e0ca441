#include "server/disk/slow_score.h"

#include <algorithm>
#include <chrono>

namespace tikv::server {
namespace {

constexpr double kBest = 1, kWorst = 100;
constexpr Duration kRecovery = std::chrono::minutes(5);  // From the worst to the best.
constexpr double kDoublingShare = 0.1;                   // Of slow writes among all.

}  // namespace

void SlowScore::EndRound(Duration lasted) {
  const auto slow = static_cast<double>(slow_.exchange(0));
  const auto total = static_cast<double>(total_.exchange(0));
  double score = score_.load(std::memory_order_relaxed);
  if (slow > 0) {
    // Counted apart: a write may be in one and not yet in the other.
    const double share = std::min(kDoublingShare, slow / std::max(slow, total));
    score *= 1 + share / kDoublingShare;
  } else {
    score -= kWorst * (std::chrono::duration<double>(lasted) / kRecovery);
  }
  score_.store(std::clamp(score, kBest, kWorst), std::memory_order_relaxed);
}

}  // namespace tikv::server
