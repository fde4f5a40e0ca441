// Starting on a full disk.
#pragma once

#include <absl/functional/function_ref.h>
#include <absl/status/status.h>

#include <cstdint>
#include <string>
#include <vector>

#include "lib/env/file_system.h"

namespace tikv {

// Waits until the disk of each folder has `wanted` free bytes, which a start may write: RocksDB
// aborts when it cannot.  A program that ended there would be started again after longer and longer
// pauses, and be away when there is room.  A tenth of the disk always suffices, since a store
// itself fills a small one further than `wanted`.
//
// `tell` gets a folder whose disk is full and the bytes that are free there, first at once and then
// every ten seconds.  Cancelled when `interrupted` says so.
absl::Status AwaitRoom(FileSystem* fs, const std::vector<std::string>& folders, uint64_t wanted,
                       absl::FunctionRef<bool()> interrupted,
                       absl::FunctionRef<void(const std::string& folder, uint64_t free)> tell);

}  // namespace tikv
