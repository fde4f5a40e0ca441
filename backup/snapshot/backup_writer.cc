#include "backup/snapshot/backup_writer.h"

#include <algorithm>

#include "backup/cluster/history.h"
#include "backup/settings/etcd_keys.h"
#include "backup/settings/settings.h"
#include "lib/base/build_info.h"
#include "lib/base/status.h"
#include "protocol/backup.h"

namespace tikv::client {
namespace {

constexpr size_t kMaxSegments = 1024;

// Takes the files in `lost` out of `meta`, so that Collect asks for their keys again.
void ForgetFiles(const RangeSet& lost, backup::BackupMeta* meta) {
  RangeSet done;
  for (const backup::BackupRange& range : meta->ranges())
    done.Add({range.start_key(), range.end_key()});
  done = done.Without(lost);
  meta->clear_ranges();
  for (const auto& [start, end] : done.ranges()) {
    backup::BackupRange* range = meta->add_ranges();
    range->set_start_key(start);
    range->set_end_key(end);
  }
  auto& files = *meta->mutable_files();
  const auto is_lost = [&](const backup::File& file) {
    return lost.Contains({file.start_key(), file.end_key()});
  };
  files.erase(std::remove_if(files.begin(), files.end(), is_lost), files.end());
}

}  // namespace

std::string BackupWriter::Holder() const { return "backup-" + repository_.Id(backup_.name); }

// So long, at least, an interrupted backup can be resumed.  An increment has its chain's hold too.
Duration BackupWriter::HoldTime() const {
  return std::chrono::minutes(parent_ != nullptr ? 5 : 60);
}

absl::Status BackupWriter::HoldGc() {
  renew_hold_at_ = cluster_.clock().Now() + HoldTime() / 10;
  return cluster_.HoldGc(Holder(), parent_ != nullptr ? parent_->ts : backup_.ts, HoldTime());
}

void BackupWriter::ReleaseGc() { cluster_.ReleaseGc(Holder()); }

absl::Status BackupWriter::Write() {
  RETURN_IF_ERROR(HoldGc());
  ASSIGN_OR_RETURN(details_.settings, ReadSettings(&cluster_));
  RETURN_IF_ERROR(AddEtcdKeys());
  RETURN_IF_ERROR(AddRangesBeingRestored(&cluster_, &details_.incomplete));
  if (backup_.parts.contains(kRawPart))
    RETURN_IF_ERROR(WritePart(kRawPart, RangeSet::All()).status());
  if (backup_.parts.contains(kTxnPart)) RETURN_IF_ERROR(WriteTxn());
  RETURN_IF_ERROR(AddRangesBeingRestored(&cluster_, &details_.incomplete));
  ASSIGN_OR_RETURN(backup_.details_sha256, repository_.WriteDetails(backup_, details_));
  return HoldGc();  // It may have lapsed while this run stalled.
}

// Too many of them, or etcd's own access control, must not cost the cluster its backup.
absl::Status BackupWriter::AddEtcdKeys() {
  absl::StatusOr<EtcdKeys> keys = ReadEtcdKeys(&cluster_);
  if (absl::IsUnavailable(keys.status()) || absl::IsDeadlineExceeded(keys.status()))
    return keys.status();
  backup_.has_etcd_keys = keys.ok();
  if (!keys.ok())
    progress_.Warn(fmt::format("the backup lacks the etcd keys: {}", Message(keys.status())));
  details_.etcd_keys = std::move(keys).value_or(EtcdKeys());
  return absl::OkStatus();
}

absl::Status BackupWriter::WriteRanges(const RangeSet& ranges) {
  renew_hold_at_ = MonotonicTime::Max();
  if (parent_ != nullptr) RETURN_IF_ERROR(WritePart(kChangedPart, ranges).status());
  return WritePart(kTxnPart, ranges).status();
}

absl::Status BackupWriter::WriteTxn() {
  ASSIGN_OR_RETURN(details_.checksums, WritePart(kTxnPart, RangeSet::All()));
  if (!backup_.exact) return absl::OkStatus();
  ASSIGN_OR_RETURN(const bool restarted,
                   QuorumRestartedSince(&cluster_, parent_ != nullptr ? *parent_ : backup_));
  const bool compares = restarted || options_.compare ||
                        (parent_ != nullptr && parent_->generation != backup_.generation);
  if (parent_ != nullptr) {
    ASSIGN_OR_RETURN(const BackupDetails parent, repository_.ReadDetails(*parent_));
    details_.checksums.Add(parent.checksums);
    RETURN_IF_ERROR(CopyChangedRanges(parent, compares));
  }
  ASSIGN_OR_RETURN(const ChecksumMap source, Measure(compares ? RangeSet::All() : RangeSet()));
  RETURN_IF_ERROR(AddLateChanges());  // After the last read, which such a change may have affected.
  if (compares && !details_.checksums.Matches(source, details_.ChangedAfter(backup_.ts))) {
    return OutOfRange("the backups add up to {}, but the cluster has {}",
                      details_.checksums.Total().Text(), source.Total().Text());
  }
  details_.checksums.Coarsen(kMaxSegments);
  backup_.parts[kTxnPart].checksum = details_.checksums.Total();
  return absl::OkStatus();
}

absl::Status BackupWriter::CopyChangedRanges(const BackupDetails& parent, bool whole_segments) {
  ASSIGN_OR_RETURN(details_.changes, RangeChangesAfter(&cluster_, parent_->ts));
  // The parent does not vouch for these, whatever PD's log says of them by now.
  for (protocol::RangeChange change : parent.changes) {
    if (change.end_ts <= parent_->ts) continue;
    change.end_ts = std::max(change.begin_ts, parent_->ts);
    details_.changes.push_back(std::move(change));
  }
  if (details_.changes.empty()) return absl::OkStatus();
  const RangeSet segments = details_.checksums.Remove(details_.ChangedAfter(0));
  // Their checksums now come from the cluster, so a comparison could not find a difference there.
  if (whole_segments) {
    for (const auto& [start, end] : segments.ranges())
      details_.changes.push_back({start, end, false, parent_->ts, parent_->ts});
  }
  details_.copied = details_.ChangedAfter(0);
  RETURN_IF_ERROR(WritePart(kChangedPart, details_.copied).status());
  ASSIGN_OR_RETURN(const ChecksumMap measured, Measure(segments));
  details_.checksums.Add(measured);
  return absl::OkStatus();
}

absl::Status BackupWriter::AddLateChanges() {
  ASSIGN_OR_RETURN(const auto late, RangeChangesAfter(&cluster_, backup_.ts));
  for (const protocol::RangeChange& change : late) {
    if (std::ranges::count(details_.changes, change) == 0) details_.changes.push_back(change);
  }
  for (const protocol::RangeChange& change : details_.changes) {
    if (change.deletion)
      backup_.last_deletion_ts = std::max(backup_.last_deletion_ts, change.end_ts);
  }
  // The parent may have seen a deletion's provisional end.  A failover that abandons the parent for
  // that must abandon this backup too, or the new primary would continue a broken chain.
  if (parent_ != nullptr && parent_->last_deletion_ts > backup_.ts)
    backup_.last_deletion_ts = std::max(backup_.last_deletion_ts, parent_->last_deletion_ts);
  return absl::OkStatus();
}

absl::StatusOr<ChecksumMap> BackupWriter::Measure(const RangeSet& ranges) {
  Collection collection = PlanCollection(kTxnPart, ranges);
  collection.request.mutable_storage_backend()->mutable_noop();
  collection.request.set_start_version(0);
  return ComputeChecksums(&cluster_, collection);
}

Collection BackupWriter::PlanCollection(const std::string& part, const RangeSet& ranges) {
  Collection collection{
      .request =
          NewBackupRequest(cluster_, part, part == kChangedPart ? backup_.parent_ts : backup_.ts),
      .ranges = ranges,
      .tick =
          [this] {
            if (options_.cancelled()) return Cancelled("interrupted");
            return cluster_.clock().Now() < renew_hold_at_ ? absl::OkStatus() : HoldGc();
          },
      .progress = &progress_,
      .phase = "backing up " + part};
  backup::BackupRequest& request = collection.request;
  *request.mutable_storage_backend() = repository_.LocationOf(backup_, part);
  *request.mutable_cipher_info() = repository_.Cipher(backup_);
  request.set_rate_limit(options_.rate_limit);
  request.set_compression_type(options_.compression);
  if (part == kTxnPart) request.set_start_version(backup_.parent_ts);
  if (backup_.incremental() && backup_.exact)
    collection.headers.emplace_back(protocol::kAllVersionsHeader, "1");
  if (backup_.only.empty() && cluster_.has_extensions())
    collection.headers.emplace_back(protocol::kRefuseRawKeysHeader,
                                    cluster_.separates_kinds() ? protocol::kOtherFamilies : "1");
  return collection;
}

absl::StatusOr<ChecksumMap> BackupWriter::WritePart(const std::string& part,
                                                    const RangeSet& ranges) {
  const Collection collection = PlanCollection(part, ranges);
  RETURN_IF_ERROR(repository_.CreateFolder(backup_, part));  // Upstream stores do not.
  ASSIGN_OR_RETURN(backup::BackupMeta meta, repository_.ReadCheckpoint(backup_, part));
  if (meta.end_version() != backup_.ts) meta.Clear();  // Of an earlier backup with this name.
  meta.set_end_version(backup_.ts);
  for (int attempt = 1;; ++attempt) {
    RETURN_IF_ERROR(CollectFiles(part, collection, &meta));
    RangeSet lost;
    const absl::Status present = repository_.CheckFiles(backup_, part, meta, &lost);
    if (present.ok()) break;
    if (!absl::IsDataLoss(present) || attempt == 2) return present;
    progress_.Note(fmt::format("writing some files again: {}", Message(present)));
    ForgetFiles(lost, &meta);
  }
  ChecksumMap checksums;
  for (const backup::File& file : meta.files()) {
    const KeyRange range{file.start_key(), file.end_key()};
    if (collection.request.start_version() == 0) {
      checksums.Add(range, Checksum::Of(file));
    } else if (backup_.exact && file.table_metas_size() == 1) {
      checksums.Add(range, Checksum::Of(file.table_metas(0)));
    }
  }
  backup_.parts[part] = {.checksum = checksums.Total()};
  RETURN_IF_ERROR(SaveMeta(part, collection.request, std::move(meta)));
  return checksums;
}

absl::Status BackupWriter::CollectFiles(const std::string& part, Collection collection,
                                        backup::BackupMeta* meta) {
  Clock& clock = cluster_.clock();
  MonotonicTime next_checkpoint = clock.Now() + std::chrono::seconds(1);
  collection.tick = [&, keep_holding = collection.tick] {
    const MonotonicTime begin = clock.Now();
    if (begin < next_checkpoint) return keep_holding();
    // The stores report a failing bucket.
    const absl::Status saved = repository_.WriteCheckpoint(backup_, part, *meta);
    // Checkpoints grow with the backup, and are to take a small share of the time.
    next_checkpoint =
        clock.Now() + std::clamp<Duration>(50 * (clock.Now() - begin), std::chrono::seconds(2),
                                           std::chrono::minutes(10));
    return absl::IsAlreadyExists(saved) ? saved : keep_holding();
  };
  absl::Status status = Collect(&cluster_, collection, meta);
  has_files_ |= !meta->files().empty();
  if (!meta->files().empty()) repository_.WriteCheckpoint(backup_, part, *meta).IgnoreError();
  return status;
}

absl::Status BackupWriter::SaveMeta(const std::string& part, const backup::BackupRequest& request,
                                    backup::BackupMeta meta) {
  BackupPart& saved = backup_.parts[part];
  for (backup::File& file : *meta.mutable_files()) {
    saved.size += file.size();
    file.clear_table_metas();
  }
  if (request.is_raw_kv()) {
    backup::RawRange* range = meta.add_raw_ranges();
    range->set_start_key(request.start_key());
    range->set_end_key(request.end_key());
    range->set_cf(request.cf());
  }
  meta.clear_ranges();
  meta.set_cluster_id(backup_.cluster_id);
  meta.set_cluster_version(
      cluster_.rest().Read("/pd/api/v1/config/cluster-version").value_or("").dump());
  meta.set_br_version("tikv-ctl " + BuildVersion());
  meta.set_start_version(request.start_version());
  meta.set_is_raw_kv(request.is_raw_kv());
  meta.set_is_txn_kv(!request.is_raw_kv());
  meta.set_api_version(cluster_.api());
  meta.set_ddls("[]");
  ASSIGN_OR_RETURN(saved.meta_sha256, repository_.WriteMeta(backup_, part, meta));
  return absl::OkStatus();
}

}  // namespace tikv::client
