// The arguments of `txn`, `mvcc` and `locks`.
#include <CLI/CLI.hpp>
#include <optional>

#include "client/ctl/main/arguments.h"
#include "client/ctl/old_locks_command.h"
#include "client/ctl/txn_command.h"
#include "lib/base/status.h"

namespace tikv::client {
namespace {

// Makes `cmd` run the command that its name says.
CLI::App* RunsTxnCommand(CLI::App* cmd, const std::shared_ptr<TxnCommand>& c, Common* common,
                         absl::Status* result) {
  cmd->add_flag("--hex", c->hex, "Keys and values are given and printed in hex");
  cmd->add_option("--keyspace", c->keyspace, kKeyspaceHelp);
  cmd->footer(kCommonFooter);
  cmd->callback([=] {
    c->verb = cmd->get_name();
    c->json = common->json();
    const auto runtime = common->ConnectForTxn(c->keyspace);
    *result = runtime.ok() ? PrintRaw(RunTxn(*runtime, *c), c->json) : runtime.status();
  });
  return cmd;
}

// One or more arguments, taken literally.  An ordinary list option would split "[a,b]" in two.
void AddWords(CLI::App* cmd, const char* name, const char* help, std::vector<std::string>* words) {
  constexpr int kUnbounded = CLI::detail::expected_max_vector_size;
  cmd->add_option(name, *words, help)
      ->required()
      ->take_all()
      ->expected(kUnbounded, kUnbounded)
      ->allow_extra_args(false);
}

void AddRangeArguments(CLI::App* cmd, TxnCommand* c) {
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

absl::Status RunLocks(const OldLocksArguments& old, TxnCommand* c, Common* common) {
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
  absl::StatusOr<RawOutput> output = RunTxn(runtime, *c);
  if (output.ok() && !c->json && c->key.empty() && c->end.empty()) {
    // A tenant may not ask, and an older PD cannot answer.
    const std::string text = ShowOldTransactions(pd, *c).value_or("");
    if (!text.empty()) output->text += "\n" + text;
  }
  return PrintRaw(output, c->json);
}

}  // namespace

void AddTxn(CLI::App& app, Common* common, absl::Status* result) {
  auto c = std::make_shared<TxnCommand>();
  CLI::App* txn = app.add_subcommand("txn", "Read and write transactional keys");
  txn->require_subcommand(1);
  const auto verb = [&](const char* name, const char* help) {
    return RunsTxnCommand(txn->add_subcommand(name, help), c, common, result);
  };
  CLI::App* get = verb("get", "Print the value of a key");
  get->add_option("key", c->key)->required();
  CLI::App* put = verb("put", "Set keys to values, all in one transaction");
  AddWords(put, "pairs", "KEY VALUE [KEY VALUE ...]", &c->words);
  CLI::App* del = verb("delete", "Delete keys, all in one transaction");
  AddWords(del, "keys", "KEY [KEY ...]", &c->words);
  CLI::App* scan = verb("scan", "Print the keys and values of a range, from one snapshot");
  AddRangeArguments(scan, c.get());
  scan->add_flag("--reverse", c->reverse, "Scan in descending order");
  scan->add_flag("--keys-only", c->key_only, "Print keys without values");
  for (CLI::App* read : {get, scan}) {
    read->add_option("--at", c->at, "Read at this timestamp instead of now")
        ->check(CLI::Range(uint64_t{1}, uint64_t{INT64_MAX}).description(""));
  }
  txn->footer(
      "Examples:\n"
      "  tikv-ctl txn put alice 90 bob 110\n"
      "  tikv-ctl txn get alice -o json\n"
      "  tikv-ctl txn scan a c --limit 10 --keyspace shop");
}

void AddMvccAndLocks(CLI::App& app, Common* common, absl::Status* result) {
  auto c = std::make_shared<TxnCommand>();
  CLI::App* mvcc = app.add_subcommand("mvcc", "Show the lock and all versions of a key");
  RunsTxnCommand(mvcc, c, common, result)->add_option("key", c->key)->required();
  CLI::App* locks = app.add_subcommand("locks", "List the locks of transactions in a range");
  AddRangeArguments(RunsTxnCommand(locks, c, common, result), c.get());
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
