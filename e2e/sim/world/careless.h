// Runs the careless client beside the correct ones, and checks that the cluster cleans up after it.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "e2e/sim/world/cluster.h"

namespace tikv::sim {

class CarelessClient;

// I50 to I54 of ../invariants/README.md.  Does nothing unless the plan says `careless`.
class Careless {
 public:
  Careless(Cluster* cluster, Violate violate);
  ~Careless();

  // Turns access control on, if the plan wants it.  Returns "" once all stores enforce it.
  std::string Confine();
  // In some plans, splits at a raw key before the first transaction.  Returns "" once that is done.
  std::string SplitAtRawKey();
  // In some of the others, has PD record transactional keys.  Returns "" once that is done.
  std::string DeclareTransactions();
  void Begin();
  // It sends nothing more, and leaves its locks.
  void Stop();

  // Each returns "" once all is well.
  // GC passes the moment of Stop, if the plan collects garbage.
  std::string FindStuckGc();
  // The locks whose TTL has passed go, although no client meets them.
  std::string FindExpiredLock();
  // Transactional clients can decode all boundaries.
  std::string FindRawBoundary();
  // Has PD end the remaining transactions, as an administrator would.
  std::string EndOtherLocks();

 private:
  Cluster& cluster_;
  const Violate violate_;
  std::unique_ptr<CarelessClient> client_;
  bool declared_ = false;
  uint64_t stopped_at_ = 0;  // A timestamp.
};

}  // namespace tikv::sim
