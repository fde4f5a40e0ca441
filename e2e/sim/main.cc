// sim: the whole cluster in one thread, under a seed.
#include <CLI/CLI.hpp>
#include <algorithm>
#include <cstdio>

#include "e2e/sim/plan/draw.h"
#include "e2e/sim/plan/text.h"
#include "e2e/sim/runner/hunt.h"
#include "e2e/sim/runner/replay.h"
#include "e2e/sim/runner/twice.h"
#include "e2e/sim/world/run.h"
#include "lib/base/check.h"
#include "lib/base/status.h"
#include "lib/env/posix/clock.h"
#include "lib/env/posix/file_system.h"

namespace tikv::sim {
namespace {

constexpr int kUsageExit = 2;

absl::StatusOr<Plan> ReadPlan(const std::string& path) {
  PosixFileSystem files;
  ASSIGN_OR_RETURN(const std::string text, ReadFile(&files, path));
  return ParsePlan(text, path);
}

// Writes a line for each task, for `diff` to find where two runs part.
RunReport RunWithTrace(const Plan& plan, const std::string& path) {
  std::FILE* const out = std::fopen(path.c_str(), "w");
  if (out == nullptr) return {.invariant = "trace", .what = path + " cannot be written"};
  RunListener listener;
  listener.task = [out](Duration at, const std::string& machine, const std::string& strand,
                        uint64_t digest) {
    std::fprintf(out, "%lld %s %s %016llx\n", static_cast<long long>(at.count()), machine.c_str(),
                 strand.c_str(), static_cast<unsigned long long>(digest));
  };
  RunReport report = RunPlan(plan, listener);
  std::fclose(out);
  return report;
}

// Seeds from `first` on, `count` of them (0: for ever).
PlanSource Seeds(uint64_t first, uint64_t count, const std::function<Plan(uint64_t)>& draw) {
  return [=, next = first]() mutable -> std::optional<Plan> {
    if (count > 0 && next - first >= count) return std::nullopt;
    return draw(next++);
  };
}

// All plans of a folder, by name; one that cannot be read ends the program.
PlanSource Specs(const std::string& folder) {
  PosixFileSystem files;
  const absl::StatusOr<std::vector<std::string>> names = files.List(folder);
  CHECK_OK(names.status());
  std::vector<std::string> left(names->rbegin(), names->rend());
  std::erase_if(left, [](const std::string& name) { return !name.ends_with(".yaml"); });
  return [folder, left]() mutable -> std::optional<Plan> {
    if (left.empty()) return std::nullopt;
    absl::StatusOr<Plan> plan = ReadPlan(JoinPath(folder, left.back()));
    CHECK_OK(plan.status());
    plan->name = left.back();
    left.pop_back();
    return *std::move(plan);
  };
}

struct Arguments {
  uint64_t seed = 0, from = 0, count = 0;
  int64_t minutes = 0;
  int jobs = 2;
  std::string plan, specs, trace;
  std::string api;
  bool digest = false, log = false, no_shrink = false, twice = false, beyond_tolerance = false;
  bool disaster = false, drill = false;

  Api Workloads() const { return api.empty() ? Api::kAny : api == "raw" ? Api::kRaw : Api::kTxn; }
  Plan Draw(uint64_t of) const {
    if (drill) return DrawDrill(of, disaster);
    return disaster ? DrawDisaster(of) : DrawPlan(of, beyond_tolerance, Workloads());
  }
};

void Describe(CLI::App* app, Arguments* a) {
  app->add_option("--seed", a->seed, "replay this seed");
  app->add_option("--plan", a->plan, "replay this plan (YAML)");
  app->add_flag("--log", a->log, "with the logs of all machines");
  app->add_flag("--digest", a->digest, "print the run's digest alone");
  app->add_option("--trace", a->trace, "with --digest: write each task to this file");
  app->add_option("--from", a->from,
                  "hunt through seeds from here on; without it through new ones");
  app->add_option("--count", a->count, "so many seeds, not for ever");
  app->add_option("--minutes", a->minutes, "for so long, not for ever");
  app->add_option("--jobs", a->jobs, "runs at a time");
  app->add_flag("--no-shrink", a->no_shrink, "leave failing plans as they are");
  app->add_option("--api", a->api, "draw only workloads of this API; otherwise the seed picks one")
      ->check(CLI::IsMember({"raw", "txn"}));
  app->add_option("--specs", a->specs, "run all plans of this folder");
  app->add_flag("--twice", a->twice, "run `count` seeds in two processes each, compare digests");
  app->add_flag("--beyond-tolerance", a->beyond_tolerance,
                "destroy more than a cluster can survive, and demand that nothing wrong is said");
  app->add_flag(
         "--disaster", a->disaster,
         "end each storm by losing PD or most stores, and recover; in a drill, force a stale PD")
      ->excludes("--api", "--beyond-tolerance", "--twice");
  app->add_flag("--drill", a->drill,
                "back up, restore, follow and promote, with several clusters and a bucket")
      ->excludes("--api", "--beyond-tolerance", "--twice");
}

// Nobody runs a seed a second for ever: the seconds since 1970 have not been tried.
uint64_t NewSeed() { return static_cast<uint64_t>(PosixClock().Wall().seconds()); }

int ReplayOne(const Arguments& a) {
  const absl::StatusOr<Plan> plan =
      a.plan.empty() ? absl::StatusOr<Plan>(a.Draw(a.seed)) : ReadPlan(a.plan);
  if (!plan.ok()) {
    std::fprintf(stderr, "%s\n", std::string(Message(plan.status())).c_str());
    return kUsageExit;
  }
  if (!a.digest) {
    return Replay(*plan, {.all_logs = a.log, .shrink = !a.no_shrink}) ? 0 : 1;
  }
  const RunReport report = a.trace.empty() ? RunPlan(*plan, {}) : RunWithTrace(*plan, a.trace);
  std::printf("%016llx\n", static_cast<unsigned long long>(report.digest));
  return 0;
}

int Main(int argc, char** argv) {
  CLI::App app("Runs the cluster's own code in one thread over simulated machines.");
  Arguments a;
  Describe(&app, &a);
  CLI11_PARSE(app, argc, argv);
  if (a.seed != 0 || !a.plan.empty()) return ReplayOne(a);
  if (a.from == 0) a.from = NewSeed();
  if (a.twice) return CompareDigests(a.from, std::max<uint64_t>(a.count, 1)) == 0 ? 0 : 1;
  const HuntOptions options{
      .limit = std::chrono::minutes(a.minutes), .jobs = a.jobs, .shrink = !a.no_shrink};
  const PlanSource plans =
      a.specs.empty() ? Seeds(a.from, a.count, [&a](uint64_t seed) { return a.Draw(seed); })
                      : Specs(a.specs);
  if (a.specs.empty()) std::printf("seeds from %llu on\n", static_cast<unsigned long long>(a.from));
  return Hunt(plans, options) == 0 ? 0 : 1;
}

}  // namespace
}  // namespace tikv::sim

int main(int argc, char** argv) { return tikv::sim::Main(argc, argv); }
