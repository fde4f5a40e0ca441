// sim-mutants: how many seeds does it take to find a bug?
//
// Plans are drawn from one seed after another.  Each runs without a mutant first, and then once
// with every mutant that is still unfound and would have changed that run.  The runs without a
// mutant also show which seed first reaches each probe.
#include <poll.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <chrono>
#include <cstdio>
#include <deque>
#include <list>
#include <map>
#include <string>
#include <vector>

#include "e2e/sim/plan/draw.h"
#include "e2e/sim/runner/child.h"
#include "lib/env/posix/clock.h"
#include "lib/sim/probes.h"

namespace tikv::sim {
namespace {

struct Arguments {
  std::vector<std::string> prefixes;  // Of names; empty: all.
  uint64_t from = 1;
  uint64_t seeds = 200;  // For each, at most.
  int64_t minutes = 0;   // For all together; 0: as long as it takes.
  size_t jobs = 2;
  bool drill = false;
};

// What is known of one mutant.
struct Mutant {
  uint64_t tried = 0;  // Seeds that came by its place.
  uint64_t seed = 0;   // The smallest that showed it, 0: none did;
  std::string how;     // and how.
};

std::string FirstLine(const std::string& text) { return text.substr(0, text.find('\n')); }

class Hunt {
 public:
  explicit Hunt(const Arguments& arguments) : arguments_(arguments), next_(arguments.from) {
    for (const std::string& prefix :
         arguments.prefixes.empty() ? std::vector<std::string>{""} : arguments.prefixes) {
      if (!Select(prefix)) unknown_.push_back(prefix);
    }
  }

  const std::vector<std::string>& unknown() const { return unknown_; }
  const std::map<std::string, Mutant>& mutants() const { return mutants_; }
  // The smallest seed that reached each; 0: none did.
  const std::map<std::string, uint64_t>& probes() const { return probes_; }
  // Seeds that failed without any mutant: they prove nothing, and must be looked into.
  uint64_t spoiled() const { return spoiled_; }

  void Run() {
    while (Begin()) {
      std::vector<pollfd> fds;
      for (const Child& child : running_) fds.push_back({.fd = child.fd(), .events = POLLIN});
      poll(fds.data(), fds.size(), 1'000);
      for (auto child = running_.begin(); child != running_.end();) {
        const std::optional<RunReport> report = child->Poll();
        if (report) Take(child->plan(), *report);
        child = report ? running_.erase(child) : std::next(child);
      }
    }
  }

 private:
  bool Select(const std::string& prefix) {
    bool any = false;
    const auto select = [&](const std::vector<std::string>& names, auto* selected) {
      for (const std::string& name : names) {
        if (!name.starts_with(prefix) || name.starts_with("drill: ") != arguments_.drill) continue;
        selected->try_emplace(name);
        any = true;
      }
    };
    select(Probes::Mutants(), &mutants_);
    select(Probes::Sometimes(), &probes_);
    return any;
  }

  // As much as may run at a time; false: all is done.
  bool Begin() {
    while (running_.size() < arguments_.jobs) {
      if (todo_.empty() && MayDraw())
        todo_.push_back(arguments_.drill ? DrawDrill(next_++) : DrawPlan(next_++));
      if (todo_.empty()) break;
      if (!Found(todo_.front().mutant)) running_.emplace_back(std::move(todo_.front()));
      todo_.pop_front();
    }
    return !running_.empty();
  }

  bool MayDraw() {
    const bool late = arguments_.minutes > 0 &&
                      clock_.Now() - started_ > std::chrono::minutes(arguments_.minutes);
    return !late && next_ < arguments_.from + arguments_.seeds &&
           (std::ranges::any_of(mutants_, [](const auto& m) { return m.second.seed == 0; }) ||
            std::ranges::any_of(probes_, [](const auto& p) { return p.second == 0; }));
  }

  bool Found(const std::string& name) const {
    const auto it = mutants_.find(name);
    return it != mutants_.end() && it->second.seed != 0;
  }

  void Take(const Plan& plan, const RunReport& report) {
    if (plan.mutant.empty()) return TakeSound(plan, report);
    Mutant& mutant = mutants_[plan.mutant];
    ++mutant.tried;
    if (report.ok() || (mutant.seed != 0 && mutant.seed < plan.seed)) return;
    mutant.seed = plan.seed;
    mutant.how = report.invariant + ": " + FirstLine(report.what);
    std::printf("%6llu  %s: %s\n", static_cast<unsigned long long>(plan.seed - arguments_.from + 1),
                plan.mutant.c_str(), mutant.how.c_str());
    std::fflush(stdout);
  }

  void TakeSound(const Plan& plan, const RunReport& report) {
    if (!report.ok()) {
      ++spoiled_;
      std::printf("violation in seed %llu without any mutant: %s: %s\n",
                  static_cast<unsigned long long>(plan.seed), report.invariant.c_str(),
                  report.what.c_str());
      std::fflush(stdout);
      return;
    }
    const auto reached = [&report](const std::string& name) {
      const auto count = report.counts.find(name);
      return count != report.counts.end() && count->second > 0;
    };
    for (auto& [name, seed] : probes_) {
      if (reached(name) && (seed == 0 || plan.seed < seed)) seed = plan.seed;
    }
    for (const auto& [name, mutant] : mutants_) {
      if (mutant.seed != 0 || !reached(name)) continue;
      todo_.push_back(plan);
      todo_.back().mutant = name;
    }
  }

  const Arguments& arguments_;
  PosixClock clock_;
  const MonotonicTime started_ = clock_.Now();
  std::vector<std::string> unknown_;
  std::map<std::string, Mutant> mutants_;
  std::map<std::string, uint64_t> probes_;
  uint64_t next_;
  uint64_t spoiled_ = 0;
  std::deque<Plan> todo_;
  std::list<Child> running_;
};

// True if all were reached.
bool ReportProbes(const Hunt& hunt, uint64_t first_seed) {
  if (hunt.probes().empty()) return true;
  std::printf("%6s  probe\n", "seeds");
  size_t reached = 0;
  for (const auto& [name, seed] : hunt.probes()) {
    if (seed == 0) {
      std::printf("%6s  %s: NOT REACHED\n", "-", name.c_str());
      continue;
    }
    ++reached;
    std::printf("%6llu  %s\n", static_cast<unsigned long long>(seed - first_seed + 1),
                name.c_str());
  }
  std::printf("%zu of %zu probes reached\n", reached, hunt.probes().size());
  return reached == hunt.probes().size();
}

int Run(const Arguments& arguments) {
  Hunt hunt(arguments);
  for (const std::string& name : hunt.unknown()) {
    std::fprintf(stderr, "no mutant or probe begins with \"%s\"\n", name.c_str());
  }
  if (!hunt.unknown().empty()) return 2;
  std::printf("%6s  mutant: how it was found\n", "seeds");
  hunt.Run();

  std::vector<uint64_t> needed;
  for (const auto& [name, mutant] : hunt.mutants()) {
    if (mutant.seed != 0) {
      needed.push_back(mutant.seed - arguments.from + 1);
    } else {
      std::printf("%6s  %s: NOT FOUND by the %llu seeds that came by its place\n", "-",
                  name.c_str(), static_cast<unsigned long long>(mutant.tried));
    }
  }
  std::printf("%zu of %zu mutants found", needed.size(), hunt.mutants().size());
  if (!needed.empty()) {
    std::sort(needed.begin(), needed.end());
    std::printf("; seeds needed: %llu in the median, %llu at most",
                static_cast<unsigned long long>(needed[needed.size() / 2]),
                static_cast<unsigned long long>(needed.back()));
  }
  std::printf("\n");
  const bool all_reached = ReportProbes(hunt, arguments.from);
  return needed.size() == hunt.mutants().size() && all_reached && hunt.spoiled() == 0 ? 0 : 1;
}

}  // namespace
}  // namespace tikv::sim

int main(int argc, char** argv) {
  tikv::sim::Arguments arguments;
  CLI::App app("How many seeds does it take to find a bug?");
  app.add_option("names", arguments.prefixes,
                 "names of mutants and probes, or their beginnings; default: all");
  app.add_flag("--drill", arguments.drill, "those of backups and standbys, which need drills");
  app.add_option("--from", arguments.from, "the first seed");
  app.add_option("--seeds", arguments.seeds, "to try for each mutant, at most");
  app.add_option("--minutes", arguments.minutes, "draw no plan after so long");
  app.add_option("--jobs", arguments.jobs, "runs at a time");
  CLI11_PARSE(app, argc, argv);
  return tikv::sim::Run(arguments);
}
