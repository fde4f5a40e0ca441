#include "backup/migration/repair.h"

#include "backup/cluster/collector.h"
#include "backup/snapshot/backup_writer.h"
#include "lib/base/bytes.h"
#include "lib/encryption/crypto.h"

namespace tikv::client {
namespace {

absl::StatusOr<ChecksumMap> MeasureAt(ClusterLink* cluster, uint64_t ts, const RangeSet& ranges,
                                      Progress* progress) {
  return ComputeChecksums(cluster, {.request = NewBackupRequest(*cluster, kTxnPart, ts),
                                    .ranges = ranges,
                                    .progress = progress});
}

// The target's regions have other bounds.  It is asked for every other segment at a time, so that
// no answer spans two of them.
absl::StatusOr<RangeSet> FindDifferences(const MigrationParts& parts, uint64_t ts,
                                         const ChecksumMap& source, const RangeSet& within) {
  RangeSet turns[] = {{}, {}, within};  // The last has the gaps between the segments.
  ChecksumMap difference;
  for (const auto& [start, segment] : source.segments()) {
    turns[difference.segments().size() % 2].Add({start, segment.end});
    turns[2].Remove({start, segment.end});
    difference.Add({start, segment.end}, -segment.sum);
  }
  ASSIGN_OR_RETURN(const uint64_t now, parts.to->Timestamp());
  for (const RangeSet& ranges : turns) {
    ASSIGN_OR_RETURN(const ChecksumMap found,
                     MeasureAt(parts.to, std::max(now, ts), ranges, parts.progress));
    difference.Add(found);
  }
  RangeSet differing;
  for (const auto& [start, segment] : difference.segments()) {
    if (segment.sum != Checksum()) differing.Add({start, segment.end});
  }
  return differing;
}

absl::Status CopyAnew(const MigrationParts& parts, uint64_t ts, const RangeSet& ranges) {
  Manifest copy{.cluster_id = parts.from->id(),
                .name = ".repair-" + Hex(encryption::SecureRandom(8)),
                .ts = ts,
                .key_check = parts.repository->KeyCheck(),
                .only = kTxnPart};
  RETURN_IF_ERROR(parts.repository->Claim(copy));
  RETURN_IF_ERROR(
      BackupWriter(parts.from, parts.repository, parts.options, nullptr, &copy, parts.progress)
          .WriteRanges(ranges));
  RETURN_IF_ERROR(ClearKeys(parts.to, kTxnPart, ranges, parts.claim->fence()));
  return parts.restorer->Load({&copy, kTxnPart, ranges, ts, std::nullopt}, {}, 0);
}

}  // namespace

absl::StatusOr<Checksum> RepairDifferences(const MigrationParts& parts, uint64_t ts) {
  constexpr int kMaxRepairs = 3;
  ChecksumMap source;
  RangeSet suspect = RangeSet::All();
  for (int repairs = 0;; ++repairs) {
    source.Remove(suspect);
    ASSIGN_OR_RETURN(const ChecksumMap measured,
                     MeasureAt(parts.from, ts, suspect, parts.progress));
    source.Add(measured);
    ASSIGN_OR_RETURN(suspect, FindDifferences(parts, ts, measured, suspect));
    if (suspect.empty()) return source.Total();
    if (repairs == kMaxRepairs)
      return DataLoss(
          "checksum mismatch: {} ranges keep changing without versions; stop the imports and range "
          "deletions in the source, and run this again",
          suspect.ranges().size());
    parts.progress->Note(
        fmt::format("copying {} ranges again, which an import or a range deletion has changed",
                    suspect.ranges().size()));
    RETURN_IF_ERROR(CopyAnew(parts, ts, suspect));
  }
}

}  // namespace tikv::client
