#include "backup/restore/restore.h"

#include <algorithm>

#include "backup/cluster/collector.h"
#include "backup/cluster/history.h"
#include "backup/settings/access_restorer.h"
#include "backup/settings/keyspaces.h"
#include "backup/settings/settings.h"
#include "lib/base/bytes.h"
#include "lib/base/status.h"
#include "protocol/backup.h"
#include "protocol/keyspace.h"
#include "protocol/reason.h"

namespace tikv::client {
namespace {

absl::Status CheckTarget(const ClusterLink& cluster, const std::string& api_version) {
  if (!cluster.has_extensions())
    return FailedPrecondition(
        "the stores are upstream TiKV's or too old; restore into those with br");
  const std::string& own = kvrpcpb::APIVersion_Name(cluster.api());
  if (own == api_version) return absl::OkStatus();
  return FailedPrecondition(
      "the data has API version {}, but the cluster has {}: see storage.api-version and "
      "storage.enable-ttl",
      api_version, own);
}

// A deletion or a lock counts, because it would hide what is restored.
absl::StatusOr<bool> HasData(ClusterLink* cluster) {
  ASSIGN_OR_RETURN(const bool raw, FindsData(cluster, {NewBackupRequest(*cluster, kRawPart, 0)}));
  if (raw || cluster->api() == kvrpcpb::V1TTL) return raw;
  if (cluster->is_current()) {
    ASSIGN_OR_RETURN(const bool locked, HasRecords(cluster, "lock", {}));
    if (locked) return true;
  }
  if (cluster->is_current() || cluster->api() == kvrpcpb::V1)
    return HasRecords(cluster, "write", {});
  ASSIGN_OR_RETURN(const uint64_t now, cluster->Timestamp());
  return FindsData(cluster, {NewBackupRequest(*cluster, kTxnPart, now)});
}

absl::Status CheckRangeEmpty(ClusterLink* cluster, const std::string& part, const KeyRange& range) {
  if (part == kTxnPart) {
    ASSIGN_OR_RETURN(const bool locked, HasRecords(cluster, "lock", range));
    if (locked) return FailedPrecondition("the destination has locks; see `tikv-ctl locks --help`");
  }
  ASSIGN_OR_RETURN(const uint64_t now, cluster->Timestamp());
  Collection search{NewBackupRequest(*cluster, part, now), RangeSet(range)};
  search.headers.emplace_back(protocol::kRefuseRawKeysHeader, "1");
  ASSIGN_OR_RETURN(const bool found, FindsData(cluster, search));
  if (!found) return absl::OkStatus();
  return FailedPrecondition(
      "the destination is not empty: delete its {} keys, or choose another with --to-prefix or "
      "--to-keyspace",
      part == kRawPart ? "raw" : "transactional");
}

absl::StatusOr<uint32_t> IdOf(const nlohmann::json& keyspace) {
  const nlohmann::json& id = MemberOf(keyspace, "id");
  if (!id.is_number_unsigned()) return DataLoss("a keyspace has no id");
  return id.get<uint32_t>();
}

class RestoreRun {
 public:
  RestoreRun(ClusterLink* cluster, Repository* repository, RestoreClaim* claim,
             const RestoreOptions* options, Progress* progress)
      : cluster_(*cluster),
        repository_(*repository),
        claim_(*claim),
        options_(*options),
        progress_(*progress),
        restorer_(cluster, repository, claim, options->rate_limit, progress) {
    if (options_.source.has_txn) keys_[kTxnPart];
    if (options_.source.raw != nullptr) keys_[kRawPart];
  }

  absl::StatusOr<RestoreResult> Run() {
    for (const Manifest* backup : options_.source.Backups())
      RETURN_IF_ERROR(repository_.CheckPresent(*backup));
    RETURN_IF_ERROR(ReadLog());
    ASSIGN_OR_RETURN(
        settings_, RecordedSettings::Read(&repository_, options_.source, notes_, options_.access));
    RETURN_IF_ERROR(CheckAccess());
    if (options_.clear) {
      RETURN_IF_ERROR(PrepareReload());
    } else if (!options_.selection && !(options_.standby && claim_.state().unfinished())) {
      RETURN_IF_ERROR(CheckKeyspacesFit(&cluster_, settings_.keyspaces));
      if (options_.standby) RETURN_IF_ERROR(CheckNoOtherKeyspaces(&cluster_, settings_.keyspaces));
    }
    RETURN_IF_ERROR(options_.selection
                        ? ClaimSelection(*options_.selection)
                        : ClaimCluster(&cluster_, Job(), base_.api_version, &claim_));
    const absl::Status status = options_.selection ? FillSelection() : FillCluster();
    if (status.ok()) return result_;
    if (absl::Status claimed = claim_.Check(); absl::IsAborted(claimed)) return claimed;
    return Aborted(
        "{}\nThe {} is incomplete. The same command resumes the restore, and --abort gives it up.",
        Message(status), options_.selection ? "destination" : "cluster");
  }

 private:
  absl::Status ReadLog() {
    if (options_.source.log_ts == 0) return absl::OkStatus();
    if (!cluster_.is_current())
      return FailedPrecondition(
          "restoring the log needs the cluster format of 0.2.0; see `tikv-ctl format`, or choose a "
          "backup with --name");
    ASSIGN_OR_RETURN(notes_, log_.ReadNotes(point_.ts, options_.source.log_ts));
    const auto has_raw_keys = [](const SettingsNote& note) {
      return note.settings.contains(kRawKeysSetting);
    };
    if (options_.source.raw == nullptr && !options_.selection && !options_.standby &&
        std::ranges::any_of(notes_.settings, has_raw_keys))
      progress_.Warn("the cluster had raw keys too, which are not in the log and are not restored");
    for (const RangeNote& note : notes_.ranges)
      RETURN_IF_ERROR(repository_.CheckPresent(note.copy));
    return absl::OkStatus();
  }

  // Since the epoch that this cluster has its data from.
  absl::StatusOr<bool> SourceWasRecovered() {
    ASSIGN_OR_RETURN(protocol::HistoryEpoch own, ReadEpoch(&cluster_));
    if (claim_.state().follows())
      own = protocol::HistoryEpoch::Decode(claim_.standby().source_epoch, 0);
    const protocol::HistoryEpoch source = SourceEpoch();
    std::vector<std::string> newest_first = {source.id};
    for (const auto& ancestor : source.ancestors) newest_first.push_back(ancestor.id);
    return std::any_of(newest_first.begin(), std::ranges::find(newest_first, own.id), IsRecovery);
  }

  absl::Status PrepareReload() {
    ASSIGN_OR_RETURN(const bool after_recovery, SourceWasRecovered());
    RETURN_IF_ERROR(CheckSameKeyspaceIds(
        &cluster_, settings_.keyspaces,
        {.after_recovery = after_recovery, .is_standby = claim_.state().follows()}));
    StandbyState unused;
    return claim_.state().fenced() ? absl::OkStatus()
                                   : AdoptOwnSettings(claim_, &unused, &progress_);
  }

  absl::Status CheckAccess() {
    AccessRestorer access(&cluster_, &progress_);
    const bool is_source =
        cluster_.id() == base_.cluster_id || cluster_.id() == options_.source.primary;
    if (options_.selection)
      return is_source ? absl::OkStatus() : access.CheckProtects(settings_.access);
    const RestoreState& earlier = claim_.state();
    const bool had_grants = is_source || (earlier.source == base_.cluster_id &&
                                          (earlier.finished() || !earlier.part.empty()));
    if (had_grants && options_.access == AccessChoice::kRestore && !options_.standby)
      RETURN_IF_ERROR(access.Withhold(&settings_.access, /*also_mode=*/false));
    return access.Check(settings_.access);
  }

  RestoreState Job() const {
    const RestoreSource& source = options_.source;
    std::string what = base_.Folder();
    if (source.Backups().size() > point_.chain.size()) what += " and " + source.raw->name;
    if (keys_.size() < base_.parts.size()) what += "/" + keys_.begin()->first;
    if (options_.selection) what = options_.selection->Text() + " from " + what;
    RestoreState job{.phase = options_.clear ? RestorePhase::kClearing : RestorePhase::kLoading,
                     .job = fmt::format("restore of {} to {}", what, TimeText(source.TxnTime())),
                     .request = options_.request,
                     .source = base_.cluster_id,
                     .generation = source.generation,
                     .primary = source.primary,
                     .ts = source.Time(),
                     .log_ts = source.log_ts,
                     .backup_ts = source.log_ts == 0 ? 0 : point_.ts};
    const RestoreState& earlier = claim_.state();
    if (options_.standby) {
      job.standby.emplace().reloads_former_primary = earlier.standby && earlier.fenced()
                                                         ? earlier.standby->HasFormerEtcdKeys()
                                                         : options_.clear;
    }
    // A standby of the same source that cannot resume its first load has nothing to lose.
    if (options_.standby && earlier.standby && earlier.fenced() && !earlier.follows() &&
        !earlier.aborted() && !claim_.CanResume(job))
      job.phase = RestorePhase::kClearing;
    protocol::HistoryEpoch epoch = NewEpoch(&cluster_, "restore", source.Time());
    if (source.has_txn && !options_.standby)
      epoch.Inherit(SourceEpoch(), source.TxnTime(), /*closed=*/false);
    job.history = epoch.Encode();
    return job;
  }

  protocol::HistoryEpoch SourceEpoch() const {
    return notes_.epoch.empty() ? point_.chain.back()->Epoch()
                                : protocol::HistoryEpoch::Decode(notes_.epoch, 0);
  }

  absl::Status ClaimSelection(const KeySelection& selection) {
    RETURN_IF_ERROR(CheckTarget(cluster_, base_.api_version));
    if (!cluster_.is_current())
      return FailedPrecondition(
          "a partial restore needs the cluster format of 0.2.0; see `tikv-ctl format`");
    RestoreState job = Job();
    if (claim_.state().unfinished() && !claim_.CanResume(job))
      return FailedPrecondition("the {} is unfinished: {}give it up with --abort",
                                claim_.state().job,
                                claim_.state().aborted() ? "" : "repeat its command, or ");
    RETURN_IF_ERROR(cluster_.api() == kvrpcpb::V2 ? MapKeyspace(selection) : MapPrefix(selection));
    for (const auto& [part, keys] : keys_) job.destinations[part] = RangeSet(keys.to);
    if (keys_.contains(kTxnPart)) {
      ASSIGN_OR_RETURN(job.had_versions, HasRecords(&cluster_, "write", keys_.at(kTxnPart).to));
    }
    return claim_.Acquire(job, [this] {
      for (const auto& [part, keys] : keys_)
        RETURN_IF_ERROR(CheckRangeEmpty(&cluster_, part, keys.to));
      return absl::OkStatus();
    });
  }

  absl::Status MapPrefix(const KeySelection& selection) {
    if (!selection.to_keyspace.empty()) return InvalidArgument("keyspaces need API V2");
    if (keys_.size() > 1 && options_.source.raw->parts.at(kRawPart).size == 0)
      keys_.erase(kRawPart);
    if (keys_.size() > 1)
      return InvalidArgument(
          "there are backups of both raw and transactional data; choose with --only");
    keys_.begin()->second =
        KeyMapping::Of(selection.prefix, selection.to_prefix, selection.range, 0);
    return absl::OkStatus();
  }

  absl::Status MapKeyspace(const KeySelection& selection) {
    const auto or_default = [](const std::string& name) { return name.empty() ? "DEFAULT" : name; };
    const std::string name = or_default(selection.keyspace);
    const nlohmann::json& all = settings_.keyspaces;
    const auto from = std::find_if(all.begin(), all.end(), [&](const nlohmann::json& keyspace) {
      return MemberOf(keyspace, "name") == name && !IsBeingPurged(keyspace);
    });
    if (from == all.end()) return NotFound("the backup has no keyspace {}", Printable(name));
    ASSIGN_OR_RETURN(const nlohmann::json to,
                     FindOrCreateKeyspace(&cluster_, or_default(selection.to_keyspace), *from,
                                          settings_.settings));
    if (const std::string state = CellOf(MemberOf(to, "state"));
        state != "ENABLED" && state != "DISABLED")
      return FailedPrecondition("the destination's state is {}; choose another with --to-keyspace",
                                state);
    ASSIGN_OR_RETURN(const uint32_t old_id, IdOf(*from));
    ASSIGN_OR_RETURN(const uint32_t new_id, IdOf(to));
    for (auto& [part, keys] : keys_) {
      const char mode = part == kRawPart ? protocol::kRawKeyMode : protocol::kTxnKeyMode;
      keys = KeyMapping::Of(protocol::KeyspacePrefix(mode, old_id) + selection.prefix,
                            protocol::KeyspacePrefix(mode, new_id) + selection.to_prefix,
                            selection.range, protocol::kKeyspacePrefixBytes);
    }
    return absl::OkStatus();
  }

  absl::Status FillSelection() {
    ASSIGN_OR_RETURN(const RestorePlan plan, Plan());
    if (!claim_.state().sealed()) RETURN_IF_ERROR(Load(plan));
    for (const auto& [part, keys] : keys_) {
      ASSIGN_OR_RETURN(const Checksum found, restorer_.Measure(part, RangeSet(keys.to)));
      result_.keys += found.keys;
    }
    RecordWarnings();
    return claim_.Finish();
  }

  absl::Status FillCluster() {
    ASSIGN_OR_RETURN(const RestorePlan plan, Plan());
    if (claim_.state().sealed()) {
      RecordWarnings();
      return claim_.Finish();
    }
    RETURN_IF_ERROR(AnnounceTransactions());
    // Settings come first, so that the data is loaded where it belongs, and is protected even if
    // the restore is given up.
    RETURN_IF_ERROR(options_.standby ? FollowSettings() : settings_.Fill(claim_, &progress_));
    RETURN_IF_ERROR(cluster_.RaiseTimestamp(options_.source.Time()));
    RETURN_IF_ERROR(Load(plan));
    std::erase_if(changes_,
                  [&](const auto& change) { return change.end_ts <= plan.history_start_ts; });
    RETURN_IF_ERROR(InheritChanges(&cluster_, changes_, options_.source.TxnTime()));
    RETURN_IF_ERROR(WarnOfUnlistedKeyspaces());
    if (options_.standby) return OpenForReads(plan);
    RecordWarnings();
    return OpenCluster(&cluster_, plan.history_start_ts, &claim_);
  }

  absl::Status WarnOfUnlistedKeyspaces() {
    ASSIGN_OR_RETURN(const bool found, HasUnlistedKeyspaces(&cluster_));
    if (!found) return absl::OkStatus();
    const std::string fact =
        "the backup has data of keyspaces that it does not list, as after a rebuild of PD";
    if (options_.standby) {  // A warning would be repeated at the promotion, when they may be back.
      progress_.Note(fact + ": run `restore --settings-only` on the primary");
    } else {
      progress_.Warn(fact +
                     ". A new keyspace could get that data, so first bring them back with "
                     "--settings-only and another --time");
    }
    return absl::OkStatus();
  }

  // Before the splits for grants, rules and raw data, since no fenced region can be repaired.
  absl::Status AnnounceTransactions() {
    const auto has_versions = [](const Manifest* backup) {
      return backup->parts.contains(kTxnPart) && backup->parts.at(kTxnPart).size > 0;
    };
    if (!cluster_.separates_kinds() || !options_.source.has_txn ||
        std::ranges::none_of(point_.chain, has_versions))
      return absl::OkStatus();
    const std::string path = std::string(protocol::kKeyKindsPath) + "/txn";
    return cluster_.rest().Call("POST", path, nlohmann::json::object()).status();
  }

  // The newest of them, since the log may end here.
  absl::Status FollowSettings() {
    StandbyState& state = claim_.standby();
    state.without_access = options_.access == AccessChoice::kSkip;
    if (notes_.settings.empty() || notes_.settings.back().ts <= notes_.to_ts)
      return settings_.Follow(claim_, &state, &progress_);
    RecordedSettings newest = RecordedSettings::Of(notes_.settings.back());
    newest.keyspaces = MergeKeyspaces(settings_.keyspaces, newest.keyspaces);
    return newest.Follow(claim_, &state, &progress_);
  }

  absl::Status OpenForReads(const RestorePlan& plan) {
    RETURN_IF_ERROR(RaiseSafePoints(&cluster_, plan.history_start_ts));
    RestoreState& state = claim_.state();
    state.warnings = progress_.Warnings();
    state.inexact = Coarsened(plan.inexact);
    StandbyState& standby = claim_.standby();
    standby.position = standby.pending_ts = options_.source.TxnTime();
    standby.source_epoch = SourceEpoch().Encode();
    if (const Manifest* raw = options_.source.raw) {
      standby.raw_ts = raw->ts;
      standby.source_has_raw |= raw->parts.at(kRawPart).size > 0;
    }
    state.MoveTo(RestorePhase::kFollowing);
    return claim_.Save();
  }

  // They are saved with the seal.  A run that finds it skips the steps that warn, and repeats them.
  void RecordWarnings() {
    constexpr size_t kMaxRangeBytes = 64 << 10;
    RestoreState& state = claim_.state();
    if (state.sealed()) {
      if (!state.warnings.empty()) progress_.Warn(state.warnings);
      return;
    }
    WarnOfInexact(result_.inexact, &progress_);
    if (claim_.partial() && result_.keys == 0)
      progress_.Warn("the backup has no such keys at that time");
    state.warnings = progress_.Warnings();
    if (JsonText(RangesJson(result_.inexact)).size() <= kMaxRangeBytes)
      state.inexact = result_.inexact;
  }

  // Those that ran before the last backup or piece was complete.
  void WarnOfLaterImports() {
    const uint64_t ts = options_.source.TxnTime();
    const auto is_later = [&](const protocol::RangeChange& change) {
      return !change.deletion && change.end_ts > ts &&
             !keys_.at(kTxnPart).from.Within({change.start, change.end}).empty();
    };
    const auto first = std::ranges::find_if(changes_, is_later);
    if (first == changes_.end() || options_.standby) return;
    progress_.Warn(
        fmt::format("an import at key \"{}\" ended after that time; if it has given its rows an "
                    "earlier timestamp, some may be restored",
                    Printable(first->start)));
  }

  absl::StatusOr<RestorePlan> Plan() {
    if (const Manifest* raw = options_.source.raw; keys_.contains(kRawPart)) {
      ASSIGN_OR_RETURN(const BackupDetails details, repository_.ReadDetails(*raw));
      result_.inexact = details.incomplete.Intersection(RangeSet(keys_.at(kRawPart).from));
    }
    if (!options_.source.has_txn) return RestorePlan();
    ASSIGN_OR_RETURN(const auto details, repository_.ReadDetails(point_.chain));
    for (const BackupDetails& one : details)
      changes_.insert(changes_.end(), one.changes.begin(), one.changes.end());
    for (const RangeNote& note : notes_.ranges)
      changes_.insert(changes_.end(), note.details.changes.begin(), note.details.changes.end());
    WarnOfLaterImports();
    RestorePlan plan = RestorePlan::Of(point_, details, keys_.at(kTxnPart), notes_);
    for (const auto& [start, end] : plan.inexact.ranges()) result_.inexact.Add({start, end});
    return plan;
  }

  // Raw data comes first: older stores would count the long values of transactions as raw keys.
  absl::Status Load(const RestorePlan& plan) {
    if (const Manifest* raw = options_.source.raw;
        keys_.contains(kRawPart) && !claim_.state().raw_done) {
      if (raw->ts != options_.source.TxnTime() && raw->parts.at(kRawPart).size > 0)
        progress_.Note(
            fmt::format("raw data has no history, and is restored as of {}", TimeText(raw->ts)));
      RETURN_IF_ERROR(restorer_.LoadRaw(*raw, keys_.at(kRawPart)));
      claim_.state().raw_done = true;
    }
    if (plan.steps.empty()) return absl::OkStatus();
    RETURN_IF_ERROR(restorer_.LoadTxn(plan, keys_.at(kTxnPart)));
    return restorer_.LoadLog(plan, keys_.at(kTxnPart), &log_);
  }

  ClusterLink& cluster_;
  Repository& repository_;
  RestoreClaim& claim_;
  const RestoreOptions& options_;
  const RestorePoint& point_ = options_.source.point;
  const Manifest& base_ = *point_.chain.front();
  Progress& progress_;
  Restorer restorer_;
  LogReader log_{&repository_, base_.cluster_id, options_.source.generation};
  LogPiece notes_;
  RecordedSettings settings_;
  std::map<std::string, KeyMapping> keys_;      // By part.
  std::vector<protocol::RangeChange> changes_;  // Of the source.
  RestoreResult result_;
};

}  // namespace

std::string KeySelection::Text() const {
  const auto quoted = [](const std::string& key) { return '"' + Printable(key) + '"'; };
  std::string text = "the keys";
  if (!prefix.empty()) text += " with prefix " + quoted(prefix);
  if (!range.start.empty()) text += " from " + quoted(range.start);
  if (!range.end.empty()) text += " before " + quoted(range.end);
  if (!keyspace.empty()) text += " of keyspace " + quoted(keyspace);
  if (to_prefix != prefix) text += " under prefix " + quoted(to_prefix);
  if (to_keyspace != keyspace) text += " into keyspace " + quoted(to_keyspace);
  return text;
}

absl::StatusOr<RestoreResult> Restore(ClusterLink* cluster, Repository* repository,
                                      RestoreClaim* claim, const RestoreOptions& options,
                                      Progress* progress) {
  return RestoreRun(cluster, repository, claim, &options, progress).Run();
}

absl::Status ClaimCluster(ClusterLink* cluster, RestoreState job, const std::string& api_version,
                          RestoreClaim* claim) {
  RETURN_IF_ERROR(CheckTarget(*cluster, api_version));
  job.destinations[kTxnPart] = RangeSet::All();
  const RestoreState earlier = claim->state();
  return claim->Acquire(job, [&]() -> absl::Status {
    ASSIGN_OR_RETURN(const bool has_data, HasData(cluster));
    if (!has_data) return absl::OkStatus();
    if (earlier.finished() && earlier.job == job.job && earlier.ts == job.ts)
      return protocol::WithReason(
          protocol::Reasons::CLUSTER_HAS_DATA,
          AlreadyExists("the cluster has data: the {} has finished already", job.job));
    return protocol::WithReason(
        protocol::Reasons::CLUSTER_HAS_DATA,
        FailedPrecondition("the cluster has data{}; use a new cluster",
                           earlier.unfinished() ? " from the unfinished " + earlier.job : ""));
  });
}

absl::Status OpenCluster(ClusterLink* cluster, uint64_t history_start_ts, RestoreClaim* claim) {
  RETURN_IF_ERROR(claim->Check());
  if (history_start_ts != 0) RETURN_IF_ERROR(RaiseSafePoints(cluster, history_start_ts));
  return claim->Finish();
}

void WarnOfInexact(const RangeSet& ranges, Progress* progress) {
  for (const auto& [start, end] : ranges.ranges()) {
    progress->Warn(
        fmt::format("the range [\"{}\", \"{}\") may lack writes: it was deleted before a backup "
                    "had them, or was being restored",
                    Printable(start), Printable(end)));
  }
}

}  // namespace tikv::client
