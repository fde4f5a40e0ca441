// pd-server.
#include <signal.h>

#include <cstdio>

#include "lib/base/status.h"
#include "lib/env/posix/open_files.h"
#include "lib/env/posix/stop_signals.h"
#include "lib/log/logger.h"
#include "pd/node/node.h"
#include "pd/node/options.h"

int main(int argc, char** argv) {
  using tikv::pd::CommandLine;
  CommandLine command = tikv::pd::ParseCommandLine(argc, argv);
  if (command.action != CommandLine::Action::kRun) {
    const bool good = command.action == CommandLine::Action::kPrint;
    std::fputs(command.text.c_str(), good ? stdout : stderr);
    return good ? 0 : 1;
  }
  tikv::RaiseOpenFilesLimit();
  // Service managers and log rotation send these; PD has nothing to reload.
  for (const int ignored : {SIGHUP, SIGUSR1, SIGUSR2}) signal(ignored, SIG_IGN);
  const sigset_t signals = tikv::BlockSignals({SIGTERM, SIGINT});
  const tikv::log::Style style = command.config.log.style();
  tikv::pd::Node node(std::move(command));
  if (absl::Status status = node.Start(&tikv::StopSignalPending); !status.ok()) {
    node.Stop();  // It logs, and the reason is to be the last line.
    // Asked to stop before it had begun.
    if (absl::IsCancelled(status) && tikv::StopSignalPending()) return 0;
    tikv::log::PrintToStderr("pd-server", tikv::Message(status), style);
    return tikv::config::ExitCodeOf(status);
  }
  int signal = 0;
  sigwait(&signals, &signal);
  node.Stop();
  return 0;
}
