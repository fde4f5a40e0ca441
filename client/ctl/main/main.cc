// tikv-ctl: one command line for people.
#include <CLI/CLI.hpp>
#include <algorithm>
#include <cstdio>
#include <cstdlib>

#include "client/ctl/backup/commands.h"
#include "client/ctl/bench_command.h"
#include "client/ctl/cluster_status.h"
#include "client/ctl/compact_command.h"
#include "client/ctl/keyspace_command.h"
#include "client/ctl/main/arguments.h"
#include "client/ctl/playground.h"
#include "client/ctl/trace_command.h"
#include "lib/base/build_info.h"
#include "lib/base/status.h"
#include "lib/tls/source.h"
#include "protocol/reason.h"

namespace tikv::client {
namespace {

// A server that refuses a TLS handshake just closes the connection, so the error alone does not
// point at certificates. Returns advice to append to it, or "".
std::string_view TlsHint(const Common& common, const absl::Status& error) {
  constexpr std::string_view kSigns[] = {
      "Socket closed",        "andshake",      "reset by peer",    "Broken pipe", "End of file",
      "Endpoint read failed", "end of stream", "stream truncated", "alert"};
  const auto shows = [&](std::string_view sign) { return Message(error).find(sign) != sign.npos; };
  if (!absl::IsUnavailable(error) || std::ranges::none_of(kSigns, shows)) return "";
  // A bucket does not use the cluster's certificates, and ".handshake" is a folder in it.
  if (shows("s3://") || shows("/.handshake/")) return "";
  if (common.ca.empty()) return "; if the cluster uses TLS, pass --cacert, --cert and --key";
  if (common.cert.empty()) {
    return "; the TLS handshake may need a client certificate: pass --cert and --key";
  }
  return "; the TLS handshake may have been refused: check that the certificates come from the "
         "cluster's CA, have not expired, and have a single name, which the server allows";
}

// An option within `range`, whose default the help shows.
CLI::Option* AddNumber(CLI::App* cmd, const char* name, auto& value, const char* help,
                       const CLI::Range& range) {
  return cmd->add_option(name, value, help)->check(range)->capture_default_str();
}

void AddPlayground(CLI::App& app, Common*, absl::Status* result) {
  auto options = std::make_shared<PlaygroundOptions>();
  CLI::App* cmd = app.add_subcommand("playground", "Run a whole cluster on this machine");
  AddNumber(cmd, "--pd", options->pds, "Number of PD members", CLI::Range(1, 7));
  AddNumber(cmd, "--stores", options->stores, "Number of stores", CLI::Range(1, 64));
  cmd->add_option("--data-dir", options->data_dir, "Directory for data and logs")
      ->capture_default_str();
  cmd->add_option("--pd-port", options->pd_port,
                  "Client port of the first PD member; its peer port and the other members' ports "
                  "follow consecutively")
      ->check(CLI::Range(1, 65000))
      ->capture_default_str();
  AddNumber(cmd, "--store-port", options->store_port, "Port of the first store",
            CLI::Range(1, 65000));
  AddNumber(cmd, "--status-port", options->status_port, "Status port of the first store",
            CLI::Range(1, 65000));
  cmd->add_option("--store-config", options->store_config, "TOML file for every store")
      ->check(CLI::ExistingFile);
  cmd->add_option("--pd-config", options->pd_config, "TOML file for every PD member")
      ->check(CLI::ExistingFile);
  cmd->add_option("--tidb", options->tidb, "Path of a tidb-server to run on the cluster, for SQL")
      ->check(CLI::ExistingFile);
  AddNumber(cmd, "--tidb-port", options->tidb_port, "TiDB's port for MySQL clients",
            CLI::Range(1, 65535));
  AddNumber(cmd, "--tidb-status-port", options->tidb_status_port, "TiDB's status port",
            CLI::Range(1, 65535));
  cmd->add_flag_callback(
      "--no-restart", [=] { options->restart = false; },
      "Do not restart servers that exit or are killed");
  cmd->footer(
      "Examples:\n  tikv-ctl playground\n  tikv-ctl playground --pd 3 --stores 5 --data-dir "
      "/tmp/cluster --pd-port 3379\nCtrl-C stops the cluster and keeps its data; run the same "
      "command again to resume.");
  cmd->callback([=] { *result = RunPlayground(*options); });
}

void AddCluster(CLI::App& app, Common* common, absl::Status* result) {
  CLI::App* cmd = app.add_subcommand("cluster", "Show stores and PD members");
  cmd->footer(kCommonFooter);
  cmd->callback([=] {
    http::Client client(common->Http());
    const auto status = FetchClusterStatus(&client, common->Urls());
    if (status.ok()) fmt::print("{}", common->json() ? FormatJson(*status) : FormatTable(*status));
    if (status.ok()) WarnIfIncomplete(*common);
    *result =
        status.ok() ? Annotate(status->stores_listed, "cannot list the stores") : status.status();
  });
}

absl::Status Compact(const Common& common, CompactCommand command, const std::string& keyspace) {
  http::Client http(common.Http());
  if (!keyspace.empty()) {
    ASSIGN_OR_RETURN(command.keyspace,
                     FindKeyspaceId({&http, common.Urls(), common.timeout()}, keyspace));
    command.api = ApiVersion::kV2;
  }
  rpc::GrpcChannelPool channels(
      {.tls = {.ca_path = common.ca, .cert_path = common.cert, .key_path = common.key}});
  ASSIGN_OR_RETURN(const std::vector<CompactedStore> stores,
                   RunCompact(&http, common.Urls(), &channels, command,
                              [](std::string_view line) { fmt::print(stderr, "{}\n", line); }));
  fmt::print("{}", FormatCompacted(stores, common.json()));
  const auto failed = std::ranges::count_if(stores, [](auto& store) { return !store.status.ok(); });
  if (failed == 0) return absl::OkStatus();
  return Unavailable("{} of {} stores were not compacted", failed, stores.size());
}

void AddCompact(CLI::App& app, Common* common, absl::Status* result) {
  auto c = std::make_shared<CompactCommand>();
  auto keyspace = std::make_shared<std::string>();
  CLI::App* cmd = app.add_subcommand("compact", "Free the space of deleted data now");
  cmd->add_option("--store", c->store, "Only the store with this ID (default: all, one at a time)")
      ->check(CLI::Range(uint64_t{1}, uint64_t{INT64_MAX}).description(""));
  cmd->add_option("--from", c->from, "First key of the range (default: no bound)");
  cmd->add_option("--to", c->to, "End of the range, exclusive (default: no bound)");
  cmd->add_flag("--txn", c->txn, "The keys are transactional, not raw");
  cmd->add_flag("--hex", c->hex, "The keys are given in hex");
  cmd->add_option("--keyspace", *keyspace,
                  "Only its raw keys, or with --txn its transactional ones")
      ->check(NotEmpty);
  cmd->footer(
      "Stores compact deleted and expired data automatically; this command rewrites a whole "
      "range\nimmediately.  Progress goes to standard error.  Sizes are estimates of uncompressed "
      "data.\nExamples:\n  tikv-ctl compact\n  tikv-ctl compact --store 4 --from logs/2025 --to "
      "logs/2026");
  cmd->callback([=] {
    c->api = common->api();
    *result = Compact(*common, *c, *keyspace);
  });
}

void AddBench(CLI::App& app, Common* common, absl::Status* result) {
  auto o = std::make_shared<BenchOptions>();
  CLI::App* cmd = app.add_subcommand("bench", "Put load on the cluster and measure it");
  cmd->add_option("operation", o->operation, "put, get or mixed; with --txn also update")
      ->capture_default_str();
  AddNumber(cmd, "--clients", o->clients, "Number of concurrent requests", CLI::Range(1, 100'000));
  AddNumber(cmd, "--keys", o->keys, "Number of keys", CLI::Range(uint64_t{1}, uint64_t{1} << 40));
  AddNumber(cmd, "--value-size", o->value_bytes, "Value size in bytes", CLI::Range(0, 4 << 20));
  AddNumber(cmd, "--seconds", o->seconds, "Duration in seconds", CLI::Range(0.1, 1e6));
  CLI::Option* txn = cmd->add_flag("--txn", o->txn, "Run transactions instead of raw requests");
  AddNumber(cmd, "--keys-per-txn", o->keys_per_txn, "Keys that each transaction reads or writes",
            CLI::Range(1, 10'000))
      ->needs(txn);
  cmd->add_option("--commit", o->commit, "The fastest commit protocol to use")
      ->check(CLI::IsMember({"1pc", "async", "2pc"}))
      ->capture_default_str()
      ->needs(txn);
  cmd->add_flag("--pessimistic", o->pessimistic, "Lock keys before writing them")->needs(txn);
  cmd->add_option("--keyspace", o->keyspace, kKeyspaceHelp);
  cmd->add_option("--prefix", o->prefix, "What all keys begin with")
      ->check(NotEmpty)
      ->capture_default_str();
  cmd->footer(kCommonFooter);
  cmd->callback([=] {
    o->json = common->json();
    if (o->txn) {
      const auto runtime = common->ConnectForTxn(o->keyspace);
      *result = runtime.ok() ? Print(RunTxnBench(runtime->get(), *o)) : runtime.status();
      return;
    }
    auto client = common->Connect(o->keyspace);
    *result = client.ok() ? Print(RunBench(client->get(), *o)) : client.status();
  });
}

void AddTrace(CLI::App& app, Common* common, absl::Status* result) {
  auto c = std::make_shared<TraceCommand>();
  auto slower_ms = std::make_shared<double>(0);
  auto seconds = std::make_shared<int>(10);
  CLI::App* cmd =
      app.add_subcommand("trace", "Trace upcoming requests and show the time spent in each stage");
  AddNumber(cmd, "--count", c->count, "Number of requests to trace per store",
            CLI::Range(1, 10'000));
  cmd->add_option("--type", c->type,
                  "Trace only this request type: raw_get, raw_put, raw_scan, ...");
  cmd->add_option("--slower", *slower_ms,
                  "Trace only requests that take at least this many milliseconds")
      ->check(CLI::Range(0.0, 3'600'000.0));
  AddNumber(cmd, "--seconds", *seconds, "Seconds to wait for matching requests",
            CLI::Range(1, 600));
  cmd->footer(
      "Times are in microseconds.  Read stages: wait (for a thread), read, reply.  Write stages: "
      "queue\n(for the Raft thread), propose (until the log write starts), log (this store's "
      "disk),\nreplicate (to the other replicas), apply, reply.\nExample: tikv-ctl trace --type "
      "raw_put --slower 5 --seconds 30");
  cmd->callback([=] {
    c->json = common->json();
    c->slower_than = std::chrono::microseconds(static_cast<int64_t>(*slower_ms * 1000));
    c->patience = std::chrono::seconds(*seconds);
    http::Client client(common->Http());
    const auto calls = FetchTrace(&client, common->Urls(), *c);
    if (calls.ok()) fmt::print("{}", FormatTrace(*calls, c->json));
    *result = calls.status();
  });
}

// For --detailed-exit-codes.
int DetailedExitCode(const absl::Status& failure) {
  if (failure == absl::AbortedError("")) return 3;  // From PrintRaw.
  const FailureCause cause = CauseOf(failure);
  if (cause == FailureCause::kUnavailable || cause == FailureCause::kTimeout) return 4;
  return cause == FailureCause::kUndetermined ? 5 : 1;
}

int Main(int argc, char** argv) {
  Common common;
  absl::Status result;
  CLI::App app("tikv-ctl: run, query, inspect and benchmark a TiKV cluster", "tikv-ctl");
  app.set_version_flag("-V,--version", "tikv-ctl " + BuildDescription());
  app.require_subcommand(1);
  app.footer(
      "Examples:\n  tikv-ctl playground                   a cluster on this machine\n  tikv-ctl "
      "raw put hello world\n  tikv-ctl --pd 10.0.0.1:2379 cluster   stores and PD members\n  "
      "tikv-ctl bench mixed --seconds 30\nExit codes: 0 success; 1 failure, key not found or not "
      "swapped; 2 usage error.");
  app.fallthrough();  // --pd may stand after the command too.
  app.add_option("-u,--pd", common.pd, "PD endpoints, comma separated")
      ->envname("TIKV_CTL_PD")
      ->capture_default_str();
  app.add_option("-o,--output", common.output, "text or json")
      ->check(CLI::IsMember({"text", "json"}))
      ->capture_default_str();
  app.add_option("--api-version", common.api_version, "API version of the stores: v1, v1ttl or v2")
      ->check(CLI::IsMember({"v1", "v1ttl", "v2"}))
      ->capture_default_str();
  app.add_option("--timeout", common.timeout_seconds, "Timeout of each call, in seconds")
      ->each([&common](const std::string&) { common.timeout_given = true; })
      ->capture_default_str();
  app.add_option("--cacert", common.ca, "CA certificate (PEM); turns TLS on")
      ->envname("TIKV_CTL_CACERT");
  app.add_option("--cert", common.cert, "Client certificate (PEM)")->envname("TIKV_CTL_CERT");
  app.add_option("--key", common.key, "Key of the client certificate (PEM)")
      ->envname("TIKV_CTL_KEY");
  bool detailed_exit_codes = false;
  app.add_flag("--detailed-exit-codes", detailed_exit_codes,
               "Exit with 3 for a missing key or a failed swap, 4 if the cluster does not answer, "
               "and 5 if a write's outcome is unknown");
  AddPlayground(app, &common, &result);
  AddRaw(app, &common, &result);
  AddTxn(app, &common, &result);
  AddMvccAndLocks(app, &common, &result);
  AddWatch(app, &common, &result);
  AddCluster(app, &common, &result);
  AddStore(app, &common, &result);
  AddRegion(app, &common, &result);
  AddFormat(app, &common, &result);
  AddPd(app, &common, &result);
  AddAccess(app, &common, &result);
  AddKeyspace(app, &common, &result);
  AddGc(app, &common, &result);
  AddCheck(app, &common, &result);
  AddCompact(app, &common, &result);
  AddBackup(app, &common, &result);
  AddRecovery(app, &common, &result);
  AddBench(app, &common, &result);
  AddTrace(app, &common, &result);
  // It runs before the command, which would take the error for a cluster that does not answer.
  app.parse_complete_callback([&] {
    const absl::Status usable =
        tls::CheckFiles({common.ca, common.cert, common.key}, tls::Side::kClient);
    if (usable.ok()) return;
    fmt::print(stderr, "tikv-ctl: {}\n", Message(usable));
    std::exit(1);
  });
  try {
    app.parse(argc, argv);
  } catch (const CLI::RequiredError& error) {
    const std::vector<std::string> words = app.remaining();
    if (app.get_subcommands().empty() && !words.empty()) {
      fmt::print(stderr, "tikv-ctl: there is no command \"{}\"; see tikv-ctl --help\n", words[0]);
      return kUsageExit;
    }
    return app.exit(error) == 0 ? 0 : kUsageExit;
  } catch (const CLI::ParseError& error) {
    return app.exit(error) == 0 ? 0 : kUsageExit;
  }
  if (result.ok()) return 0;
  if (const auto reason = protocol::DeclaredReason(result);
      common.json() && reason != protocol::Reasons::UNDECLARED) {
    fmt::print("{{\n  \"reason\": \"{}\"\n}}\n", protocol::Reasons::Reason_Name(reason));
    std::fflush(stdout);
  }
  if (!Message(result).empty()) {
    fmt::print(stderr, "tikv-ctl: {}{}\n", Message(result), TlsHint(common, result));
  }
  return detailed_exit_codes ? DetailedExitCode(result) : 1;
}

// Output that did not arrive is a failure, whichever command has printed it.
int MainWithCheckedOutput(int argc, char** argv) try {
  const int code = Main(argc, argv);
  if (code == 1 || (std::fflush(stdout) == 0 && std::ferror(stdout) == 0)) return code;
  std::perror("tikv-ctl: cannot write the output");
  return 1;
} catch (const std::system_error& error) {  // From fmt::print.
  std::fprintf(stderr, "tikv-ctl: %s\n", error.what());
  return 1;
}

}  // namespace
}  // namespace tikv::client

int main(int argc, char** argv) { return tikv::client::MainWithCheckedOutput(argc, argv); }
