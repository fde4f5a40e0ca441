#include "server/load/load_sampler.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "lib/base/check.h"

namespace tikv::server {

void LoadSampler::Add(LoadSample sample, bool served) {
  CHECK_GT(sample.weight, 0u);
  CHECK_LE(sample.first_key.size(), LoadSample::kMaxKeyBytes);
  CHECK_LE(sample.last_key.size(), LoadSample::kMaxKeyBytes);
  const MutexLock lock(&mutex_);
  requests_ += sample.weight;
  // A burst does not wait for the next Take to be sampled more sparsely.
  if (++picked_ % (2 * kTargetSamples) == 0) SetStride(uint64_t{8} * sample.weight);
  if (served && samples_.size() < kMaxSamples) samples_.push_back(std::move(sample));
}

std::vector<LoadSample> LoadSampler::Take() {
  const MutexLock lock(&mutex_);
  SetStride((requests_ + kTargetSamples - 1) / kTargetSamples);
  picked_ = requests_ = 0;
  return std::exchange(samples_, {});
}

void LoadSampler::SetStride(uint64_t at_least) {
  constexpr uint64_t kMaxStride = 1 << 16;
  stride_.store(static_cast<uint32_t>(std::bit_ceil(std::min(at_least, kMaxStride))),
                std::memory_order_relaxed);
}

}  // namespace tikv::server
