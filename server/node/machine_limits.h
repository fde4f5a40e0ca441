// How much of the machine this process may have, and what it has.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "lib/env/file_system.h"
#include "server/node/config.h"
#include "server/port/memory_guard.h"

namespace tikv::server {

// The machine's memory, or what the control groups that this process is in (a container, a service)
// leave it, if that is less.  Bytes.  Tests bring a `root` of their own.
uint64_t MachineMemory(FileSystem* files, const std::string& root = "/");
// The same of its cores, of which a group may leave a fraction.
double MachineCores(FileSystem* files, const std::string& root = "/");

// What memory-usage-limit says, or else three quarters of the machine's; never more than there is.
uint64_t MemoryLimitOf(const NodeConfig& config, FileSystem* files);

// False where transparent huge pages are switched off, or unknown.
bool LargePagesAllowed(FileSystem* files, const std::string& root = "/");

// This process, as the system and its allocator see it.
class OwnMemory final : public ProcessMemory {
 public:
  explicit OwnMemory(FileSystem* files);
  uint64_t Resident() override;
  void GiveBack(uint64_t bytes) override;

 private:
  std::unique_ptr<File> statm_;  // Null when it cannot be read.
  const uint64_t page_bytes_;
};

}  // namespace tikv::server
