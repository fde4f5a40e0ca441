#include "client/backup/restore.h"

#include "client/backup/collector.h"
#include "client/backup/file_loader.h"
#include "lib/base/status.h"
#include "lib/objstore/backup_protocol.h"

namespace tikv::client {

NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(RestoreState, job, source, ts, txn_ts, part, loaded, finished)

namespace {

constexpr char kKeyspacesPath[] = "/pd/api/v2/keyspaces";

// A state that was recorded after the point may be the very mistake that the restore is to undo.
nlohmann::json KeyspacesAt(const RestorePoint& point) {
  nlohmann::json keyspaces = point.chain.back()->keyspaces;
  if (point.ts == point.chain.back()->ts) return keyspaces;
  std::map<nlohmann::json, nlohmann::json> earlier;
  for (const nlohmann::json& keyspace : point.chain[point.chain.size() - 2]->keyspaces)
    earlier[MemberOf(keyspace, "id")] = MemberOf(keyspace, "state");
  for (nlohmann::json& keyspace : keyspaces) {
    if (keyspace.is_object())
      keyspace["state"] = earlier.try_emplace(MemberOf(keyspace, "id"), "ENABLED").first->second;
  }
  return keyspaces;
}

// The keys in a backup begin with the id of their keyspace, so the id must stay.
absl::Status RestoreKeyspace(const PdApi& pd, const nlohmann::json& wanted) {
  const std::string name = CellOf(MemberOf(wanted, "name"));
  const std::string path = fmt::format("{}/{}", kKeyspacesPath, http::PercentEncode(name));
  absl::StatusOr<nlohmann::json> found = pd.Read(path);
  if (!found.ok()) found = pd.Call("POST", std::string(kKeyspacesPath) + "/id", wanted);
  if (!found.ok() || MemberOf(*found, "id") != MemberOf(wanted, "id")) {
    return FailedPrecondition("cannot create keyspace {} with id {}: {}", name,
                              CellOf(MemberOf(wanted, "id")),
                              found.ok() ? "it exists with another id" : Message(found.status()));
  }
  // A keyspace passes through its states in this order.  PD refuses those that it has left behind.
  for (const char* state : {"ENABLED", "DISABLED", "ARCHIVED", "TOMBSTONE"}) {
    if (MemberOf(*found, "state") == MemberOf(wanted, "state")) break;
    const auto changed = pd.Call("PUT", path + "/state", {{"state", state}});
    if (changed.ok()) found = changed;
    if (absl::IsUnavailable(changed.status()) || MemberOf(wanted, "state") == state)
      return changed.status();
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<RestoreState> RestoreState::Read(ClusterLink* cluster) {
  ASSIGN_OR_RETURN(const std::string text, cluster->ReadItem(objstore::kRestoreItem));
  try {
    return text.empty() ? RestoreState() : nlohmann::json::parse(text).get<RestoreState>();
  } catch (const nlohmann::json::exception&) {
    return DataLoss("PD's record {}{} is damaged", objstore::kBackupConfigPath,
                    objstore::kRestoreItem);
  }
}

absl::Status Restorer::Save() {
  return cluster_.WriteItem(objstore::kRestoreItem, nlohmann::json(state_).dump());
}

absl::Status Restorer::Begin(const RestoreState& job, const std::string& api_version) {
  if (!cluster_.has_extensions())
    return FailedPrecondition(
        "the stores are upstream TiKV's or too old; restore into those with br");
  if (const std::string& own = kvrpcpb::APIVersion_Name(cluster_.api()); own != api_version) {
    return FailedPrecondition(
        "the data has API version {}, but the cluster has {}: see storage.api-version and "
        "storage.enable-ttl",
        api_version, own);
  }
  ASSIGN_OR_RETURN(state_, RestoreState::Read(&cluster_));
  const bool same = state_.job == job.job && state_.ts == job.ts;
  if (same && !state_.finished) return absl::OkStatus();
  ASSIGN_OR_RETURN(const bool has_data, HasData());
  if (has_data && same)
    return AlreadyExists("the cluster has data: the {} has finished already", job.job);
  if (has_data) {
    const bool partial = !state_.job.empty() && !state_.finished;
    return FailedPrecondition("the cluster has data{}; use a new cluster",
                              partial ? " from the unfinished " + state_.job : "");
  }
  state_ = job;
  return Save();
}

absl::StatusOr<bool> Restorer::HasData() {
  ASSIGN_OR_RETURN(const bool raw, FindsData(&cluster_, NewBackupRequest(cluster_, kRawPart, 0)));
  if (raw || cluster_.api() == kvrpcpb::V1TTL) return raw;
  // A deletion counts, because it would hide what is restored.
  if (cluster_.api() == kvrpcpb::V1) return HasWriteRecords(&cluster_);
  ASSIGN_OR_RETURN(const uint64_t now, cluster_.Timestamp());
  return FindsData(&cluster_, NewBackupRequest(cluster_, kTxnPart, now));
}

absl::Status Restorer::Prepare(const nlohmann::json& keyspaces, uint64_t ts) {
  for (const nlohmann::json& keyspace : keyspaces)
    RETURN_IF_ERROR(RestoreKeyspace(cluster_.rest(), keyspace));
  total_bytes_ = done_bytes_ = 0;
  return cluster_.RaiseTimestamp(ts);
}

absl::Status Restorer::LoadTxn(const RestorePoint& point) {
  RETURN_IF_ERROR(Prepare(KeyspacesAt(point), point.ts));
  Chain left;
  const Manifest* last_known = nullptr;  // The last whose checksum is that of a state on the way.
  for (const Manifest* backup : point.chain) {
    if (!backup->parts.contains(kTxnPart))
      return DataLoss("backup {} has no transactional data", backup->name);
    if (std::min(backup->ts, point.ts) <= state_.txn_ts) continue;
    left.push_back(backup);
    total_bytes_ += backup->parts.at(kTxnPart).size;
    if (backup->exact && backup->ts <= point.ts) last_known = backup;
  }
  for (const Manifest* backup : left) {
    RETURN_IF_ERROR(LoadPart(*backup, kTxnPart, point.ts));
    if (backup == last_known)
      RETURN_IF_ERROR(Compare(kTxnPart, backup->parts.at(kTxnPart).checksum));
    state_.txn_ts = std::min(backup->ts, point.ts);
    RETURN_IF_ERROR(Save());
  }
  return absl::OkStatus();
}

absl::Status Restorer::LoadRaw(const Manifest& backup) {
  total_bytes_ = done_bytes_ = 0;
  // After LoadTxn, this backup's keyspaces may be out of date.
  if (state_.txn_ts < backup.ts) RETURN_IF_ERROR(Prepare(backup.keyspaces, backup.ts));
  total_bytes_ = backup.parts.at(kRawPart).size;
  RETURN_IF_ERROR(LoadPart(backup, kRawPart, backup.ts));
  return Compare(kRawPart, backup.parts.at(kRawPart).checksum);
}

absl::Status Restorer::LoadPart(const Manifest& backup, const std::string& part, uint64_t ts) {
  ASSIGN_OR_RETURN(const backup::BackupMeta meta, repository_.ReadMeta(backup, part));
  const std::string& id = backup.parts.at(part).meta_sha256;
  if (std::exchange(state_.part, id) != id) state_.loaded = 0;
  LoadPlan plan{.groups = GroupFiles(meta), .loaded = state_.loaded, .rate_limit = rate_limit_};
  *plan.download.mutable_storage_backend() = repository_.LocationOf(backup, part);
  *plan.download.mutable_cipher_info() = repository_.Cipher();
  plan.download.set_is_raw_kv(part == kRawPart);
  if (ts < backup.ts) plan.download.mutable_rewrite_rule()->set_ignore_after_timestamp(ts);
  plan.checkpoint = [this](size_t loaded) {
    state_.loaded = loaded;
    return Save();
  };
  uint64_t resumed = 0;
  for (size_t i = 0; i < std::min(plan.loaded, plan.groups.size()); ++i)
    resumed += SizeOf(plan.groups[i]);
  if (resumed > 0) progress_.Note(fmt::format("resuming the {}", state_.job));
  progress_.Begin(fmt::format("restoring {}/{}", backup.name, part), total_bytes_,
                  done_bytes_ + resumed);
  RETURN_IF_ERROR(LoadFiles(&cluster_, plan, &progress_));
  done_bytes_ += backup.parts.at(part).size;
  return plan.checkpoint(plan.groups.size());
}

absl::Status Restorer::Compare(const std::string& part, const Checksum& expected) {
  const std::string holder = "restore";
  ASSIGN_OR_RETURN(const uint64_t now, cluster_.Timestamp());
  RETURN_IF_ERROR(cluster_.HoldGc(holder, now, std::chrono::hours(24)));
  const absl::StatusOr<Checksum> found =
      ComputeChecksum(&cluster_, NewBackupRequest(cluster_, part, now), &progress_);
  cluster_.ReleaseGc(holder);
  if (!found.ok() || *found == expected) return found.status();
  if (part == kRawPart && cluster_.api() != kvrpcpb::V1 && found->keys < expected.keys) {
    progress_.Note(
        fmt::format("{} of {} raw keys are not visible, as is expected of keys whose TTL has run "
                    "out; so only the files' checksums were compared",
                    expected.keys - found->keys, expected.keys));
    return absl::OkStatus();
  }
  return DataLoss(
      "checksum mismatch: the cluster has {}, but should have {}; has a client written to it?",
      found->Text(), expected.Text());
}

absl::Status Restorer::Finish() {
  state_.finished = true;
  return Save();
}

absl::Status Restore(ClusterLink* cluster, Repository* repository, const RestorePoint& point,
                     uint64_t rate_limit, Progress* progress) {
  const Manifest& base = *point.chain.front();
  const Manifest* raw = nullptr;
  for (const Manifest* backup : point.chain) {
    RETURN_IF_ERROR(repository->CheckPresent(*backup));
    if (backup->parts.contains(kRawPart) && backup->ts <= point.ts) raw = backup;
  }
  if (raw != nullptr && raw->ts != point.ts && raw->parts.at(kRawPart).size > 0) {
    progress->Note(
        fmt::format("raw data has no history, and is restored as of {}", TimeText(raw->ts)));
  }
  if (base.api_version == "V2" && base.parts.size() == 1) {
    progress->Note(fmt::format("warning: backup {} was made with --only {}", base.name,
                               base.parts.begin()->first));
  }
  Restorer restorer(cluster, repository, rate_limit, progress);
  const std::string job = fmt::format("restore of {} to {}", base.Folder(), TimeText(point.ts));
  RETURN_IF_ERROR(
      restorer.Begin({.job = job, .source = base.cluster_id, .ts = point.ts}, base.api_version));
  absl::Status status = base.parts.contains(kTxnPart) ? restorer.LoadTxn(point) : absl::OkStatus();
  if (status.ok() && raw != nullptr) status = restorer.LoadRaw(*raw);
  if (status.ok()) return restorer.Finish();
  return Aborted(
      "{}\nThe cluster is incomplete: do not use it. The same command resumes the restore.",
      Message(status));
}

}  // namespace tikv::client
