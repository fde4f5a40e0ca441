// A simulated bucket, which is slow, fails, or succeeds without saying so.
#pragma once

#include <map>

#include "lib/env/random.h"
#include "lib/env/threads.h"
#include "lib/objstore/location.h"
#include "lib/objstore/object_store.h"

namespace tikv::sim {

class Trap;

// Like S3, it shows each change to all at once.  Not thread-safe.
class Bucket {
 public:
  struct Quality {
    Duration latency = std::chrono::milliseconds(10);  // Each way, at most.
    double failures =
        0;  // Share of the requests.  A third of those take effect, and a third do so later.
  };

  // `strand` is of a machine that is never killed.
  Bucket(Executor* strand, Random random) : strand_(*strand), random_(random) {}

  // Its calls wait on `threads`.  Without those, they take no time and never fail.
  // Changes pass `trap`, if there is one.
  std::unique_ptr<objstore::ObjectStore> Open(const objstore::Location& location, Threads* threads,
                                              Trap* trap = nullptr);
  void set_quality(const Quality& quality) { quality_ = quality; }

 private:
  class Client;

  absl::Status Request(Threads* threads, const std::function<absl::Status()>& effect,
                       bool may_be_late);

  Executor& strand_;
  Random random_;
  Quality quality_;
  std::map<std::string, std::string> objects_;
};

// From now on, what the product draws from OpenSSL comes from this seed.
void SeedEntropy(uint64_t seed);

}  // namespace tikv::sim
