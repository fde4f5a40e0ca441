#include "client/ctl/watch_command.h"

#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <csignal>
#include <cstdio>
#include <nlohmann/json.hpp>

#include "client/admin/typed_key.h"
#include "lib/base/bytes.h"
#include "lib/base/status.h"

namespace tikv::client {
namespace {

// Timestamps are strings, because tools that round large numbers would make a resumed watch skip
// or repeat changes.
class WatchFormatter {
 public:
  explicit WatchFormatter(const WatchCommand& command) : command_(command) {}

  std::string Lines(const WatchEvent& event) const {
    switch (event.kind) {
      case WatchEvent::Kind::kSnapshot:
      case WatchEvent::Kind::kRows:
        return RowLines(event);
      case WatchEvent::Kind::kTransaction:
        return TransactionLine(event);
      case WatchEvent::Kind::kProgress:
        return Line("progress", fmt::format(R"(,"position":"{}","epoch":{})", event.timestamp,
                                            nlohmann::json(Printable(event.epoch)).dump()));
      case WatchEvent::Kind::kRangeDeleted:
        return Line("range_deleted", Range(event) + Interval(event));
      case WatchEvent::Kind::kRangeImported:
        return Line("range_imported", Range(event) + Interval(event));
      case WatchEvent::Kind::kLive:
        return Line("live", "");
      case WatchEvent::Kind::kGap:
        return Line("gap", Range(event));
    }
    return "";
  }

 private:
  static std::string Line(std::string_view type, std::string_view fields) {
    return fmt::format("{{\"type\":\"{}\"{}}}\n", type, fields);
  }
  static std::string Timestamps(const WatchRow& row) {
    return fmt::format(R"(,"commit_ts":"{}","start_ts":"{}")", row.commit_ts, row.start_ts);
  }
  static std::string Interval(const WatchEvent& event) {
    return fmt::format(R"(,"begin_ts":"{}","end_ts":"{}")", event.begin_ts, event.timestamp);
  }
  std::string Range(const WatchEvent& event) const {
    return fmt::format(R"(,"start":{},"end":{})", String(event.start), String(event.end));
  }

  std::string String(std::string_view bytes) const {
    std::string out = "\"";
    for (const char c : command_.hex ? Hex(bytes) : Printable(bytes)) {
      if (c == '"' || c == '\\') out += '\\';
      out += c;
    }
    return out += '"';
  }

  std::string Fields(const WatchRow& row) const {
    std::string out = fmt::format(R"("key":{},"value":{})", String(row.key),
                                  row.value ? String(*row.value) : "null");
    if (command_.options.old_values && row.commit_ts != 0) {
      out += R"(,"old_value":)" + String(row.old_value);
    }
    if (row.expires_at != 0) out += fmt::format(R"(,"expires_at":{})", row.expires_at);
    return out;
  }

  std::string RowLines(const WatchEvent& event) const {
    std::string out;
    for (const WatchRow& row : event.rows) {
      out += Line(event.kind == WatchEvent::Kind::kSnapshot ? "snapshot" : "row",
                  (row.commit_ts != 0 ? Timestamps(row) : "") + "," + Fields(row));
    }
    return out;
  }

  std::string TransactionLine(const WatchEvent& event) const {
    std::string fields = Timestamps(event.rows.front());
    fields += event.more ? R"(,"more":true,"rows":[)" : R"(,"rows":[)";
    for (const WatchRow& row : event.rows) fields.append("{").append(Fields(row)).append("},");
    fields.back() = ']';
    return Line("transaction", fields);
  }

  const WatchCommand& command_;
};

absl::StatusOr<std::unique_ptr<Watcher>> OpenWatch(const Common& common, const WatchCommand& c) {
  WatchOptions options = c.options;
  if (!c.prefix.empty()) options.start = c.prefix;
  for (std::string* key : {&options.start, &options.end}) {
    ASSIGN_OR_RETURN(*key, ParseTypedKey(*key, c.hex));
  }
  if (!c.prefix.empty()) options.end = PrefixEnd(options.start);
  if (c.raw) return Watcher::OpenRaw(common.ForRaw(c.keyspace), options.start, options.end);
  ASSIGN_OR_RETURN(TxnClientOptions client, common.ForTxn(c.keyspace));
  if (options.all_keyspaces) client.keyspace.clear();
  return Watcher::Open(client, options);
}

std::atomic<bool> watch_stopped = false;

// The batch that is being printed is finished, unless nobody reads it.
void StopWatchOnSignals() {
  std::signal(SIGPIPE, SIG_IGN);
  std::signal(SIGALRM, [](int) { _exit(0); });
  for (const int number : {SIGINT, SIGTERM}) {
    std::signal(number, [](int) {
      if (!watch_stopped.exchange(true)) alarm(2);
    });
  }
}

absl::Status PrintWatch(Watcher* watcher, const WatchCommand& command) {
  constexpr std::chrono::milliseconds kPoll{100};
  constexpr int kPollsToWarn = 100;
  for (int idle_polls = 0; !watch_stopped;) {
    ASSIGN_OR_RETURN(const std::vector<WatchEvent> events, watcher->Next(kPoll));
    idle_polls = events.empty() ? idle_polls + 1 : 0;
    if (idle_polls == kPollsToWarn) {
      idle_polls = 0;
      const std::string obstacle = watcher->Obstacle();
      if (!obstacle.empty()) std::fprintf(stderr, "warning: %s\n", obstacle.c_str());
    }
    std::string lines;
    for (const WatchEvent& event : events) lines += FormatWatchEvent(event, command);
    if (std::fwrite(lines.data(), 1, lines.size(), stdout) != lines.size() ||
        std::fflush(stdout) != 0) {
      std::clearerr(stdout);  // It is dealt with.
      return errno == EPIPE ? absl::OkStatus() : ErrnoStatus(errno, "write", "standard output");
    }
  }
  return absl::OkStatus();
}

}  // namespace

std::string FormatWatchEvent(const WatchEvent& event, const WatchCommand& command) {
  return WatchFormatter(command).Lines(event);
}

absl::Status RunWatch(const Common& common, const WatchCommand& command) {
  if (!command.release_hold.empty()) {
    ASSIGN_OR_RETURN(const TxnClientOptions client, common.ForTxn(command.keyspace));
    return common.Explain(Watcher::ReleaseGcHold(client, command.release_hold));
  }
  const auto watcher = OpenWatch(common, command);
  if (!watcher.ok()) return common.Explain(watcher.status());
  StopWatchOnSignals();
  return PrintWatch(watcher->get(), command);
}

}  // namespace tikv::client
