#include "server/storage/scheduler/read_scheduler.h"

namespace tikv::server {

RegionError ReadScheduler::CheckMemory(const RequestHeader& header, MonotonicTime now) const {
  const bool counted = header.trace != nullptr && header.trace->unread != nullptr;
  return admission_->AdmitAllocation(
      now, counted ? header.trace->unread->load(std::memory_order_relaxed) : 0);
}

RegionError ReadScheduler::MayGoOn(ReadTurn* turn, size_t bytes) const {
  constexpr size_t kVisit = 256;  // What it costs beside its bytes.
  constexpr size_t kCheckEvery = 1 << 20;
  turn->spent += kVisit + bytes;
  if (turn->spent < kCheckEvery) return {};
  turn->spent = 0;
  const MonotonicTime now = clock_->Now();
  if (now >= turn->header->deadline) return RegionError::ServerIsBusy("deadline is exceeded");
  return CheckMemory(*turn->header, now);
}

StorageError StorageLimits::CheckKey(std::string_view key) const {
  if (key.size() <= max_key_bytes) return {};
  return StorageError::KeyTooLarge(key.size(), max_key_bytes);
}

}  // namespace tikv::server
