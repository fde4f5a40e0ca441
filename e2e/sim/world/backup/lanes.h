// The data of a drill, and what it must look like in any copy.  Pure.
//
// Keys belong to lanes.  Each transaction reads its lane's head, makes its own id the head, and
// changes some other keys.  So the transactions of a lane form a tree, which forks at a failover,
// and the head alone says what all other keys must be.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "backup/repository/succession.h"
#include "lib/env/random.h"

namespace tikv::sim {

using Pairs = std::map<std::string, std::string>;

// Not thread-safe.
class Lanes {
 public:
  static constexpr size_t kCount = 3;

  struct Txn {
    size_t lane = 0;
    size_t parent = 0;  // 0 stands for the empty lane.
    uint64_t start_ts = 0;
    std::map<std::string, std::optional<std::string>> writes = {};
    uint64_t commit_ts = 0;   // Once it is acknowledged,
    uint64_t generation = 0;  // by the primary of this generation.
  };

  static std::string Prefix(size_t lane) { return "lane" + std::to_string(lane) + "/"; }
  static std::string HeadKey(size_t lane) { return Prefix(lane) + "5-head"; }

  // Returns its id.
  size_t Draw(size_t lane, size_t parent, uint64_t start_ts, Random* random);
  Txn& at(size_t id) { return txns_.at(id); }

  // Why `pairs` are not what the primary of `generation` had at `ts`; "" if they are.
  std::string Compare(const Pairs& pairs, uint64_t ts, uint64_t generation,
                      const client::Succession& succession) const;
  // A commit that a primary has acknowledged after the end that it promised in a handshake.
  std::string FindLostCommit(const client::Succession& succession) const;

 private:
  std::vector<Txn> txns_{1};
};

}  // namespace tikv::sim
