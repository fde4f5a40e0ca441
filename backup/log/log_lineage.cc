#include "backup/log/log_lineage.h"

#include "backup/cluster/collector.h"
#include "backup/cluster/history.h"
#include "backup/cluster/regions.h"
#include "lib/base/check.h"
#include "lib/base/status.h"
#include "protocol/backup.h"

namespace tikv::client {

NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(LogWriterRecord, location, writer, history,
                                                generation, begin_ts, ts, last_key, last_pair,
                                                last_commit_ts)

namespace {

KeyRange RangeOfLastKey(const LogWriterRecord& record) {
  const std::string key = Unhex(record.last_key).value_or("");
  return {key, key + '\0'};
}

}  // namespace

absl::Status LogLineage::Load() {
  ASSIGN_OR_RETURN(stored_, cluster_.items().Read(protocol::kLogWriterItem));
  if (!DecodeJson(stored_, &record_)) record_ = {};
  if (record_.location == location_ && record_.generation > generation_)
    return Aborted("another run has taken over");
  if (!has_saved_ || record_.location == location_) return absl::OkStatus();
  return stored_.empty() ? Aborted("the continuous backup was stopped, or PD has lost its record")
                         : Aborted("a run with another URL has taken over");
}

absl::Status LogLineage::Save() {
  record_.writer = writer_;
  std::string text = JsonText(record_);
  ASSIGN_OR_RETURN(
      const bool swapped,
      cluster_.items().Swap(protocol::kLogWriterItem, stored_, text,
                            {{protocol::kLogPositionItem, std::to_string(position_)}}));
  if (!swapped) return Unavailable("PD's record of the log has changed");
  stored_ = std::move(text);
  has_saved_ = true;
  return absl::OkStatus();
}

absl::Status LogLineage::CheckNoOtherLog() {
  constexpr uint64_t kMinute = uint64_t{60'000} << kLogicalBits;
  ASSIGN_OR_RETURN(const uint64_t now, cluster_.Timestamp());
  if (record_.location == location_ || record_.ts + kMinute < now) return absl::OkStatus();
  return FailedPrecondition(
      "the cluster has a continuous backup at another URL; end that with --stop");
}

absl::Status LogLineage::Resume(uint64_t ts) {
  CHECK_GE(ts, begin_ts());
  if (begin_ts() == 0 || record_.ts < ts)
    return OutOfRange("PD has no record of its end, as after --stop or a rollback of volumes");
  RETURN_IF_ERROR(CheckHistory());
  RETURN_IF_ERROR(StoresRestarted().status());
  RETURN_IF_ERROR(CheckLastRow());
  position_ = ts;
  return Save();
}

absl::Status LogLineage::CheckHistory() {
  ASSIGN_OR_RETURN(const std::string history, cluster_.items().Read(protocol::kHistoryItem));
  return history == record_.history ? absl::OkStatus()
                                    : OutOfRange("there was a recovery or a restore");
}

absl::Status LogLineage::Begin(uint64_t ts, const std::string& history) {
  RETURN_IF_ERROR(Load());
  record_ = {.location = location_,
             .history = history,
             .generation = generation_,
             .begin_ts = ts,
             .ts = ts};
  position_ = ts;
  RETURN_IF_ERROR(CheckHistory());
  return Save();
}

absl::Status LogLineage::Extend(const LogPiece& piece) {
  RETURN_IF_ERROR(CheckHistory());
  ASSIGN_OR_RETURN(const bool restarted, StoresRestarted());
  if (restarted) RETURN_IF_ERROR(CheckLastRow());
  next_position_ = piece.to_ts;
  // An earlier writer has come further, and its piece may yet arrive.
  if (piece.to_ts <= record_.ts) return Save();
  record_.ts = piece.to_ts;
  for (std::string_view rows = piece.rows; !rows.empty();) {
    ASSIGN_OR_RETURN(const LogRow row, LogRow::Take(&rows));
    if (!rows.empty()) continue;
    record_.last_key = Hex(row.key);
    record_.last_pair = row.value ? Checksum::OfPair(row.key, *row.value) : Checksum();
    record_.last_commit_ts = row.value ? row.commit_ts : 0;
  }
  for (const RangeNote& note : piece.ranges) {
    if (note.details.copied.Contains(RangeOfLastKey(record_))) record_.last_key.clear();
  }
  if (restarted) RETURN_IF_ERROR(CheckLastRow());
  return Save();
}

absl::Status LogLineage::Publish() {
  position_ = next_position_;
  return Save();
}

absl::StatusOr<bool> LogLineage::StoresRestarted() {
  ASSIGN_OR_RETURN(const std::vector<metapb::Store> stores, cluster_.Stores());
  std::map<uint64_t, int64_t> starts;
  for (const metapb::Store& store : stores) starts[store.id()] = store.start_timestamp();
  return std::exchange(store_starts_, starts) != starts;
}

absl::StatusOr<bool> LogLineage::HasLastRow() {
  const KeyRange key = RangeOfLastKey(record_);
  ASSIGN_OR_RETURN(const ChecksumMap found,
                   ComputeChecksums(&cluster_, {NewBackupRequest(cluster_, kTxnPart, record_.ts),
                                                RangeSet(key)}));
  if (found.Total() != record_.last_pair) return false;
  if (record_.last_commit_ts == 0) return true;
  // The row may have repeated the value before it.  A closed keyspace, for one, refuses this read.
  const absl::StatusOr<uint64_t> commit_ts = CommitTimestampOf(&cluster_, key.start, record_.ts);
  if (absl::IsUnavailable(commit_ts.status())) return commit_ts.status();
  return commit_ts.value_or(record_.last_commit_ts) == record_.last_commit_ts;
}

absl::Status LogLineage::CheckLastRow() {
  if (record_.last_key.empty()) return absl::OkStatus();
  ASSIGN_OR_RETURN(const bool present, HasLastRow());
  if (present) return absl::OkStatus();
  BackupDetails since;
  ASSIGN_OR_RETURN(since.changes, RangeChangesAfter(&cluster_, record_.ts));
  if (since.ChangedAfter(record_.ts).Contains(RangeOfLastKey(record_))) return absl::OkStatus();
  // Watches and standbys must not go on either.
  RETURN_IF_ERROR(cluster_.items()
                      .Swap(protocol::kHistoryItem, record_.history,
                            NewEpoch(&cluster_, "rollback", record_.ts).Encode())
                      .status());
  return OutOfRange("the cluster lacks its last row, as after a rollback of the stores' volumes");
}

}  // namespace tikv::client
