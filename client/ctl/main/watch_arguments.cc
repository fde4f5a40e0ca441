// The arguments of `watch`.
#include <CLI/CLI.hpp>

#include "client/ctl/main/arguments.h"
#include "client/ctl/watch_command.h"

namespace tikv::client {

void AddWatch(CLI::App& app, Common* common, absl::Status* result) {
  auto c = std::make_shared<WatchCommand>();
  WatchOptions& o = c->options;
  auto ttl = std::make_shared<int64_t>(o.gc_hold_ttl.count());
  auto memory_mib = std::make_shared<uint64_t>(o.memory_bytes >> 20);
  auto spill_mib = std::make_shared<uint64_t>(o.spill_bytes >> 20);
  const CLI::Validator named([](const std::string& s) { return s.empty() ? "needs a name" : ""; },
                             "");
  CLI::App* cmd = app.add_subcommand("watch", "Print the changes of a range of keys as JSON lines");
  auto* prefix = cmd->add_option("--prefix", c->prefix, "Watch the keys that begin with this");
  cmd->add_option("--start", o.start, "First key of the range (default: no bound)")
      ->excludes(prefix);
  cmd->add_option("--end", o.end, "End of the range, exclusive (default: no bound)")
      ->excludes(prefix);
  cmd->add_flag("--hex", c->hex, "Keys and values are given and printed in hex");
  auto* raw = cmd->add_flag("--raw", c->raw, "Watch raw keys, which have no positions");
  auto* keyspace = cmd->add_option("--keyspace", c->keyspace, kKeyspaceHelp);
  cmd->add_flag("--all-keyspaces", o.all_keyspaces, "Keys include their keyspace's prefix")
      ->excludes(raw, keyspace);
  cmd->add_option("--from", o.from, "Print what commits after this position (default: now)")
      ->check(CLI::Range(uint64_t{1}, uint64_t{INT64_MAX}).description(""))
      ->excludes(raw);
  cmd->add_option("--epoch", o.epoch, "The epoch that was printed with that position")
      ->needs("--from");
  cmd->add_flag_callback(
         "--immediate", [=] { c->options.mode = WatchMode::kImmediate; },
         "Print rows as they commit, not whole transactions in order")
      ->excludes(raw);
  cmd->add_flag("--snapshot", o.snapshot, "Begin with the pairs that exist")->excludes(raw);
  cmd->add_flag("--old-values", o.old_values, "Print each row's previous value")->excludes(raw);
  auto* hold = cmd->add_option("--hold", o.gc_hold, "Hold GC at the position, under this name")
                   ->check(named)
                   ->excludes(raw);
  cmd->add_option("--hold-ttl", *ttl, "Seconds for which the hold outlasts the watch")
      ->capture_default_str()
      ->needs(hold);
  cmd->add_option("--release-hold", c->release_hold, "End the hold of this name, and exit")
      ->check(named)
      ->excludes(hold, prefix, raw);
  cmd->add_option("--memory", *memory_mib, "MiB of waiting rows to keep in memory")
      ->check(CLI::Range(1, 1 << 20))
      ->capture_default_str();
  cmd->add_option("--spill-dir", o.spill_dir, "Directory for the rows beyond that")
      ->check(CLI::ExistingDirectory)
      ->capture_default_str();
  cmd->add_option("--spill-limit", *spill_mib, "MiB in that directory at which the watch fails")
      ->check(CLI::Range(0, 1 << 30))
      ->capture_default_str();
  cmd->footer(
      "Examples:\n"
      "  tikv-ctl watch --prefix orders/ --snapshot --hold billing\n"
      "  tikv-ctl watch --prefix orders/ --from POSITION --epoch EPOCH --hold billing\n"
      "  tikv-ctl watch --raw --prefix config/");
  cmd->callback([=] {
    c->options.gc_hold_ttl = std::chrono::seconds(*ttl);
    c->options.memory_bytes = *memory_mib << 20;
    c->options.spill_bytes = *spill_mib << 20;
    *result = RunWatch(*common, *c);
  });
}

}  // namespace tikv::client
