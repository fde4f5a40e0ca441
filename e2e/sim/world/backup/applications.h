// The applications of a drill.  They run at every site, whatever its role, and note what they see.
#pragma once

#include "e2e/sim/world/backup/lanes.h"
#include "e2e/sim/world/backup/pd_settings.h"
#include "e2e/sim/world/backup/site.h"

namespace tikv::sim {

// The methods that take a Program are for its threads.
class Applications {
 public:
  // `first` is the first primary.
  Applications(DrillWorld* world, const Site* first) : world_(*world), first_(*first) {}

  // Writes and reads until it is killed.
  absl::Status Run(Program& program);
  // Follows the lanes from where the last such call has ended, while the site is the primary.
  absl::Status Watch(Program& program);
  absl::Status Commit(Program& program, size_t lane);
  // What it finds must be what the primary of one of these generations had at `ts`.
  absl::StatusOr<Pairs> Read(Program& program, uint64_t ts, uint64_t first_generation,
                             uint64_t last_generation);
  void Expect(const std::string& reader, const Pairs& pairs, uint64_t ts, uint64_t first_generation,
              uint64_t last_generation);
  static absl::StatusOr<Pairs> Scan(Program& program, uint64_t ts);
  // Those that have been acknowledged so far.
  std::vector<std::string> RawKeys() const;
  // `backup` has just been completed, and began after `raw_keys` were acknowledged.
  void OnBackup(const client::Manifest& backup, const std::vector<std::string>& raw_keys);
  // A key may be missing only after a failover that came before any backup of it.
  absl::Status CheckRawKeys(Program& program);
  // Checks all reads so far.
  void Judge();

  // As the bucket has it at this moment.
  client::Succession succession() { return bucket_->catalog().ReadSuccession(first_.id).value(); }
  bool IsPrimary(const Site& site) { return succession().Primary(first_.id) == site.id; }
  PdSettings& settings() { return settings_; }
  void StopRangeDeletions() { deletes_ranges_ = false; }
  // The longest time without a commit since the last call.
  Duration TakeLongestPause();

 private:
  struct Snapshot {
    std::string reader;
    Pairs pairs;
    uint64_t ts, first_generation, last_generation;
  };

  absl::Status Audit(Program& program);
  absl::Status PutRaw(Program& program);
  absl::Status DeleteRange(Program& program);
  uint64_t GenerationOfWrite(const Site& site, uint64_t ts);
  void OnWatched(const client::WatchEvent& event, std::map<size_t, size_t>* heads);

  DrillWorld& world_;
  const Site& first_;
  const std::unique_ptr<client::Repository> bucket_ = world_.OpenRepository(nullptr);
  const bool writes_raw_ = world_.random.OneIn(3);
  bool deletes_ranges_ = world_.random.OneIn(3);
  const bool changes_settings_ = world_.random.OneIn(2) && !world_.forces_pd();
  PdSettings settings_{&world_};
  Lanes lanes_;
  std::vector<Snapshot> snapshots_;
  // With the first generation in which a failover may lose them.
  std::map<std::string, uint64_t> raw_keys_;
  client::WatchOptions watch_;
  std::map<size_t, size_t> watched_heads_;  // By lane, at that position.
  MonotonicTime last_commit_;
  Duration longest_pause_{0};
};

}  // namespace tikv::sim
