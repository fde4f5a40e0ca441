#include "lib/env/posix/room.h"

#include <algorithm>
#include <chrono>
#include <thread>

#include "lib/base/status.h"

namespace tikv {

absl::Status AwaitRoom(FileSystem* fs, const std::vector<std::string>& folders, uint64_t wanted,
                       absl::FunctionRef<bool()> interrupted,
                       absl::FunctionRef<void(const std::string& folder, uint64_t free)> tell) {
  constexpr std::chrono::milliseconds kPause(100);
  constexpr int kPausesPerTelling = 100;
  for (const std::string& folder : folders) {
    for (int pauses = 0;; ++pauses) {
      const auto space = fs->Space(folder);
      // What is wrong with the folder is for those to say who open it.
      if (!space.ok() || space->available >= std::min(wanted, space->capacity / 10)) break;
      if (pauses % kPausesPerTelling == 0) tell(folder, space->available);
      if (interrupted()) {
        return Cancelled("stopped while waiting for free space on the disk of {}", folder);
      }
      std::this_thread::sleep_for(kPause);
    }
  }
  return absl::OkStatus();
}

}  // namespace tikv
