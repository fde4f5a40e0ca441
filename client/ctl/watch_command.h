// `tikv-ctl watch`.
#pragma once

#include <string>

#include "client/ctl/command_line.h"
#include "client/watcher.h"

namespace tikv::client {

// The command as typed.
struct WatchCommand {
  WatchOptions options;  // Its start and end are still text.
  std::string prefix;
  std::string keyspace;
  std::string release_hold;  // Ends this GC hold instead of watching.
  bool raw = false;
  bool hex = false;
};

// JSON lines, as the manual's page on watching describes them.
std::string FormatWatchEvent(const WatchEvent& event, const WatchCommand& command);

// Prints events until SIGINT, SIGTERM or a closed standard output, which are no errors.
absl::Status RunWatch(const Common& common, const WatchCommand& command);

}  // namespace tikv::client
