// The parts of pd-size.  Each prints its figures.
#pragma once

#include <cstddef>
#include <string>

namespace tikv::bench {

// What the command line sets.
struct Options {
  std::string pd_server;  // The program.
  size_t stores = 1'000;
  size_t regions = 2'000'000;
  int seconds = 20;       // Of each timed phase.
  int store_limit = 300;  // Peers a minute.
};

// A pd-server process with simulated stores: memory, CPU, latency, and the time to route.
void MeasureServing(const Options& options);
// The same with three stores and 100,000 idle regions.
void MeasureIdle(const Options& options);
// Three members: kills the leader, and has all regions report to the next one.
void MeasureFailover(const Options& options);
// PD's Cluster in simulated time: adds a tenth more stores, then loses a rack.
void MeasureBalancing(const Options& options);

}  // namespace tikv::bench
