// pd-server.
#include <cstdio>

#include "lib/env/posix/open_files.h"
#include "pd/node/node.h"
#include "pd/node/options.h"

TIKV_FILL_STANDARD_STREAMS_FIRST();

int main(int argc, char** argv) {
  using tikv::pd::CommandLine;
  CommandLine command = tikv::pd::ParseCommandLine(argc, argv);
  if (command.action != CommandLine::Action::kRun) {
    const bool good = command.action == CommandLine::Action::kPrint;
    std::fputs(command.text.c_str(), good ? stdout : stderr);
    return good ? 0 : 1;
  }
  return tikv::pd::RunNode(std::move(command));
}
