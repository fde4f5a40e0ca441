#include "e2e/sim/runner/child.h"

#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <charconv>
#include <cstring>
#include <sstream>

#include "lib/base/check.h"
#include "lib/env/posix/clock.h"

namespace tikv::sim {
namespace {

// Of processor time.  A run takes seconds; what takes longer than this goes round in circles.
constexpr std::chrono::minutes kPatience{5};
// A run waits for nothing but its parent, so one that uses no processor for this long is
// deadlocked.
constexpr std::chrono::minutes kStandstill{1};
constexpr char kMark[] = "\nreport of the run\n";
// What the run tells its listener comes between the first and the last of these, amid what else the
// process prints: who, kSplit, what.
constexpr std::string_view kBegin = "\1told by ";
constexpr char kSplit = '\2', kEnd = '\3';

void WriteAll(int fd, std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t n = write(fd, bytes.data(), bytes.size());
    if (n <= 0) return;
    bytes.remove_prefix(static_cast<size_t>(n));
  }
}

// What to give to a run whose listener is at the other end of the pipe.
RunListener Sender(int fd, const RunListener& to) {
  const auto send = [fd](const auto& who, std::string_view what) {
    WriteAll(fd, fmt::format("{}{}{}{}{}", kBegin, who, kSplit, what, kEnd));
  };
  RunListener sender;
  if (to.event) sender.event = [=](Duration at, std::string_view what) { send(at.count(), what); };
  if (to.log) sender.log = send;
  return sender;
}

// What was wrong, for a process that did not end well: its failed CHECK, else the last that it
// printed, else the signal.
std::string LastWords(const std::string& output, int status) {
  const size_t check = output.find("CHECK failed");
  if (check == std::string::npos) {
    if (output.empty() && WIFSIGNALED(status)) return strsignal(WTERMSIG(status));
    return output.size() > 400 ? output.substr(output.size() - 400) : output;
  }
  const size_t begin = output.rfind('\n', check) + 1;  // With file and line.
  return output.substr(begin, output.find('\n', check) - begin);
}

}  // namespace

std::string ToText(const RunReport& report) {
  std::string text = fmt::format("{} {} {} {}\n", report.digest, report.steps,
                                 report.simulated.count(), report.counts.size());
  for (const auto& [name, n] : report.counts) text += fmt::format("{} {}\n", n, name);
  return text + report.invariant + "\n" + report.what;
}

std::optional<RunReport> ParseReport(const std::string& text) {
  std::istringstream in(text);
  RunReport report;
  int64_t simulated = 0;
  size_t counts = 0;
  std::string line;
  if (!(in >> report.digest >> report.steps >> simulated >> counts)) return std::nullopt;
  report.simulated = Duration(simulated);
  for (size_t i = 0; i < counts; ++i) {
    uint64_t n = 0;
    in >> n;
    in.ignore(1);
    std::getline(in, line);
    report.counts[line] = n;
  }
  if (counts == 0) std::getline(in, line);
  std::getline(in, report.invariant);
  std::getline(in, report.what, '\0');
  return report;
}

Child::Child(Plan plan, RunListener listener)
    : plan_(std::move(plan)), listener_(std::move(listener)), last_active_(PosixClock().Now()) {
  int ends[2];
  CHECK_EQ(pipe2(ends, O_CLOEXEC), 0) << errno;
  pid_ = fork();
  CHECK_GE(pid_, 0) << "fork: " << errno;
  if (pid_ == 0) {
    const rlim_t seconds = std::chrono::seconds(kPatience).count();
    const rlimit limit{seconds, seconds};
    CHECK_EQ(setrlimit(RLIMIT_CPU, &limit), 0) << errno;
    dup2(ends[1], STDOUT_FILENO);
    dup2(ends[1], STDERR_FILENO);
    const RunReport report = RunPlan(plan_, Sender(ends[1], listener_));
    WriteAll(ends[1], kMark + ToText(report));
    _exit(0);  // No destructor of what the parent made.
  }
  close(ends[1]);
  fd_ = ends[0];
  fcntl(fd_, F_SETFL, O_NONBLOCK);
}

Child::~Child() {
  if (pid_ > 0) {
    kill(pid_, SIGKILL);
    waitpid(pid_, nullptr, 0);
  }
  close(fd_);
}

bool Child::StandsStill() {
  clockid_t clock;
  timespec used{};
  if (clock_getcpuclockid(pid_, &clock) != 0 || clock_gettime(clock, &used) != 0) return false;
  const Duration cpu_time = std::chrono::seconds(used.tv_sec) + Duration(used.tv_nsec);
  const MonotonicTime now = PosixClock().Now();
  // After Ctrl-Z, both processes have stood still.
  const bool was_suspended = now - std::exchange(last_polled_, now) > kStandstill / 2.0;
  if (std::exchange(cpu_time_, cpu_time) != cpu_time || was_suspended) last_active_ = now;
  return now - last_active_ > kStandstill;
}

std::optional<RunReport> Child::Poll() {
  char buffer[1 << 16];
  ssize_t n;
  while ((n = read(fd_, buffer, sizeof(buffer))) > 0) {
    output_.append(buffer, static_cast<size_t>(n));
    last_active_ = PosixClock().Now();
    HandOn();
  }
  const bool stands = n < 0 && StandsStill();
  if (n < 0 && !stands) return std::nullopt;
  if (stands) kill(pid_, SIGKILL);
  int status = 0;
  waitpid(pid_, &status, 0);
  const bool late = WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL;  // Or RLIMIT_CPU's.
  pid_ = -1;
  const size_t mark = output_.rfind(kMark);
  if (WIFEXITED(status) && mark != std::string::npos) {
    if (auto report = ParseReport(output_.substr(mark + sizeof(kMark) - 1))) return report;
  }
  RunReport report{.invariant = "C1"};
  report.what = stands ? "the process is deadlocked"
                : late ? fmt::format("no end after {} minutes of processor time", kPatience.count())
                       : fmt::format("the process ended: {}", LastWords(output_, status));
  return report;
}

// Takes what the run has told out of what the process has printed.
void Child::HandOn() {
  std::string printed;
  size_t done = 0;
  for (;;) {
    const size_t begin = output_.find(kBegin, done);
    const size_t end = begin == std::string::npos ? begin : output_.find(kEnd, begin);
    if (end == std::string::npos) break;
    printed.append(output_, done, begin - done);
    Tell(std::string_view(output_).substr(begin, end - begin).substr(kBegin.size()));
    done = end + 1;
  }
  output_.replace(0, done, printed);
}

void Child::Tell(std::string_view message) const {
  const size_t split = message.find(kSplit);
  const std::string_view who = message.substr(0, split), what = message.substr(split + 1);
  int64_t at = 0;
  const bool is_event = std::from_chars(who.data(), who.data() + who.size(), at).ec == std::errc();
  if (is_event) return listener_.event(Duration(at), what);
  listener_.log(std::string(who), what);
}

RunReport RunInChild(const Plan& plan, const RunListener& listener) {
  Child child(plan, listener);
  for (;;) {
    if (std::optional<RunReport> report = child.Poll()) return *report;
    pollfd ready{.fd = child.fd(), .events = POLLIN};
    poll(&ready, 1, 1'000);
  }
}

}  // namespace tikv::sim
