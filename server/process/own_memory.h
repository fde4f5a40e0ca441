// How much memory this process may have, and what it has.
#pragma once

#include <cstdint>
#include <memory>

#include "lib/env/file_system.h"
#include "server/port/memory_guard.h"

namespace tikv::server {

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
