#include "server/admission/admission_controller.h"

#include <algorithm>
#include <chrono>
#include <string>

#include "lib/base/check.h"

namespace tikv::server {
namespace {

struct OverloadNames {
  std::string_view label;
  std::string_view text;
};

// In the order of Overload.
constexpr auto kOverloadNames = std::to_array<OverloadNames>({
    {"send_backlog", "too many pending requests"},
    {"socket_wait", "too many pending requests"},
    {"concurrency", "too many pending requests"},
    {"memory", "memory usage is near its limit"},
    {"read_wait", "estimated wait time exceeds the threshold"},
    {"read_queue", "scheduler is busy"},
    {"latch_queue", "scheduler is busy"},
    {"coprocessor_queue", "too many long coprocessor requests"},
    {"compaction", "compaction is behind"},
    {"raft_inbox", "raftstore is busy"},
    {"raft_stall", "raftstore is busy"},
    {"region_queue", "raftstore is busy"},
});
static_assert(kOverloadNames.size() == static_cast<size_t>(Overload::kCount));

size_t IndexOf(Overload reason) {
  CHECK(reason < Overload::kCount);
  return static_cast<size_t>(reason);
}

// A client with a long timeout or none may be on a thin line, and is left to wait.
bool IsBacklogged(const StreamLoad& stream) {
  constexpr Duration kHarmless = std::chrono::milliseconds(200);
  return stream.timeout > Duration(0) &&
         stream.send_backlog > std::max(stream.timeout / 5, kHarmless);
}

}  // namespace

std::string_view OverloadLabel(Overload reason) { return kOverloadNames[IndexOf(reason)].label; }

RegionError BusyError(Overload reason, uint32_t estimated_wait_ms) {
  return RegionError::ServerIsBusy(std::string(kOverloadNames[IndexOf(reason)].text), 0,
                                   estimated_wait_ms);
}

void AdmissionController::SetReadThreads(size_t threads) {
  CHECK_GE(threads, 1u);
  read_threads_.store(static_cast<int64_t>(threads), std::memory_order_relaxed);
}

void AdmissionController::OnReadDequeued() {
  const int64_t queued = queued_reads_.fetch_sub(1, std::memory_order_relaxed);
  CHECK_GT(queued, 0) << "a read left a queue that it had not entered";
}

// A sample that another thread overwrites is no loss.
void AdmissionController::OnReadDone(Duration took) {
  const int64_t mean = read_nanos_.load(std::memory_order_relaxed);
  read_nanos_.store(mean + (took.count() - mean) / 8, std::memory_order_relaxed);
}

// The client's own backlog comes first, so that its messages do not count as the store's waits.
RegionError AdmissionController::AdmitMessage(const StreamLoad& stream, MonotonicTime now) {
  if (IsBacklogged(stream)) return Reject(Overload::kSendBacklog);
  if (!shedder_.Admit(stream.socket_wait, now)) return Reject(Overload::kSocketWait);
  if (!limiter_.Admit(stream.in_flight, now)) return Reject(Overload::kConcurrency);
  return {};
}

RegionError AdmissionController::AdmitPoolRead(Duration busy_threshold) {
  if (busy_threshold <= Duration(0)) return {};
  const Duration wait(queued_reads_ * read_nanos_ / read_threads_);
  if (wait <= busy_threshold) return {};
  const int64_t wait_ms = wait / std::chrono::milliseconds(1);
  return Reject(Overload::kReadWait, static_cast<uint32_t>(std::min<int64_t>(wait_ms, UINT32_MAX)));
}

void AdmissionController::OnWritePressure(double share) {
  write_pressure_ = static_cast<uint32_t>(std::clamp(share, 0.0, 1.0) * UINT32_MAX);
}

// Evenly: steps of the golden ratio leave no long runs of either kind.
RegionError AdmissionController::AdmitWrite() {
  constexpr uint32_t kStep = 0x9E3779B9;
  const uint32_t share = write_pressure_.load(std::memory_order_relaxed);
  if (share == 0 || write_turn_.fetch_add(kStep, std::memory_order_relaxed) > share) return {};
  return Reject(Overload::kCompaction);
}

RegionError AdmissionController::Reject(Overload reason, uint32_t estimated_wait_ms) {
  CHECK(estimated_wait_ms == 0 || reason == Overload::kReadWait)
      << "clients take an estimate as advice to read from another replica";
  rejected_[IndexOf(reason)].fetch_add(1, std::memory_order_relaxed);
  return BusyError(reason, estimated_wait_ms);
}

uint64_t AdmissionController::rejected(Overload reason) const {
  return rejected_[IndexOf(reason)].load(std::memory_order_relaxed);
}

}  // namespace tikv::server
