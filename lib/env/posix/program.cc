#include "lib/env/posix/program.h"

#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lib/base/status.h"

namespace tikv {
namespace {

std::vector<std::string> EnvironmentWith(const std::map<std::string, std::string>& own) {
  std::vector<std::string> out;
  for (char** inherited = environ; *inherited != nullptr; ++inherited) {
    const std::string entry = *inherited;
    if (!own.contains(entry.substr(0, entry.find('=')))) out.push_back(entry);
  }
  for (const auto& [name, value] : own) out.push_back(name + "=" + value);
  return out;
}

std::vector<char*> NullTerminated(std::vector<std::string>* texts) {
  std::vector<char*> out;
  for (std::string& text : *texts) out.push_back(text.data());
  out.push_back(nullptr);
  return out;
}

absl::StatusOr<pid_t> SpawnProgram(const Program& program, int output) {
  std::vector<std::string> args = program.arguments;
  std::vector<std::string> env = EnvironmentWith(program.environment);
  posix_spawn_file_actions_t files;
  posix_spawn_file_actions_init(&files);
  posix_spawn_file_actions_adddup2(&files, output, STDOUT_FILENO);
  if (!program.shares_input)
    posix_spawn_file_actions_addopen(&files, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
  if (!program.shares_errors)
    posix_spawn_file_actions_addopen(&files, STDERR_FILENO, "/dev/null", O_WRONLY, 0);
  posix_spawn_file_actions_addclosefrom_np(&files, STDERR_FILENO + 1);
  // Servers block SIGINT and SIGTERM; a program that inherited this could not be interrupted.
  posix_spawnattr_t attributes;
  posix_spawnattr_init(&attributes);
  sigset_t none;
  sigemptyset(&none);
  posix_spawnattr_setsigmask(&attributes, &none);
  posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK);
  pid_t pid = 0;
  const int error = posix_spawnp(&pid, args.front().c_str(), &files, &attributes,
                                 NullTerminated(&args).data(), NullTerminated(&env).data());
  posix_spawnattr_destroy(&attributes);
  posix_spawn_file_actions_destroy(&files);
  if (error != 0) return ErrnoStatus(error, "cannot be started");
  return pid;
}

absl::StatusOr<std::string> ReadProgramOutput(int pipe, const CancelCheck& cancelled) {
  constexpr size_t kMaxBytes = 1 << 20;
  std::string out;
  char buffer[4096];
  while (out.size() <= kMaxBytes) {
    if (cancelled()) return Cancelled("interrupted");
    pollfd readable{pipe, POLLIN};
    if (::poll(&readable, 1, kCancelCheckInterval / std::chrono::milliseconds(1)) <= 0) continue;
    const ssize_t count = ::read(pipe, buffer, sizeof buffer);
    if (count == 0) return out;
    if (count < 0 && errno != EINTR) return ErrnoStatus(errno, "reading its output");
    if (count > 0) out.append(buffer, static_cast<size_t>(count));
  }
  return ResourceExhausted("printed more than {} bytes", kMaxBytes);
}

absl::Status WaitForProgram(pid_t pid, const CancelCheck& cancelled) {
  int status = 0;
  for (pid_t ended = 0; (ended = ::waitpid(pid, &status, WNOHANG)) != pid;) {
    if (ended < 0) return ErrnoStatus(errno, "waiting for it");
    if (cancelled()) ::kill(pid, SIGKILL);
    std::this_thread::sleep_for(std::chrono::milliseconds(5));
  }
  if (WIFSIGNALED(status)) return Aborted("killed by signal {}", WTERMSIG(status));
  if (WEXITSTATUS(status) != 0) return Aborted("failed with exit code {}", WEXITSTATUS(status));
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<std::string> OutputOf(const Program& program, const CancelCheck& cancelled) {
  int ends[2];
  if (::pipe2(ends, O_CLOEXEC) != 0) return ErrnoStatus(errno, "creating a pipe");
  const absl::StatusOr<pid_t> pid = SpawnProgram(program, ends[1]);
  ::close(ends[1]);
  absl::StatusOr<std::string> output = ReadProgramOutput(ends[0], cancelled);
  ::close(ends[0]);
  RETURN_IF_ERROR(pid.status());
  if (!output.ok()) ::kill(*pid, SIGKILL);
  const absl::Status ended = WaitForProgram(*pid, cancelled);
  if (output.ok()) RETURN_IF_ERROR(ended);
  return output;
}

}  // namespace tikv
