#include "backup/repository/succession.h"

#include <algorithm>

namespace tikv::client {

uint64_t Succession::generation() const {
  return static_cast<uint64_t>(std::ranges::count_if(promotions, &Promotion::continues));
}

uint64_t Succession::EndOf(uint64_t generation) const {
  return generation < promotions.size() ? promotions[generation].ts : UINT64_MAX;
}

uint64_t Succession::GenerationAt(uint64_t ts) const {
  uint64_t found = generation();
  while (found > 0 && EndOf(found - 1) >= ts) --found;
  return found;
}

uint64_t Succession::PrimaryOf(uint64_t generation, uint64_t first) const {
  return generation == 0 ? first : promotions.at(generation - 1).successor;
}

std::optional<uint64_t> Succession::LastTenureOf(uint64_t cluster_id, uint64_t first) const {
  for (uint64_t g = generation() + 1; g-- > 0;) {
    if (PrimaryOf(g, first) == cluster_id) return g;
  }
  return std::nullopt;
}

bool Succession::Includes(const Manifest& backup) const {
  if (backup.generation >= generation() || backup.Kind() == kRawPart) return true;
  // A range that was deleted while the backup ran is missing from it.
  return std::max(backup.ts, promotions[backup.generation].clean() ? 0 : backup.last_deletion_ts) <=
         EndOf(backup.generation);
}

std::optional<PieceId> Succession::Cut(PieceId piece) const {
  const uint64_t end = EndOf(piece.generation);
  if (piece.generation > generation() || piece.from_ts >= end) return std::nullopt;
  if (piece.to_ts > end) piece.uncut_ts = std::exchange(piece.to_ts, end);
  return piece;
}

}  // namespace tikv::client
