// The arguments of `gc`.
#include <fmt/core.h>

#include <CLI/CLI.hpp>

#include "client/ctl/gc_command.h"
#include "client/ctl/main/arguments.h"

namespace tikv::client {
namespace {

using GcAction = absl::StatusOr<std::string> (*)(const PdApi&, const GcCommand&);

// Copied into the callbacks.
struct GcArguments {
  void Run(GcAction action) const {
    http::Client client(common->Http());
    command->json = common->json();
    *result = Print(action({&client, common->Urls(), common->timeout()}, *command));
  }
  CLI::App* AddVerb(CLI::App* group, const char* name, const char* help, GcAction action) const {
    CLI::App* verb = group->add_subcommand(name, help);
    AddOption(verb, "--keyspace",
              "A keyspace with its own safe points (default: the unified ones)");
    verb->footer(kCommonFooter);
    verb->callback([*this, action] { Run(action); });
    return verb;
  }
  CLI::Option* AddOption(CLI::App* verb, const char* name, const char* help) const {
    return verb->add_option(name, FieldOf(name), help);
  }
  void AddFlag(CLI::App* verb, const char* name, const char* help) const {
    verb->add_flag_callback(
        name, [&field = FieldOf(name)] { field = "true"; }, help);
  }
  std::string& FieldOf(std::string_view option) const {
    return command->fields[std::string(option.substr(option.find_first_not_of('-')))];
  }

  Common* common;
  absl::Status* result;
  std::shared_ptr<GcCommand> command = std::make_shared<GcCommand>();
};

absl::StatusOr<std::string> RunGcWithProgress(const PdApi& pd, const GcCommand& command) {
  return RunGc(pd, command, [](std::string_view phase) { fmt::print(stderr, "{}\n", phase); });
}

}  // namespace

void AddGc(CLI::App& app, Common* common, absl::Status* result) {
  const GcArguments a{common, result};
  CLI::App* gc = app.add_subcommand("gc", "Show or move the garbage collection of old versions");
  gc->require_subcommand(0, 1);
  gc->footer(
      "Without a subcommand it shows the safe points and what holds them back.  A time is an age\n"
      "(1h), a date (2026-01-02T15:04:05Z) or a timestamp.\nExamples:\n"
      "  tikv-ctl gc\n"
      "  tikv-ctl gc lifetime 24h\n"
      "  tikv-ctl gc run --to 1h\n"
      "  tikv-ctl gc barrier set export --ttl 6h");
  gc->callback([a, gc] {
    if (gc->get_subcommands().empty()) a.Run(ShowGc);
  });

  CLI::App* lifetime =
      a.AddVerb(gc, "lifetime", "Set how long old versions stay readable", SetGcLifetime);
  a.AddOption(lifetime, "lifetime", "Such as 24h; 0s: off; default: a keyspace follows the cluster")
      ->required();

  CLI::App* run =
      a.AddVerb(gc, "run", "Resolve old locks and advance the safe points now", RunGcWithProgress);
  a.AddOption(run, "--to", "Time to advance to (default: the lifetime ago)");
  a.AddFlag(run, "--force", "Allow a time so recent that running transactions fail");
  run->add_flag("--no-wait", a.command->no_wait, "Return once PD has accepted the request");

  CLI::App* barrier = gc->add_subcommand("barrier", "Keep the data from some time on");
  barrier->require_subcommand(1);
  CLI::App* set = a.AddVerb(barrier, "set", "Set or move a barrier", SetGcBarrier);
  CLI::App* remove =
      a.AddVerb(barrier, "delete", "Delete a barrier or a service safe point", DeleteGcBarrier);
  for (CLI::App* verb : {set, remove}) {
    a.AddOption(verb, "id", "Name of the barrier")->required();
    a.AddFlag(verb, "--global", "The barrier holds every keyspace");
  }
  a.AddOption(set, "--at", "Time from which data is kept (default: now)");
  a.AddOption(set, "--ttl",
              "How long the barrier lasts, such as 2h (default: until it is deleted)");
}

}  // namespace tikv::client
