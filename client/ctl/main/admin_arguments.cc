// The arguments of `region`, `store`, `format`, `pd`, `check` and the recoveries.
#include <CLI/CLI.hpp>
#include <nlohmann/json.hpp>

#include "client/ctl/check_command.h"
#include "client/ctl/format_command.h"
#include "client/ctl/main/arguments.h"
#include "client/ctl/recovery_command.h"
#include "client/ctl/region_command.h"
#include "client/ctl/store_command.h"
#include "lib/base/status.h"

namespace tikv::client {
namespace {

CLI::Option* AddId(CLI::App* cmd, const char* name, uint64_t* id, const char* help) {
  return cmd->add_option(name, *id, help)
      ->check(CLI::Range(uint64_t{1}, uint64_t{INT64_MAX}).description(""));
}

// A subcommand of `group` that calls `run` with its name.
CLI::App* AddAdminVerb(
    CLI::App* group, const char* name, const char* help, Common* common, absl::Status* result,
    std::function<absl::StatusOr<std::string>(const PdApi&, const char* name)> run) {
  CLI::App* cmd = group->add_subcommand(name, help);
  cmd->footer(kCommonFooter);
  cmd->callback([=, run = std::move(run)] {
    http::Client client(common->Http());
    *result = Print(run({&client, common->Urls(), common->timeout()}, name));
  });
  return cmd;
}

void AddRegionKeyArguments(CLI::App* cmd, RegionCommand* c) {
  cmd->add_option("key", c->key)->required();
  cmd->add_flag("--hex", c->hex, "The key is given in hex");
  CLI::Option* txn = cmd->add_flag("--txn", c->txn, "The key is transactional");
  cmd->add_flag("--raw", c->raw, "The key is raw")->excludes(txn);
  cmd->add_option("--keyspace", c->keyspace, kKeyspaceHelp);
}

void AddOkToStop(CLI::App* group, Common* common, absl::Status* result) {
  auto c = std::make_shared<StopCommand>();
  CLI::App* cmd = group->add_subcommand(
      "ok-to-stop", "Exit with 0 if every region keeps its quorum without these stores");
  cmd->add_option("stores", c->stores, "IDs or addresses")->required()->delimiter(',');
  cmd->add_option("--wait", c->wait_seconds, "Keep asking for up to this many seconds")
      ->check(CLI::Range(0, 86'400));
  cmd->add_option("--reserve", c->reserve_seconds,
                  "Count the stores as stopped until they restart, for up to this many seconds")
      ->check(CLI::Range(1, 86'400));
  cmd->add_option("--holder", c->holder,
                  "A name for the reservation, with which it can be renewed");
  cmd->add_flag("--ignore-unreplicated", c->ignore_unreplicated,
                "Leave out regions with one or two voters, which can never spare one");
  cmd->footer(kCommonFooter);
  cmd->callback([=] {
    c->json = common->json();
    http::Client client(common->Http());
    *result = PrintRaw(RunOkToStop({&client, common->Urls(), common->timeout()}, *c), c->json);
  });
}

}  // namespace

void AddCheck(CLI::App& app, Common* common, absl::Status* result) {
  auto c = std::make_shared<CheckCommand>();
  CLI::App* cmd =
      app.add_subcommand("check", "Compare the replicas of each region while the cluster serves");
  CLI::Option* region = AddId(cmd, "--region", &c->region, "Only this region");
  cmd->add_option("--checkpoint", c->checkpoint,
                  "Save the progress in this file, and resume from it if it exists")
      ->excludes(region);
  CLI::Option* repair =
      cmd->add_flag("--repair", c->repair, "Replace a replica that differs from all the others");
  cmd->add_option("--wait", c->wait_seconds, "Seconds that each step of a repair may take")
      ->check(CLI::Range(1, 86'400))
      ->capture_default_str()
      ->needs(repair);
  cmd->footer(kCommonFooter);
  cmd->callback([=] {
    c->json = common->json();
    http::Client client(common->Http());
    rpc::GrpcChannelPool channels(
        {.tls = {.ca_path = common->ca, .cert_path = common->cert, .key_path = common->key}});
    const auto progress = [](std::string_view line) { fmt::print(stderr, "{}\n", line); };
    *result = PrintRaw(
        RunCheck({&client, common->Urls(), common->timeout()}, &channels, *c, progress), c->json);
  });
}

void AddRegion(CLI::App& app, Common* common, absl::Status* result) {
  auto c = std::make_shared<RegionCommand>();
  CLI::App* group = app.add_subcommand("region", "Show, split and move regions");
  group->require_subcommand(1);
  const auto verb = [&](const char* name, const char* help) {
    return AddAdminVerb(group, name, help, common, result, [=](const PdApi& pd, const char* used) {
      c->verb = used;
      c->json = common->json();
      c->api = common->api();
      return RunRegion(pd, *c);
    });
  };
  const auto of_region = [&](const char* name, const char* help) {
    CLI::App* cmd = verb(name, help);
    AddId(cmd, "region", &c->id, "Region ID")->required();
    return cmd;
  };
  const auto with_store = [&](const char* name, const char* help) {
    CLI::App* cmd = of_region(name, help);
    AddId(cmd, "store", &c->store, "Store ID")->required();
    return cmd;
  };
  CLI::App* list = verb("list", "List regions in key order");
  CLI::Option* store = AddId(list, "--store", &c->store, "Only those with a replica on this store");
  list->add_option("--check", c->check, "Only those with this problem")
      ->check(CLI::IsMember({"miss-peer", "extra-peer", "down-peer", "pending-peer", "offline-peer",
                             "learner-peer", "empty-region"}))
      ->excludes(store);
  of_region("show", "Show one region");
  AddRegionKeyArguments(verb("key", "Show the region that holds a key"), c.get());
  of_region("split", "Split a region in the middle");
  AddRegionKeyArguments(verb("split-at", "Start a new region at a key"), c.get());
  AddId(of_region("merge", "Merge a region into an adjacent one"), "target", &c->target,
        "ID of the region that remains")
      ->required();
  with_store("transfer-leader", "Make the replica on a store the leader");
  with_store("add-peer", "Add a replica on a store");
  with_store("remove-peer", "Remove the replica on a store");
  AddId(with_store("transfer-peer", "Move the replica on a store to another store"), "to",
        &c->to_store, "ID of the store that receives it")
      ->required();
  AddId(verb("operators", "List the running operators, or show a region's latest one"), "region",
        &c->id, "Region ID");
  of_region("cancel", "Cancel a region's running operator");
  group->footer(
      "A change creates an operator, which PD carries out in the background.\nExamples:\n"
      "  tikv-ctl region list --check down-peer\n"
      "  tikv-ctl region split-at user/5000 --txn\n"
      "  tikv-ctl region transfer-leader 12 4");
}

void AddStore(CLI::App& app, Common* common, absl::Status* result) {
  auto c = std::make_shared<StoreCommand>();
  CLI::App* group = app.add_subcommand("store", "Show, label, weight and remove stores");
  group->require_subcommand(1);
  const auto verb = [&](const char* name, const char* help) {
    return AddAdminVerb(group, name, help, common, result, [=](const PdApi& pd, const char* used) {
      c->verb = used;
      c->json = common->json();
      return RunStore(pd, *c);
    });
  };
  const auto of_store = [&](const char* name, const char* help) {
    CLI::App* cmd = verb(name, help);
    AddId(cmd, "store", &c->id, "Store ID")->required();
    return cmd;
  };
  verb("list", "List the stores")->add_flag("--all", c->all, "Include removed stores (tombstones)");
  of_store("show", "Show one store");
  AddOkToStop(group, common, result);
  verb("release", "End the reservations that ok-to-stop has made for a holder")
      ->add_option("holder", c->holder)
      ->required();
  of_store("label", "Add or change labels")
      ->add_option("labels", c->labels, "KEY=VALUE ...")
      ->required();
  of_store("unlabel", "Remove a label")->add_option("key", c->label_key)->required();
  of_store("delete", "Move a store's data to the other stores, then remove it");
  of_store("cancel-delete", "Keep a store that is still being removed");
  verb("remove-tombstones", "Forget the stores that have been removed");
  CLI::App* weight = of_store("weight", "Set a store's share of leaders and regions (default 1)");
  weight->add_option("leader", c->leader_weight)->required()->check(CLI::Range(0.0, 1e6));
  weight->add_option("region", c->region_weight)->required()->check(CLI::Range(0.0, 1e6));
  CLI::App* limit = verb("limit", "Show or set how many replicas a minute a store gains or loses");
  CLI::Option* rate =
      limit->add_option("rate", c->rate, "The new limit")->check(CLI::Range(0.0, 1e12));
  AddId(limit, "--store", &c->id, "Set it for this store only")->needs(rate);
  limit->add_option("--type", c->limit_type, "Set it for one direction only")
      ->check(CLI::IsMember({"add-peer", "remove-peer"}))
      ->needs(rate);
  AddId(
      verb("reset-limit", "Remove the limits that were set, so that data moves as fast as it can"),
      "--store", &c->id, "Only for this store");
  group->footer(
      "Examples:\n"
      "  tikv-ctl store label 4 zone=a host=n1\n"
      "  tikv-ctl store delete 4\n"
      "  tikv-ctl store limit 60 --type add-peer");
}

void AddFormat(CLI::App& app, Common* common, absl::Status* result) {
  CLI::App* group = app.add_subcommand("format", "Show the cluster format, or hold it back");
  group->require_subcommand(1);
  const auto verb = [&](const char* name, const char* help) {
    AddAdminVerb(group, name, help, common, result, [=](const PdApi& pd, const char* used) {
      return RunFormat(pd, used, common->json());
    });
  };
  verb("show", "Show the format and what keeps it from rising");
  verb("hold", "Keep the format as it is, so that an upgrade can be undone");
  verb("release", "Let the format rise; after that, older servers are refused for good");
}

void AddPd(CLI::App& app, Common* common, absl::Status* result) {
  auto route = std::make_shared<std::string>();
  CLI::App* group = app.add_subcommand("pd", "Read from PD's HTTP API")->require_subcommand(1);
  const auto get = [=](const PdApi& pd, const char*) -> absl::StatusOr<std::string> {
    if (std::ranges::any_of(*route, [](unsigned char c) { return c <= ' ' || c > '~'; }))
      return InvalidArgument("percent-encode the route's spaces and special characters");
    ASSIGN_OR_RETURN(const nlohmann::json answer,
                     pd.Read(route->starts_with('/') ? *route : "/pd/api/v1/" + *route));
    return Indented(answer);
  };
  AddAdminVerb(group, "get", "Print the JSON of a route", common, result, get)
      ->add_option("route", *route, "Below /pd/api/v1, such as config/rules, or an absolute path")
      ->required();
}

void AddRecovery(CLI::App& app, Common* common, absl::Status* result) {
  auto c = std::make_shared<RecoveryCommand>();
  const auto add = [&](const char* name, const char* help, auto action) {
    CLI::App* cmd = app.add_subcommand(name, help)->footer(kCommonFooter);
    cmd->add_option("--lost", c->lost_stores, "IDs of the stores that are gone for good")
        ->delimiter(',')
        ->check(CLI::Range(uint64_t{1}, uint64_t{INT64_MAX}).description(""));
    cmd->add_option("--wait", c->wait_seconds, "Seconds until it gives up")
        ->check(CLI::Range(1, 86'400))
        ->capture_default_str();
    CLI::App* mode = cmd->add_option_group("Mode")->require_option(1);
    mode->add_flag("--dry-run")->description("Only show what would happen");
    mode->add_flag("--yes", c->confirmed, "Do it; this cannot be undone");
    cmd->callback([=] { *result = Print(action(*common, *c)); });
    return cmd;
  };
  add("recover-quorum", "Make regions serve again that have lost most replicas; may lose writes",
      RecoverQuorum)
      ->get_option("--lost")
      ->required();
  add("rebuild-pd", "Rebuild a PD that has lost all its data, from the stores", RecoverPd)
      ->alias("recover-pd")
      ->add_option("--stores", c->status_addresses,
                   "Status addresses of all stores, such as 10.0.0.1:20180")
      ->delimiter(',')
      ->required();
}

}  // namespace tikv::client
