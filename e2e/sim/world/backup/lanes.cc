#include "e2e/sim/world/backup/lanes.h"

#include <fmt/format.h>

#include "lib/base/bytes.h"

namespace tikv::sim {

size_t Lanes::Draw(size_t lane, size_t parent, uint64_t start_ts, Random* random) {
  const std::string id = std::to_string(txns_.size());
  Txn& txn = txns_.emplace_back(Txn{lane, parent, start_ts});
  txn.writes[HeadKey(lane)] = id;
  for (uint64_t n = random->Between(1, 3); n > 0; --n) {
    auto& value =
        txn.writes[Prefix(lane) + std::to_string(random->Uniform(10) * random->Uniform(10))];
    if (!random->OneIn(4)) value = id + std::string(random->OneIn(4) ? 300 : 0, '.');
  }
  return txns_.size() - 1;
}

std::string Lanes::Compare(const Pairs& pairs, uint64_t ts, uint64_t generation,
                           const client::Succession& succession) const {
  std::map<std::string, std::optional<std::string>> expected;
  std::vector<bool> included(txns_.size());
  for (size_t lane = 0; lane < kCount; ++lane) {
    for (size_t id = pairs.contains(HeadKey(lane)) ? LeadingNumber(pairs.at(HeadKey(lane))) : 0;
         id != 0; id = txns_.at(id).parent) {
      included[id] = true;
      expected.insert(txns_[id].writes.begin(), txns_[id].writes.end());
    }
  }
  for (const auto& [key, value] : pairs) {
    if (key.starts_with("lane")) expected.try_emplace(key);
  }
  for (const auto& [key, value] : expected) {
    const auto found = pairs.contains(key) ? std::optional(pairs.at(key)) : std::nullopt;
    if (found != value)
      return fmt::format("{} is {:.8}, but by its head it should be {:.8}", key,
                         found.value_or("absent"), value.value_or("absent"));
  }
  for (size_t id = 1; id < txns_.size(); ++id) {
    const Txn& txn = txns_[id];
    const bool counts =
        txn.generation == generation ||
        (txn.generation < generation && txn.commit_ts <= succession.EndOf(txn.generation));
    if (txn.commit_ts == 0 ? included[id] && txn.start_ts > ts
                           : included[id] != (counts && txn.commit_ts <= ts))
      return fmt::format("it {} transaction {}, committed at {} in generation {}",
                         included[id] ? "has" : "lacks", id, txn.commit_ts, txn.generation);
  }
  return "";
}

std::string Lanes::FindLostCommit(const client::Succession& succession) const {
  for (const Txn& txn : txns_) {
    if (txn.commit_ts > succession.EndOf(txn.generation) &&
        succession.promotions[txn.generation].clean())
      return fmt::format("generation {} has handed over at {}, but acknowledged a commit at {}",
                         txn.generation, succession.EndOf(txn.generation), txn.commit_ts);
  }
  return "";
}

}  // namespace tikv::sim
