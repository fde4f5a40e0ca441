#include "backup/log/log_lineage.h"

#include "backup/cluster/collector.h"
#include "backup/cluster/history.h"
#include "backup/cluster/regions.h"
#include "lib/base/check.h"
#include "lib/base/status.h"
#include "protocol/backup.h"

namespace tikv::client {
namespace {

KeyRange RangeOfHexKey(const std::string& hex) {
  const std::string key = Unhex(hex).value_or("");
  return {key, key + '\0'};
}

}  // namespace

absl::Status LogLineage::Load() {
  ASSIGN_OR_RETURN(stored_, cluster_.items().Read(protocol::kLogWriterItem));
  if (!DecodeJson(stored_, &record_)) record_ = {};
  if (record_.location == location_ && record_.generation > generation_)
    return Aborted("another run has taken over{}",
                   has_saved_ ? ""
                              : ", or the folder lacks this cluster's promotion: check that it is "
                                "mounted, and if it is lost for good, run this with --stop first");
  if (!has_saved_ || record_.location == location_) return absl::OkStatus();
  return stored_.empty() ? Aborted("the continuous backup was stopped, or PD has lost its record")
                         : Aborted("a run with another URL has taken over");
}

absl::Status LogLineage::Save() {
  record_.writer = writer_;
  std::string text = JsonText(record_);
  std::map<std::string_view, std::string> also = {
      {protocol::kLogPositionItem, std::to_string(position_)}};
  // What PD has about the backups is then from another folder, or from an earlier tenure.
  if (LogWriterRecord earlier; !DecodeJson(stored_, &earlier) ||
                               earlier.location != record_.location ||
                               earlier.generation != record_.generation)
    also[protocol::kLogCoverageItem] = "";
  ASSIGN_OR_RETURN(const bool swapped,
                   cluster_.items().Swap(protocol::kLogWriterItem, stored_, text, also));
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
      "the cluster has a continuous backup at another URL: use that one, or end it with --stop");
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
  std::optional<LogRow> last, last_put;
  for (std::string_view rows = piece.rows; !rows.empty();) {
    ASSIGN_OR_RETURN(last, LogRow::Take(&rows));
    if (last->value) last_put = last;
  }
  if (last) {
    record_.last_key = Hex(last->key);
    record_.last_pair = last->value ? Checksum::OfPair(last->key, *last->value) : Checksum();
  }
  if (last_put) {
    record_.put_key = Hex(last_put->key);
    record_.put_ts = last_put->commit_ts;
  }
  for (const RangeNote& note : piece.ranges) {
    for (std::string* key : {&record_.last_key, &record_.put_key}) {
      if (note.details.copied.Contains(RangeOfHexKey(*key))) key->clear();
    }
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

absl::StatusOr<std::vector<std::string>> LogLineage::FindLostRows() {
  std::vector<std::string> lost;
  if (!record_.last_key.empty()) {
    ASSIGN_OR_RETURN(const ChecksumMap found,
                     ComputeChecksums(&cluster_, {NewBackupRequest(cluster_, kTxnPart, record_.ts),
                                                  RangeSet(RangeOfHexKey(record_.last_key))}));
    if (found.Total() != record_.last_pair) lost.push_back(record_.last_key);
  }
  if (record_.put_key.empty()) return lost;
  // A refusal, as below the safe point or in a closed keyspace, proves nothing.
  const absl::StatusOr<uint64_t> commit_ts =
      CommitTimestampOf(&cluster_, RangeOfHexKey(record_.put_key).start, record_.put_ts);
  if (absl::IsUnavailable(commit_ts.status())) return commit_ts.status();
  if (commit_ts.ok() && *commit_ts != record_.put_ts) lost.push_back(record_.put_key);
  return lost;
}

absl::Status LogLineage::CheckLastRow() {
  ASSIGN_OR_RETURN(const std::vector<std::string> lost, FindLostRows());
  if (lost.empty()) return absl::OkStatus();
  BackupDetails since;
  ASSIGN_OR_RETURN(since.changes, RangeChangesAfter(&cluster_, record_.ts));
  const RangeSet changed = since.ChangedAfter(record_.ts);
  if (std::ranges::all_of(lost,
                          [&](const auto& key) { return changed.Contains(RangeOfHexKey(key)); }))
    return absl::OkStatus();
  // Watches and standbys must not go on either.
  RETURN_IF_ERROR(cluster_.items()
                      .Swap(protocol::kHistoryItem, record_.history,
                            NewEpoch(&cluster_, "rollback", record_.ts).Encode())
                      .status());
  return OutOfRange("the cluster lacks its last row, as after a rollback of the stores' volumes");
}

}  // namespace tikv::client
