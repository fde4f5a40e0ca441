#include "backup/restore/restorer.h"

#include "backup/cluster/collector.h"
#include "backup/restore/file_loader.h"
#include "lib/base/status.h"
#include "protocol/backup.h"

namespace tikv::client {
namespace {

// Returns the first of so many consecutive ones.
absl::StatusOr<uint64_t> ReserveTimestamps(ClusterLink* cluster, size_t count) {
  pdpb::TsoRequest request;
  request.set_count(static_cast<uint32_t>(count));
  ASSIGN_OR_RETURN(const auto response, cluster->CallPd<pdpb::TsoResponse>("Tso", request));
  const pdpb::Timestamp& last = response.timestamp();
  return static_cast<uint64_t>((last.physical() << kLogicalBits) + last.logical()) - count + 1;
}

}  // namespace

absl::Status Restorer::LoadTxn(const RestorePlan& plan, const KeyMapping& keys) {
  RestoreState& state = claim_.state();
  // They are consecutive, so that no snapshot lies between two steps.  The last is the log's.
  if (claim_.partial() && state.commit_ts == 0) {
    ASSIGN_OR_RETURN(state.commit_ts, ReserveTimestamps(&cluster_, plan.steps.size() + 1));
  }
  total_bytes_ = done_bytes_ = 0;
  for (const RestoreStep& step : plan.steps) {
    if (!step.backup->parts.contains(step.part))
      return DataLoss("backup {} lacks its part {}", step.backup->name, step.part);
    if (step.until_ts > state.txn_ts) total_bytes_ += step.backup->parts.at(step.part).size;
  }
  for (size_t i = 0; i < plan.steps.size(); ++i) {
    const RestoreStep& step = plan.steps[i];
    if (IsLoaded(step)) continue;
    const uint64_t commit_ts = claim_.partial() ? state.commit_ts + i : 0;
    RETURN_IF_ERROR(Load(step, keys, commit_ts));
    if (step.backup->exact && !plan.Compares(step))
      RETURN_IF_ERROR(CountRecords(step, keys.Apply(step.ranges), commit_ts));
    if (step.checksum) RETURN_IF_ERROR(Compare(kTxnPart, plan.compared, *step.checksum));
    if (step.part == kTxnPart) state.txn_ts = step.until_ts;
    RETURN_IF_ERROR(claim_.Save());
  }
  return absl::OkStatus();
}

absl::Status Restorer::LoadLog(const RestorePlan& plan, const KeyMapping& keys, LogReader* log) {
  if (plan.log_rows.empty()) return absl::OkStatus();
  progress_.Begin("restoring the log", log->BytesOf(plan.log_rows.begin()->first, plan.log_ts));
  Checksum loaded;
  RETURN_IF_ERROR(LoadRows(plan, keys, log, [&](const LogRow& row) {
    const Checksum pair = Checksum::OfPair(row.key, row.value.value_or(""));
    loaded += pair;
    progress_.Advance(pair.bytes, pair.bytes);
    return absl::OkStatus();
  }));
  // In a partial restore, a key's rows replace each other.
  return claim_.partial() ? absl::OkStatus() : CompareLog(plan, loaded);
}

absl::Status Restorer::LoadRows(const RestorePlan& plan, const KeyMapping& keys, LogReader* log,
                                absl::FunctionRef<absl::Status(const LogRow&)> on_row) {
  const RestoreState& state = claim_.state();
  if (plan.log_rows.empty()) return absl::OkStatus();
  // From each of these keys on, rows count if they are above the timestamp.
  std::map<std::string, uint64_t, std::less<>> floors = {{"", UINT64_MAX}};
  for (const auto& [ts, ranges] : plan.log_rows) {
    for (const auto& [start, end] : ranges.ranges()) {
      floors[start] = ts;
      floors.emplace(end, UINT64_MAX);
    }
  }
  const uint64_t from_ts = plan.log_rows.begin()->first;
  RowLoader loader(
      &cluster_,
      {.fence = claim_.fence(),
       .commit_ts = claim_.partial() ? state.commit_ts + plan.steps.size() : 0,
       .rate_limit = rate_limit_,
       .batch_bytes = repository_.memory_limit() / 16,
       .small_writes = state.standby && cluster_.can_hand_over() ? &small_writes_ : nullptr});
  std::string key;
  RETURN_IF_ERROR(log->ReadRows(from_ts, plan.log_ts, [&](LogRow row) {
    if (row.commit_ts <= std::prev(floors.upper_bound(row.key))->second) return absl::OkStatus();
    row.key = key.assign(keys.new_prefix)
                  .append(row.key.substr(std::min(row.key.size(), keys.old_prefix.size())));
    RETURN_IF_ERROR(on_row(row));
    return loader.Add(row);
  }));
  return loader.Flush();
}

absl::Status Restorer::CompareLog(const RestorePlan& plan, const Checksum& expected) {
  Checksum total;
  for (const auto& [ts, ranges] : plan.log_rows) {
    const absl::StatusOr<Checksum> found = MeasureVersions(kTxnPart, ranges, ts, plan.log_ts);
    if (absl::IsOutOfRange(found.status())) {
      progress_.Note(
          "the log's versions are older than the safe point, so only their number was compared");
      return absl::OkStatus();
    }
    RETURN_IF_ERROR(found.status());
    total += *found;
  }
  if (total == expected) return absl::OkStatus();
  return DataLoss("checksum mismatch: the cluster has {} from the log, but should have {}",
                  total.Text(), expected.Text());
}

// A backup's kChangedPart comes before its kTxnPart.
bool Restorer::IsLoaded(const RestoreStep& step) const {
  const RestoreState& state = claim_.state();
  return step.until_ts <= state.txn_ts ||
         (step.part == kChangedPart && state.part == step.backup->parts.at(kTxnPart).meta_sha256);
}

absl::Status Restorer::LoadRaw(const Manifest& backup, const KeyMapping& keys) {
  const BackupPart& part = backup.parts.at(kRawPart);
  const RestoreStep step{&backup, kRawPart, RangeSet(keys.from), backup.ts, std::nullopt};
  done_bytes_ = 0;
  total_bytes_ = part.size;
  RETURN_IF_ERROR(Load(step, keys, 0));
  return claim_.partial() ? CountRecords(step, RangeSet(keys.to), 0)
                          : Compare(kRawPart, RangeSet::All(), part.checksum);
}

absl::Status Restorer::Load(const RestoreStep& step, const KeyMapping& keys, uint64_t commit_ts) {
  const Manifest& backup = *step.backup;
  const BackupPart& part = backup.parts.at(step.part);
  ASSIGN_OR_RETURN(const backup::BackupMeta meta, repository_.ReadMeta(backup, step.part));
  RestoreState& state = claim_.state();
  // A run of 0.1.0 has not counted its records.
  if (std::exchange(state.part, part.meta_sha256) != part.meta_sha256 || state.records == 0)
    state.loaded = state.records = 0;
  RETURN_IF_ERROR(claim_.Save());

  LoadPlan plan{
      .part = step.part, .groups = GroupFiles(meta, step.ranges), .rate_limit = rate_limit_};
  for (FileGroup& group : plan.groups) group.range = keys.Apply(group.range);
  *plan.download.mutable_storage_backend() = repository_.LocationOf(backup, step.part);
  *plan.download.mutable_cipher_info() = repository_.Cipher(backup);
  import_sstpb::RewriteRule& rule = *plan.download.mutable_rewrite_rule();
  // The files of a copy in the log go beyond its timestamp if a promotion has cut it.
  if (step.until_ts < backup.ts || backup.parent == kLogFolder)
    rule.set_ignore_after_timestamp(step.until_ts);
  rule.set_old_key_prefix(keys.old_prefix);
  rule.set_new_key_prefix(keys.new_prefix);
  rule.set_new_timestamp(commit_ts);
  if (claim_.partial() && cluster_.EncodesKeys(step.part))
    plan.download.set_request_type(import_sstpb::Keyspace);

  uint64_t left = 0;
  for (size_t i = state.loaded; i < plan.groups.size(); ++i) left += plan.groups[i].Size();
  if (state.loaded > 0) progress_.Note(fmt::format("resuming the {}", state.job));
  done_bytes_ += part.size;
  progress_.Begin(fmt::format("restoring {}/{}", backup.name, step.part), total_bytes_,
                  done_bytes_ - std::min(left, part.size));
  return LoadFiles(&cluster_, plan, &claim_, &progress_);
}

// Where no checksum is on record, the cluster must have as many records as the stores took from the
// files, whose SHA-256 they have checked.
absl::Status Restorer::CountRecords(const RestoreStep& step, const RangeSet& ranges,
                                    uint64_t commit_ts) {
  if (!cluster_.is_current()) return absl::OkStatus();
  absl::StatusOr<Checksum> found;
  if (step.part != kTxnPart || !step.backup->incremental()) {
    found = Measure(step.part, ranges);
  } else if (commit_ts != 0) {
    found = MeasureVersions(step.part, ranges, commit_ts - 1, commit_ts);
  } else {
    found = MeasureVersions(step.part, ranges, step.backup->parent_ts, step.until_ts);
  }
  if (absl::IsOutOfRange(found.status())) {
    progress_.Note(fmt::format(
        "GC has passed the versions from backup {}, so only its files' checksums were compared",
        step.backup->name));
    return absl::OkStatus();
  }
  const uint64_t expected = claim_.state().records;
  if (!found.ok() || found->keys == expected || MayHaveExpired(step.part, found->keys, expected))
    return found.status();
  return DataLoss("the cluster has {} records from backup {}, but should have {}", found->keys,
                  step.backup->name, expected);
}

absl::StatusOr<Checksum> Restorer::Measure(const std::string& part, const RangeSet& ranges) {
  ASSIGN_OR_RETURN(const uint64_t now, cluster_.Timestamp());
  return MeasureVersions(part, ranges, 0, now);
}

absl::StatusOr<Checksum> Restorer::MeasureVersions(const std::string& part, const RangeSet& ranges,
                                                   uint64_t after_ts, uint64_t ts) {
  Collection collection{
      .request = NewBackupRequest(cluster_, part, ts), .ranges = ranges, .progress = &progress_};
  collection.request.set_start_version(after_ts);
  collection.find_lookalikes = true;
  collection.headers.emplace_back(protocol::kAllVersionsHeader, "1");
  const absl::Status held =
      cluster_.HoldGc(kRestoreGcHolder, after_ts != 0 ? after_ts : ts, std::chrono::hours(24));
  const auto found = held.ok() ? ComputeChecksums(&cluster_, collection) : held;
  cluster_.ReleaseGc(kRestoreGcHolder);
  RETURN_IF_ERROR(found.status());
  return found->Total();
}

absl::StatusOr<Checksum> Restorer::MeasureRawKeys(const RangeSet& ranges, uint64_t horizon) {
  Collection collection{.request = NewBackupRequest(cluster_, kRawPart, 0),
                        .ranges = ranges,
                        .progress = &progress_,
                        .find_lookalikes = true};
  collection.headers.emplace_back(protocol::kExpiryHorizonHeader, std::to_string(horizon));
  ASSIGN_OR_RETURN(const ChecksumMap found, ComputeChecksums(&cluster_, collection));
  return found.Total();
}

absl::Status Restorer::Compare(const std::string& part, const RangeSet& ranges,
                               const Checksum& expected) {
  ASSIGN_OR_RETURN(const Checksum found, Measure(part, ranges));
  if (found == expected) return absl::OkStatus();
  // Expired keys stay until a compaction meets them.
  if (part == kRawPart && MeasureRawKeys(ranges, 1).value_or(found) == expected)
    return absl::OkStatus();
  if (MayHaveExpired(part, found.keys, expected.keys)) return absl::OkStatus();
  return DataLoss("checksum mismatch: the cluster has {}, but should have {}", found.Text(),
                  expected.Text());
}

bool Restorer::MayHaveExpired(const std::string& part, uint64_t found, uint64_t expected) {
  if (part != kRawPart || cluster_.api() == kvrpcpb::V1 || found >= expected) return false;
  progress_.Warn(
      fmt::format("{} of {} raw keys are not visible, as is expected of keys whose TTL has run "
                  "out; so only the files' checksums were compared",
                  expected - found, expected));
  return true;
}

}  // namespace tikv::client
