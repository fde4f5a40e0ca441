// Watch events as short text, for tests to compare.
#pragma once

#include <fmt/format.h>

#include <string>
#include <vector>

#include "client/watcher.h"

namespace tikv::client {

// As "txn a@5 b@5...; progress 7; deleted a-b@9".
inline std::string Describe(const std::vector<WatchEvent>& events) {
  constexpr const char* kNames[] = {"snapshot", "txn",      "rows", "progress",
                                    "deleted",  "imported", "live", "gap"};
  std::string text;
  for (const WatchEvent& event : events) {
    text += fmt::format("{}{}", text.empty() ? "" : "; ", kNames[static_cast<int>(event.kind)]);
    for (const WatchRow& row : event.rows) text += fmt::format(" {}@{}", row.key, row.commit_ts);
    if (event.more) text += "...";
    if (event.kind == WatchEvent::Kind::kProgress) text += fmt::format(" {}", event.timestamp);
    if (!event.start.empty() || !event.end.empty()) {
      text += fmt::format(" {}-{}@{}", event.start, event.end, event.timestamp);
    }
  }
  return text;
}

}  // namespace tikv::client
