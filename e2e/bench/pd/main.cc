// pd-size: PD with many stores and regions.  See README.md.
#include <fmt/core.h>

#include <CLI/CLI.hpp>
#include <csignal>
#include <cstdio>
#include <filesystem>

#include "e2e/bench/pd/measure.h"

int main(int argc, char** argv) {
  tikv::bench::Options options;
  options.pd_server = std::filesystem::read_symlink("/proc/self/exe").parent_path() / "pd-server";
  std::vector<std::string> parts = {"idle", "serving", "failover", "balancing"};
  CLI::App app("Measures PD against simulated stores.");
  app.option_defaults()->always_capture_default();
  app.add_option("parts", parts, "What to measure")->check(CLI::IsMember(std::vector(parts)));
  app.add_option("--pd-server", options.pd_server, "The program")->check(CLI::ExistingFile);
  app.add_option("--stores", options.stores)->check(CLI::Range(100, 3'000));
  app.add_option("--regions", options.regions)->check(CLI::Range(10'000, 20'000'000));
  app.add_option("--seconds", options.seconds, "Of each timed phase")->check(CLI::Range(1, 3'600));
  app.add_option("--store-limit", options.store_limit, "Peers a minute, for balancing")
      ->check(CLI::Range(1, 100'000));
  CLI11_PARSE(app, argc, argv);
  std::signal(SIGPIPE, SIG_IGN);
  std::setvbuf(stdout, nullptr, _IOLBF, 0);
  for (const std::string& part : parts) {
    if (part == "idle") tikv::bench::MeasureIdle(options);
    if (part == "serving") tikv::bench::MeasureServing(options);
    if (part == "failover") tikv::bench::MeasureFailover(options);
    if (part == "balancing") tikv::bench::MeasureBalancing(options);
  }
}
