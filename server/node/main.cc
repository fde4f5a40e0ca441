// tikv-server.
#include <absl/synchronization/mutex.h>
#include <signal.h>
#include <sysexits.h>

#include <cstdio>

#include "lib/base/status.h"
#include "lib/env/posix/open_files.h"
#include "lib/env/posix/stop_signals.h"
#include "lib/log/logger.h"
#include "server/node/node.h"
#include "server/node/options.h"

namespace {

// A code of its own tells supervisors that starting the store again is of no use.
constexpr int kExitRemoved = EX_CONFIG;

void ServeUntilStopped(const sigset_t& signals, tikv::server::Node* node) {
  for (int signal = 0; signal != SIGTERM && signal != SIGINT;) {
    sigwait(&signals, &signal);
    if (signal == SIGHUP) node->ReloadConfig();
    if (signal == SIGUSR1) node->LogStatistics();
  }
}

}  // namespace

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
  const auto fail = [style = command.config.log.style()](const absl::Status& status, int code) {
    tikv::log::PrintToStderr("tikv-server", tikv::Message(status), style);
    return code;
  };
  const sigset_t signals = tikv::BlockSignals({SIGTERM, SIGINT, SIGHUP, SIGUSR1, SIGUSR2});
  tikv::server::Node node(std::move(command), argc, argv);
  if (absl::Status status = node.Start(&tikv::StopSignalPending); !status.ok()) {
    node.Stop();  // It logs, and the reason is to be the last line.
    // Asked to stop before it had begun.
    if (absl::IsCancelled(status) && tikv::StopSignalPending()) return 0;
    return fail(status, tikv::config::ExitCodeOf(status));
  }
  ServeUntilStopped(signals, &node);
  node.Stop();
  const absl::Status member = node.CheckNotRemoved();
  return member.ok() ? 0 : fail(member, kExitRemoved);
}
