#include "backup/port/progress.h"

#include <fmt/core.h>
#include <unistd.h>

#include <algorithm>

#include "lib/base/bytes.h"
#include "lib/config/units.h"

namespace tikv::client {
namespace {

constexpr std::string_view kClearLine = "\r\x1b[K";

}  // namespace

Progress::Progress(Clock* clock)
    : clock_(clock),
      terminal_(isatty(STDERR_FILENO) == 1),
      print_([](std::string_view text) { fmt::print(stderr, "{}", text); }) {}

Progress::~Progress() {
  if (terminal_) print_(kClearLine);
}

void Progress::Note(const std::string& text) {
  const MutexLock lock(&mutex_);
  print_(fmt::format("{}{}\n", terminal_ ? kClearLine : "", text));
}

void Progress::Warn(const std::string& text) {
  // Kubernetes keeps only a few KiB of a job's result.
  constexpr size_t kMaxBytes = 1000;
  if (text.empty()) return;
  Note("warning: " + text);
  const MutexLock lock(&mutex_);
  warnings_ += (warnings_.empty() ? "" : "; ") + text;
  if (warnings_.size() > kMaxBytes) warnings_.replace(kMaxBytes, std::string::npos, "...");
}

std::string Progress::Warnings() {
  const MutexLock lock(&mutex_);
  return warnings_;
}

void Progress::Begin(std::string phase, uint64_t total, uint64_t done) {
  const MutexLock lock(&mutex_);
  phase_ = {.name = std::move(phase), .total = total, .resumed = done, .began = clock_->Now()};
  Show(phase_.began);
}

void Progress::Advance(uint64_t units, uint64_t bytes) {
  const MutexLock lock(&mutex_);
  phase_.units += units;
  phase_.bytes += bytes;
  const MonotonicTime now = clock_->Now();
  if (now - phase_.shown >= std::chrono::milliseconds(terminal_ ? 200 : 3000)) Show(now);
}

void Progress::Show(MonotonicTime now) {
  phase_.shown = now;
  const uint64_t done = phase_.resumed + phase_.units;
  const uint64_t total = std::max(phase_.total, done + 1);  // It is an estimate.
  std::string line = fmt::format("{}: {}%", phase_.name, done * 100 / total);
  if (phase_.units > 0) {
    const double seconds = std::chrono::duration<double>(now - phase_.began).count();
    const double left = std::min(
        1e9, seconds * static_cast<double>(total - done) / static_cast<double>(phase_.units));
    line +=
        fmt::format(", {} at {}/s, {} left", HumanBytes(phase_.bytes),
                    HumanBytes(static_cast<uint64_t>(static_cast<double>(phase_.bytes) / seconds)),
                    config::FormatDuration(std::chrono::seconds(static_cast<int64_t>(left) + 1)));
  }
  print_(fmt::format("{}{}{}", terminal_ ? kClearLine : "", line, terminal_ ? "" : "\n"));
}

}  // namespace tikv::client
