#include "lib/engine/rocks/readahead.h"

#include <algorithm>

namespace tikv::engine {
namespace {

constexpr uint64_t kMaxGap = 32 << 10;  // A scan skips garbage and old versions.
constexpr uint64_t kFirstWindow = 128 << 10, kMaxWindow = 1 << 20, kGrowth = 4;

}  // namespace

Readahead::Window Readahead::OnMiss(Window miss, bool certain) {
  const MutexLock lock(&mutex_);
  const auto stream = std::ranges::find_if(streams_, [&](const Stream& s) {
    return s.used_at != 0 && miss.begin <= s.window.end + kMaxGap &&
           miss.end + kMaxGap >= s.window.begin;
  });
  if (stream == streams_.end()) {
    *std::ranges::min_element(streams_, {}, &Stream::used_at) = {miss, miss.begin, ++misses_};
    return miss;
  }
  // A certain miss inside the window means that the kernel has read less than it was asked to.
  const bool inside = miss.begin >= stream->window.begin && miss.end <= stream->window.end;
  if (miss.begin == stream->last_miss || (inside && !certain)) return miss;
  const uint64_t bytes =
      std::max(miss.size(), std::clamp(kGrowth * stream->window.size(), kFirstWindow, kMaxWindow));
  const Window next = miss.begin > stream->last_miss
                          ? Window{miss.begin, miss.begin + bytes}
                          : Window{miss.end - std::min(miss.end, bytes), miss.end};
  *stream = {next, miss.begin, ++misses_};
  return next;
}

}  // namespace tikv::engine
