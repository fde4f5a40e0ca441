// The arguments of `access` and `keyspace`.
#include <CLI/CLI.hpp>

#include "client/ctl/access_command.h"
#include "client/ctl/backup/purge.h"
#include "client/ctl/keyspace_command.h"
#include "client/ctl/main/arguments.h"

namespace tikv::client {
namespace {

// A group of commands that share one `Command`.  Copied into their callbacks.
template <class Command>
struct TenantVerbs {
  using Action = std::function<absl::StatusOr<std::string>(const PdApi&, const Command&)>;

  CLI::App* Add(const char* name, const char* help, const Action& action) const {
    return group->add_subcommand(name, help)->footer(kCommonFooter)->callback([*this, action] {
      http::Client client(common->Http());
      c->json = common->json();
      *result = Print(action({&client, common->Urls(), common->timeout()}, *c));
    });
  }
  CLI::App* AddChange(const char* name, const char* help, const Action& action) const {
    CLI::App* verb = Add(name, help, action);
    verb->add_option("--wait", c->wait_seconds, "Seconds to wait for the stores to confirm it")
        ->check(CLI::Range(1, 86'400))
        ->capture_default_str();
    return verb;
  }
  CLI::App* Named(CLI::App* verb) const {
    verb->add_option("name", c->name, name_help)->required()->check(NotEmpty);
    return verb;
  }

  CLI::App* group;
  const char* name_help;
  Common* common;
  absl::Status* result;
  std::shared_ptr<Command> c = std::make_shared<Command>();
};

// Each use takes one value, literally.
void AddRepeatable(CLI::App* verb, const char* name, std::vector<std::string>* values,
                   const std::string& help) {
  verb->add_option(name, *values, help + "; may be repeated")
      ->allow_extra_args(false)
      ->check(NotEmpty);
}

void AddPrefixOptions(CLI::App* verb, AccessCommand* c) {
  AddRepeatable(verb, "--prefix", &c->prefixes, "Of transactional keys, with %XX for any byte");
  AddRepeatable(verb, "--raw-prefix", &c->raw_prefixes, "Of raw keys");
  AddRepeatable(verb, "--etcd-prefix", &c->etcd_prefixes, "Of keys in PD's etcd API");
}

void AddLimitOptions(CLI::App* verb, AccessCommand* c) {
  verb->add_option("--rate", c->rate, "Request units a second; 0: no limit")
      ->type_name("N")
      ->check(NotEmpty);
  verb->add_option("--quota", c->quota, "Size of one replica, such as 50GiB; 0: no limit")
      ->type_name("SIZE")
      ->check(NotEmpty);
}

void RequireYes(CLI::App* verb) {
  verb->add_flag("--yes")
      ->description("Confirm that data is to be deleted")
      ->required()
      ->disable_flag_override();
}

}  // namespace

void AddAccess(CLI::App& app, Common* common, absl::Status* result) {
  CLI::App* group = app.add_subcommand("access", "Show and set the rights and limits of clients");
  const TenantVerbs<AccessCommand> v{group, "Name in the client's certificates", common, result};
  v.Add("status", "Show the mode, and each grant with its use and refusals", ShowAccess);
  v.Named(v.Add("show", "Show one grant", ShowGrant));
  v.AddChange("mode", "Turn access control on or off", SetAccessMode)
      ->add_option("mode", v.c->mode, "With log, refusals are only logged and counted")
      ->required()
      ->check(CLI::IsMember({"off", "log", "enforce"}));
  CLI::App* grant =
      v.Named(v.AddChange("grant", "Set a grant, replacing its rights and limits", SetGrant));
  grant->add_option("--role", v.c->role, "Only tenants have keys and limits")
      ->check(CLI::IsMember({"tenant", "monitor", "admin"}))
      ->capture_default_str();
  AddPrefixOptions(grant, v.c.get());
  AddRepeatable(grant, "--keyspace", &v.c->keyspaces, "Name of a keyspace");
  grant->add_flag("--open-scans", v.c->open_scans,
                  "Scans past the granted keys find nothing, instead of failing");
  grant->add_flag("--read-only", v.c->read_only, "Allow only reads and watches of these keys");
  AddLimitOptions(grant, v.c.get());
  AddLimitOptions(v.Named(v.AddChange("limit", "Change only a tenant's limits", SetGrantLimits)),
                  v.c.get());
  v.Named(v.AddChange("revoke", "Remove a grant, and keep its data", RevokeGrant));
  CLI::App* purge = v.AddChange(
      "purge", "Delete all keys with prefixes that are no longer granted",
      [common](const PdApi&, const AccessCommand& c) { return PurgePrefixes(*common, c); });
  AddPrefixOptions(purge, v.c.get());
  RequireYes(purge);
  group->require_subcommand(1)->footer(
      "A change returns once the stores have confirmed it.\nExamples:\n"
      "  tikv-ctl access grant alice --role admin\n"
      "  tikv-ctl access grant shop --prefix shop/ --rate 5000 --quota 50GiB\n"
      "  tikv-ctl access mode enforce\n"
      "  tikv-ctl access status");
}

void AddKeyspace(CLI::App& app, Common* common, absl::Status* result) {
  CLI::App* group = app.add_subcommand("keyspace", "Create, disable and delete keyspaces");
  const TenantVerbs<KeyspaceCommand> v{group, "Name of the keyspace", common, result};
  v.Add("list", "List the keyspaces", ListKeyspaces);
  v.Named(v.Add("show", "Show one keyspace", ShowKeyspace));
  v.Named(v.Add("create", "Create a keyspace with its own GC safe points", CreateKeyspace))
      ->add_flag("--shared-gc", v.c->shared_gc, "Use the cluster's safe points instead");
  v.Named(v.AddChange("disable", "Refuse all clients, and keep the data", DisableKeyspace));
  v.Named(v.AddChange("enable", "Serve a disabled keyspace again", EnableKeyspace));
  CLI::App* remove = v.Named(
      v.AddChange("delete", "Refuse all clients now, and delete the data later", DeleteKeyspace));
  remove->add_option("--grace", v.c->grace, "How long it can be undone, such as 7d or 0s")
      ->capture_default_str();
  RequireYes(remove);
  v.Named(v.AddChange("undelete", "Undo a deletion within its grace period", UndeleteKeyspace));
  group->require_subcommand(1)->footer(
      "Keyspaces need stores with storage.api-version = 2.\nExamples:\n"
      "  tikv-ctl keyspace create shop\n"
      "  tikv-ctl raw put hello world --keyspace shop\n"
      "  tikv-ctl keyspace delete shop --grace 7d --yes");
}

}  // namespace tikv::client
