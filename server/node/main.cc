// tikv-server.
#include <absl/synchronization/mutex.h>

#include <cstdio>

#include "lib/env/posix/open_files.h"
#include "server/node/node.h"

TIKV_FILL_STANDARD_STREAMS_FIRST();

int main(int argc, char** argv) {
  using tikv::server::CommandLine;
  tikv::RaiseOpenFilesLimit();
  // Debian's abseil would take a global lock, and often a stack trace, for each mutex inside gRPC.
  absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore);
  CommandLine command = tikv::server::ParseCommandLine(argc, argv);
  if (command.action != CommandLine::Action::kRun) {
    const bool good = command.action == CommandLine::Action::kPrint;
    std::fputs(command.text.c_str(), good ? stdout : stderr);
    return good ? 0 : 1;
  }
  std::string arguments;
  for (int i = 0; i < argc; ++i) arguments.append(argv[i]).push_back('\0');
  return tikv::server::RunNode(std::move(command), std::move(arguments));
}
