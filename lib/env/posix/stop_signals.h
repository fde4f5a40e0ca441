// How a server's main thread learns that it is to end.
#pragma once

#include <signal.h>

#include <initializer_list>

namespace tikv {

// Blocks the signals in this thread and in all that it starts from now on, since threads inherit
// the mask; main then takes them by sigwait.  A peer that hangs up is an error of the write, no
// signal.
inline sigset_t BlockSignals(std::initializer_list<int> wanted) {
  sigset_t signals;
  sigemptyset(&signals);
  for (const int signal : wanted) sigaddset(&signals, signal);
  pthread_sigmask(SIG_BLOCK, &signals, nullptr);
  signal(SIGPIPE, SIG_IGN);
  return signals;
}

// Whether the program was told to end, by a signal that main blocks and has yet to take.
inline bool StopSignalPending() {
  sigset_t pending;
  sigpending(&pending);
  return sigismember(&pending, SIGTERM) == 1 || sigismember(&pending, SIGINT) == 1;
}

}  // namespace tikv
