// TableDamage on RocksDB.  Included by this folder only.
#pragma once

#include <rocksdb/db.h>

#include <map>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>
#include <vector>

#include "lib/engine/rocks/compactor.h"
#include "lib/engine/rocks/damaged_blocks.h"
#include "lib/engine/rocks/properties.h"
#include "lib/engine/rocks/snapshot_tickets.h"
#include "lib/engine/rocks/suspect_files.h"
#include "lib/engine/table_damage.h"

namespace tikv::engine {

inline constexpr char kDamageMarkSuffix[] = ".damaged";

// Verifies suspect files, and marks each damaged one with an empty file NAME.damaged, which makes
// it a suspect again after a restart.
class DamagedFiles final : public TableDamage {
 public:
  // All must outlive this object.
  DamagedFiles(KvEngine* engine, rocksdb::DB* db, const Handles& handles, SuspectFiles* suspects,
               SnapshotTickets* snapshots, Compactor* compactor)
      : engine_(engine),
        db_(db),
        handles_(handles),
        suspects_(suspects),
        snapshots_(snapshots),
        compactor_(compactor) {}

  // Suspects the marked files, and the missing ones.  Before any other call.
  absl::Status LoadMarks();

  bool suspected() const override { return !suspects_->List().empty(); }
  std::vector<DamagedFile> Survey() override;
  void SetOnlyCopy(const std::string& name, bool only_copy) override;
  absl::StatusOr<bool> Discard(const DamagedFile& file) override;

 private:
  struct Verified {
    DamagedFile file;
    KeyRange whole;
    bool blankable = false;
    std::optional<SnapshotTickets::Serials> readers;  // As of the first Discard.
  };

  std::string PathOf(const std::string& name) const { return db_->GetName() + "/" + name; }
  std::map<std::string, rocksdb::LiveFileMetaData> LiveFiles() const;
  std::set<std::string> LiveBlobFiles() const;
  void Verify(const rocksdb::LiveFileMetaData& live, const std::string& error);
  void VerifyBlobs(const std::string& name, const std::string& error);
  void Mark(const std::string& name);
  // These return whether the damage is gone.
  absl::StatusOr<bool> Blank(const DamagedFile& file);
  absl::StatusOr<bool> Drop(const DamagedFile& file);
  void Forget(const std::string& name);
  void LiftWriteStops();
  void RestoreWriteStops();

  KvEngine* const engine_;
  rocksdb::DB* const db_;
  const Handles& handles_;
  SuspectFiles* const suspects_;
  SnapshotTickets* const snapshots_;
  Compactor* const compactor_;
  std::map<std::string, Verified> verified_;  // All of them are suspects too.
  std::map<std::string, int> unconfirmed_;    // How often verification has found no damage.
  std::map<Cf, std::unordered_map<std::string, std::string>> lifted_;  // The options to restore.
};

}  // namespace tikv::engine
