// The clients of all workloads, each with one operation under way at a time.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "e2e/sim/loads/load.h"
#include "e2e/sim/world/cluster.h"

namespace tikv::sim {

// Not thread-safe; the cluster outlives it, and is not run any more when it is destroyed.
class Sessions {
 public:
  explicit Sessions(Cluster* cluster);

  void Begin();
  // No operation begins any more.
  void End() { ended_ = true; }
  // All have come to their end.
  bool idle() const { return running_ == 0; }

  // Names a key that is still locked, and has a transaction lock each such key, which resolves the
  // old lock once it has expired.  "" when no lock is left.
  std::string ClearLocks();
  // Every load reads back what it wrote, one after the other; `done` when all have.
  void ReadBack(Callback<> done);
  // The first violation, else the first that is undecided.
  absl::Status Check();

  std::map<std::string, uint64_t> Counts() const;  // See ClientLoad.
  uint64_t begun() const;
  uint64_t answered() const;

 private:
  struct Session {
    ClientLoad* load;
    ClientNode* client;
    Random random;
  };

  Duration DrawPause(Session* session) const;
  void Next(Session* session);
  void ReadNext(size_t load, Callback<> done);

  Cluster* const cluster_;
  Stamp stamps_ = 0;
  std::vector<std::unique_ptr<ClientLoad>> loads_;
  std::vector<std::unique_ptr<Session>> sessions_;
  size_t running_ = 0;
  size_t clearing_ = 0;  // Transactions of ClearLocks that are under way.
  bool ended_ = false;
};

}  // namespace tikv::sim
