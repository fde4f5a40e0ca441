// Succession: which clusters have been the primary, one after another.  Pure.
#pragma once

#include <optional>
#include <vector>

#include "backup/repository/log_index.h"
#include "backup/repository/manifest.h"

namespace tikv::client {

// A standby has taken the primary's place, with its commits up to `ts`.
struct Promotion {
  // Whether the successor writes on in the same folder.  One that 0.2.0 has promoted does not.
  bool continues() const { return !epoch.empty(); }
  // Whether the primary had stopped taking writes by `ts`, so that nothing is lost.
  bool clean() const { return !handshake.empty(); }

  uint64_t successor = 0;  // Its cluster id.
  uint64_t ts = 0;
  std::string epoch = {};      // The successor's protocol::HistoryEpoch, encoded.
  std::string handshake = {};  // The id of the attempt in which the primary handed over.
  BackupId backup = {};  // If clean: the one with the final raw keys and etcd keys, if any has all.
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(Promotion, successor, ts, epoch, handshake, backup)

// A generation is the time of one primary.  Promotion number n ends generation n, and never
// changes. Backups and pieces name their generation, so whatever an old primary writes late does
// not count.
struct Succession {
  // The last one that may have files in the folder.
  uint64_t generation() const;
  // UINT64_MAX while it lasts.
  uint64_t EndOf(uint64_t generation) const;
  uint64_t GenerationAt(uint64_t ts) const;
  // `first` is the id of the folder.
  uint64_t PrimaryOf(uint64_t generation, uint64_t first) const;
  uint64_t Primary(uint64_t first) const { return PrimaryOf(promotions.size(), first); }
  // The last generation in the folder that was this cluster's.
  std::optional<uint64_t> LastTenureOf(uint64_t cluster_id, uint64_t first) const;

  // False if it has changes that the successor lacks.
  bool Includes(const Manifest& backup) const;
  // The part of the piece that counts.
  std::optional<PieceId> Cut(PieceId piece) const;

  std::vector<Promotion> promotions;
};

}  // namespace tikv::client
