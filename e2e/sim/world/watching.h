// A program that watches keys through the C++ driver, and is checked against the stores' records.
#pragma once

#include <memory>
#include <string>

#include "e2e/sim/world/cluster.h"

namespace tikv::sim {

// I49 of ../invariants/README.md.  It has a machine of its own.  Now and then it stops reading, or
// starts a new watch with other options at its last position.  Does nothing unless the plan says
// `watch`.  With `imports`, it also runs those.
class Watching {
 public:
  Watching(Cluster* cluster, Violate violate);
  ~Watching();

  void Begin();
  void StopImports();
  // "" once the position has passed every acknowledged commit, and all imports are reported.  If
  // one with an unknown outcome holds the watch, it moves PD's timestamps past that, to save
  // minutes.
  std::string FindLag();
  // Checks that nothing was committed below a position after that was given, and ends the program.
  void End();

 private:
  class Program;

  Cluster& cluster_;
  const Violate violate_;
  std::unique_ptr<Program> program_;
};

}  // namespace tikv::sim
