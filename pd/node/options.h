// The command line of pd-server: PD's own flags.
#pragma once

#include <string>
#include <vector>

#include "lib/config/expected_identity.h"
#include "lib/tls/files.h"
#include "pd/node/config.h"

namespace tikv::pd {

// What the command line asks for.
struct CommandLine {
  enum class Action { kRun, kPrint, kFail };
  Action action = Action::kRun;
  std::string text;  // What kPrint and kFail print before the program ends.

  config::DataIdentity expected;  // From PD_EXPECTED_CLUSTER_ID and PD_EXPECTED_MEMBER_ID.
  std::string probe_addr;         // "": none.
  NodeConfig config;
  std::string config_text;            // The file named by --config.
  std::vector<std::string> warnings;  // About it.
};

// Defaults, then the file, then the flags.
CommandLine ParseCommandLine(int argc, char** argv);

// For the connections that the server takes, and for those that it makes.
tls::Files TlsFilesOf(const NodeConfig& config);

// "v8.5.4": what clients gate features on, and our own version.
std::string ReportedVersion();
std::string OwnVersion();

}  // namespace tikv::pd
