// Checks that the tests of operator/reconcile notice each mutant of operator.mutants.  It runs them
// once as they are, and then for each mutant those that reached it, the quickest first.
#include <fmt/core.h>
#include <gtest/gtest.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <map>
#include <optional>
#include <string>

#include "lib/base/check.h"
#include "lib/sim/probes.h"

namespace tikv::sim {
namespace {

using TestsByTime = std::multimap<int64_t, std::string>;

// Records which tests reach each mutant.
class MutantCoverage final : public testing::EmptyTestEventListener {
 public:
  explicit MutantCoverage(std::map<std::string, TestsByTime>* tests) : tests_(tests) {}

  void OnTestStart(const testing::TestInfo&) override { probes_.emplace(Probes::Options()); }
  void OnTestEnd(const testing::TestInfo& test) override {
    const std::string name = fmt::format("{}.{}", test.test_suite_name(), test.name());
    for (const auto& [mutant, count] : probes_.value().Reached()) {
      if (count > 0) (*tests_)[mutant].emplace(test.result()->elapsed_time(), name);
    }
    probes_.reset();
  }

 private:
  std::map<std::string, TestsByTime>* const tests_;
  std::optional<Probes> probes_;
};

// In a process of its own, since a mutant may crash it.
bool TestFailsWith(const std::string& mutant, const std::string& test) {
  constexpr int kCannotRun = 127;
  const std::string filter = "--gtest_filter=" + test;
  std::fflush(stdout);
  const pid_t child = fork();
  CHECK(child >= 0);
  if (child == 0) {
    if (std::freopen("/dev/null", "w", stdout) != nullptr)
      execl("/proc/self/exe", "operator-mutants", filter.c_str(), mutant.c_str(), nullptr);
    _exit(kCannotRun);
  }
  int status = 0;
  CHECK(waitpid(child, &status, 0) == child);
  CHECK(!WIFEXITED(status) || WEXITSTATUS(status) != kCannotRun);
  return status != 0;
}

int CheckOperatorMutants() {
  std::map<std::string, TestsByTime> tests;
  testing::UnitTest::GetInstance()->listeners().Append(new MutantCoverage(&tests));
  if (RUN_ALL_TESTS() != 0) return 1;
  size_t missed = 0;
  for (const std::string& mutant : Probes::Mutants()) {
    const auto failed = std::ranges::find_if(
        tests[mutant], [&](const auto& test) { return TestFailsWith(mutant, test.second); });
    const bool found = failed != tests[mutant].end();
    fmt::print("{}: {}\n", mutant, found ? failed->second : "NO TEST FAILS");
    missed += found ? 0 : 1;
  }
  fmt::print("{} of {} mutants fail no test\n", missed, Probes::Mutants().size());
  return missed == 0 && !tests.empty() ? 0 : 1;
}

}  // namespace
}  // namespace tikv::sim

int main(int argc, char** argv) {
  testing::InitGoogleTest(&argc, argv);
  if (argc == 1) return tikv::sim::CheckOperatorMutants();
  const tikv::sim::Probes probes({.mutant = argv[1]});
  return RUN_ALL_TESTS();
}
