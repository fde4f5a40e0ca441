// The command line of tikv-server: TiKV's own flags.
#pragma once

#include <absl/status/statusor.h>

#include <string>
#include <vector>

#include "lib/config/expected_identity.h"
#include "lib/tls/files.h"
#include "server/config/config.h"

namespace tikv::server {

// What the command line asks for.
struct CommandLine {
  enum class Action { kRun, kPrint, kFail };
  Action action = Action::kRun;
  std::string text;  // What kPrint and kFail print before the program ends.

  config::DataIdentity expected;  // From TIKV_EXPECTED_CLUSTER_ID and TIKV_EXPECTED_STORE_ID.
  std::string probe_addr;         // "": none.
  NodeConfig config;
  std::string config_path;
  std::vector<std::string> warnings;  // About settings that do not do what they say.
};

// Defaults, then the file, then the flags.  Reads the file named by --config.
CommandLine ParseCommandLine(int argc, char** argv);

// For the connections that the server takes, and for those that it makes.
tls::Files TlsFilesOf(const NodeConfig& config);

// "8.5.4": what clients and PD gate features on.
std::string_view ReportedVersion();
// Of this program.
std::string VersionText();

}  // namespace tikv::server
