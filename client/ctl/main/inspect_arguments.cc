// The arguments of `mvcc` and `locks`.
#include <CLI/CLI.hpp>
#include <optional>

#include "client/ctl/inspect_command.h"
#include "client/ctl/main/arguments.h"
#include "client/ctl/old_locks_command.h"
#include "lib/base/status.h"

namespace tikv::client {
namespace {

// Makes `cmd` run the command that its name says.
CLI::App* RunsInspectCommand(CLI::App* cmd, const std::shared_ptr<InspectCommand>& c,
                             Common* common, absl::Status* result) {
  AddSpellingFlags(cmd, c.get());
  cmd->add_option("--keyspace", c->keyspace, kKeyspaceHelp);
  cmd->footer(kCommonFooter);
  cmd->callback([=] {
    c->verb = cmd->get_name();
    c->json = common->json();
    const auto runtime = common->ConnectForTxn(c->keyspace);
    *result = runtime.ok() ? PrintRaw(RunInspect(*runtime, *c), c->json) : runtime.status();
  });
  return cmd;
}

void AddRangeArguments(CLI::App* cmd, InspectCommand* c) {
  cmd->add_option("start", c->key, "Start key; empty: from the first key");
  cmd->add_option("end", c->end, "End key, exclusive; empty: to the last key");
  cmd->add_option("--limit", c->limit, "Maximum number of keys")
      ->check(CLI::Range(1, 10'000'000))
      ->capture_default_str();
}

// What `locks` does through PD.
struct OldLocksArguments {
  bool only_old = false;
  uint64_t resolve = 0;
  std::optional<std::string> primary;
};

absl::Status RunLocks(const OldLocksArguments& old, InspectCommand* c, Common* common) {
  c->verb = "locks";
  c->json = common->json();
  http::Client client(common->Http());
  const PdApi pd{&client, common->Urls(), common->timeout()};
  if (old.resolve != 0) return Print(ResolveOldTransaction(pd, *c, old.resolve, old.primary));
  if (old.only_old) {
    ASSIGN_OR_RETURN(const std::string text, ShowOldTransactions(pd, *c));
    return Print(text.empty() ? "no old transactions\n" : text);
  }
  ASSIGN_OR_RETURN(const auto runtime, common->ConnectForTxn(c->keyspace));
  absl::StatusOr<RawOutput> output = RunInspect(runtime, *c);
  if (output.ok() && !c->json && c->key.empty() && c->end.empty()) {
    // A tenant may not ask, and an older PD cannot answer.
    const std::string text = ShowOldTransactions(pd, *c).value_or("");
    if (!text.empty()) output->text += "\n" + text;
  }
  return PrintRaw(output, c->json);
}

}  // namespace

void AddMvccAndLocks(CLI::App& app, Common* common, absl::Status* result) {
  auto c = std::make_shared<InspectCommand>();
  CLI::App* mvcc = app.add_subcommand("mvcc", "Show the lock and all versions of a key");
  RunsInspectCommand(mvcc, c, common, result)->add_option("key", c->key)->required();
  CLI::App* locks = app.add_subcommand("locks", "List the locks of transactions in a range");
  AddRangeArguments(RunsInspectCommand(locks, c, common, result), c.get());
  auto old = std::make_shared<OldLocksArguments>();
  CLI::Option* only_old = locks->add_flag(
      "--old", old->only_old,
      "Show only the old transactions of all keyspaces, their tenants, and what holds GC back");
  CLI::Option* resolve =
      locks->add_option("--resolve", old->resolve, "End the transaction with this start timestamp")
          ->check(CLI::Range(uint64_t{1}, uint64_t{INT64_MAX}).description(""))
          ->excludes(only_old);
  locks->add_option("--primary", old->primary, "Its primary key, if several have that timestamp")
      ->needs(resolve);
  for (const char* name : {"start", "end", "--limit", "--keyspace"}) {
    locks->get_option(name)->excludes(only_old, resolve);
  }
  locks->callback([=] { *result = RunLocks(*old, c.get(), common); });
}

}  // namespace tikv::client
