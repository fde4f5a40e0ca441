#include "client/ctl/data/streams.h"

#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <climits>
#include <csignal>
#include <filesystem>

#include "lib/base/status.h"

namespace tikv::client {
namespace {

int LeaveOpen(std::FILE*) { return 0; }

bool NamesDescriptor(std::string_view path) {
  return path == "/dev/stderr" || path.starts_with("/dev/fd/") ||
         path.starts_with("/proc/self/fd/");
}

// For one file in a process.  Once that has its name, there is nothing left to remove.
void RemoveOnSignal(const std::string& path) {
  static char doomed[PATH_MAX];
  if (path.size() >= sizeof(doomed)) return;
  doomed[path.copy(doomed, path.size())] = '\0';
  const auto remove_and_die = [](int signal) {
    unlink(doomed);
    std::signal(signal, SIG_DFL);
    raise(signal);
  };
  for (const int signal : {SIGHUP, SIGINT, SIGTERM, SIGXFSZ}) {
    if (std::signal(signal, remove_and_die) == SIG_IGN) std::signal(signal, SIG_IGN);
  }
}

}  // namespace

absl::StatusOr<OpenFile> OpenInput(const std::string& path) {
  if (path == "-") return OpenFile(stdin, LeaveOpen);
  OpenFile file(std::fopen(path.c_str(), "rbe"), std::fclose);
  if (file == nullptr) return ErrnoStatus(errno, "cannot open", path);
  return file;
}

bool IsStandardOutput(const std::string& path) {
  struct stat named {
  }, output{};
  return path == "-" || (stat(path.c_str(), &named) == 0 && fstat(STDOUT_FILENO, &output) == 0 &&
                         named.st_dev == output.st_dev && named.st_ino == output.st_ino);
}

OutputFile::~OutputFile() {
  if (!partial_.empty()) std::remove(partial_.c_str());
}

absl::Status OutputFile::Open() {
  if (IsStandardOutput(path_)) {
    file_ = OpenFile(stdout, LeaveOpen);
    return absl::OkStatus();
  }
  struct stat old {};
  const bool exists = stat(path_.c_str(), &old) == 0;
  if (!NamesDescriptor(path_) && (!exists || S_ISREG(old.st_mode))) {
    std::error_code error;
    if (const auto target = std::filesystem::canonical(path_, error); !error) path_ = target;
    partial_ = fmt::format("{}.partial-{}", path_, getpid());
    RemoveOnSignal(partial_);
  }
  file_ = OpenFile(
      partial_.empty() ? std::fopen(path_.c_str(), "ae") : std::fopen(partial_.c_str(), "wxe"),
      std::fclose);
  if (file_ == nullptr) return Failure();
  if (exists && !partial_.empty() && fchmod(fileno(file_.get()), old.st_mode & 0777) != 0)
    return Failure();
  return absl::OkStatus();
}

absl::Status OutputFile::Write(std::string_view bytes) {
  return std::fwrite(bytes.data(), 1, bytes.size(), file_.get()) == bytes.size() ? absl::OkStatus()
                                                                                 : Failure();
}

absl::Status OutputFile::Finish() {
  if (std::fflush(file_.get()) != 0) return Failure();
  if (partial_.empty()) return absl::OkStatus();
  if (fsync(fileno(file_.get())) != 0 || std::rename(partial_.c_str(), path_.c_str()) != 0)
    return Failure();
  partial_.clear();
  return absl::OkStatus();
}

absl::Status OutputFile::Failure() const {
  return ErrnoStatus(errno, "cannot write", path_ == "-" ? "the output" : path_);
}

RowCounter::~RowCounter() {
  if (on_terminal_) std::fputs("\r\x1b[K", stderr);
}

void RowCounter::Add(uint64_t rows) {
  rows_ += rows;
  const Steady::time_point now = Steady::now();
  if (now < next_line_) return;
  on_terminal_ = isatty(STDERR_FILENO) == 1;
  next_line_ = now + std::chrono::milliseconds(on_terminal_ ? 200 : 5'000);
  const double rate =
      static_cast<double>(rows_) / std::chrono::duration<double>(now - began_).count();
  std::fputs(fmt::format("{} {} keys so far, {:.0f} a second{}", verb_, rows_, rate,
                         on_terminal_ ? "\x1b[K\r" : "\n")
                 .c_str(),
             stderr);
}

}  // namespace tikv::client
