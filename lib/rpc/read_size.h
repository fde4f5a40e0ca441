// How much a connection reads in its turn.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

namespace tikv::rpc {

// Much at once is cheap, but the connection's neighbours on the loop wait meanwhile.
class ReadSize {
 public:
  // The most that the next read takes.
  size_t bytes() const { return std::min(by_frames_, by_time_); }

  // What a turn costs depends on frames more than on bytes, so as much is read at once as held so
  // many frames of the last read's kind.
  void OnFrames(size_t frames, size_t read) {
    constexpr size_t kFrames = 256;
    by_frames_ = frames == 0 ? kLarge : std::clamp(read / frames * kFrames, kSmall, kLarge);
  }

  // Whether a read of so many bytes is worth a look at the clock, for OnTimed.
  bool IsTimed(size_t read) const { return read >= std::min(kSmall, by_time_); }

  // `crowded`: the loop has more to do than it can.  Small reads then cost everybody answers.
  void OnTimed(int64_t took_ns, bool crowded) {
    const int64_t most_ns = crowded ? kCrowdedReadNs : kReadNs;
    if (took_ns > most_ns) {
      by_time_ = std::max(bytes() / 2, kLeast);
    } else if (took_ns < most_ns / 4) {
      by_time_ = std::min(by_time_ * 2, kLarge);
    }
  }

 private:
  static constexpr size_t kLeast = 1 << 10, kSmall = 4 << 10, kLarge = 128 << 10;
  // What one read of a busy connection may cost its neighbours; the next ones are cut to fit.
  static constexpr int64_t kReadNs = 200'000, kCrowdedReadNs = 4'000'000;

  size_t by_frames_ = kSmall;
  size_t by_time_ = kLarge;
};

}  // namespace tikv::rpc
