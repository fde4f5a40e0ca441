#include "server/control/log_owner.h"

#include <algorithm>
#include <vector>

#include "lib/base/bytes.h"
#include "lib/base/status.h"
#include "lib/engine/write_batch.h"
#include "server/codec/keys.h"
#include "server/raftstore/pipeline/records.h"

namespace tikv::server {
namespace {

constexpr size_t kOwnerBytes = 24;

absl::Status WrongLog(const std::string& dir, std::string_view what) {
  return FailedPrecondition(
      "Raft log directory {} {}: point raft-engine.dir to this store's log or move its files "
      "there; if the log or the data is lost, replace the store and empty both directories",
      dir, what);
}

absl::StatusOr<uint64_t> ReadStartCount(const engine::Reader& engine) {
  std::string value;
  ASSIGN_OR_RETURN(const bool found, engine.Get(engine::Cf::kRaft, kStartCountKey, &value));
  if (found && value.size() != 8) return DataLoss("the count of the store's starts is damaged");
  return found ? GetBig64(value) : 0;
}

// The regions that have applied entries here.  Damaged records are left for recovery to report.
absl::StatusOr<std::vector<metapb::Region>> RegionsWithHistory(const engine::Reader& engine) {
  std::vector<metapb::Region> regions;
  const auto it = engine.NewIterator(engine::Cf::kRaft, {.lower = std::string(kRegionStateFirst),
                                                         .upper = std::string(kRegionStateLast)});
  for (it->SeekToFirst(); it->Valid(); it->Next()) {
    const std::optional<RegionId> id = ParseRegionStateKey(it->key());
    if (!id || ReadApplyState(engine, *id).value_or(ApplyState()).applied <= kInitialIndex)
      continue;
    const auto state = ReadRegionState(engine, *id);
    if (state && state->state() == raft_serverpb::PeerState::Normal)
      regions.push_back(state->region());
  }
  RETURN_IF_ERROR(it->status());
  return regions;
}

absl::Status CheckLogByReplicas(StoreId store, const engine::Reader& engine,
                                const raftlog::RaftLog& log, const std::string& dir) {
  ASSIGN_OR_RETURN(const std::vector<metapb::Region> regions, RegionsWithHistory(engine));
  bool known = regions.empty();
  for (const metapb::Region& region : regions) {
    known |= log.Contains(region.id());
    const auto peer = std::ranges::find(
        region.peers(), StoredPeer(log, RegionId(region.id())).value, &metapb::Peer::id);
    if (peer != region.peers().end() && peer->store_id() != store.value) {
      return WrongLog(dir, fmt::format("belongs to store {}", peer->store_id()));
    }
  }
  return known ? absl::OkStatus() : WrongLog(dir, "has none of this store's regions");
}

}  // namespace

absl::Status CheckLogExists(const engine::Reader& engine, FileSystem* fs, const std::string& dir) {
  const absl::StatusOr<std::vector<std::string>> names = fs->List(dir);
  if (!names.ok() && !absl::IsNotFound(names.status()))
    return Annotate(names.status(), "cannot open the raft log");
  const auto is_segment = [](const std::string& name) { return name.ends_with(".raftlog"); };
  if (names.ok() && std::ranges::any_of(*names, is_segment)) return absl::OkStatus();
  ASSIGN_OR_RETURN(const uint64_t starts, ReadStartCount(engine));
  ASSIGN_OR_RETURN(const std::vector<metapb::Region> regions, RegionsWithHistory(engine));
  if (starts == 0 && regions.empty()) return absl::OkStatus();
  return WrongLog(dir, "has no log, but this store has run before");
}

absl::Status ExplainUnresolved(const absl::Status& status, const std::string& dir) {
  if (!absl::IsNotFound(status) && !absl::IsDataLoss(status))
    return Annotate(status, "cannot open the raft log");
  return WrongLog(dir,
                  fmt::format("lacks writes from before this store's crash ({})", Message(status)));
}

config::DataIdentity OwnerOf(const raftlog::RaftLog& log) {
  const std::string owner = log.Get(kNoGroup, kOwnerRecord).value_or("");
  if (owner.size() != kOwnerBytes) return {};
  return {GetBig64(owner), GetBig64(owner.substr(8))};
}

absl::Status CheckLogOwner(const engine::Reader& engine, const raftlog::RaftLog& log,
                           const std::string& dir) {
  ASSIGN_OR_RETURN(const std::optional<StoreIdentity> identity, ReadIdentity(engine));
  if (!identity) {
    return log.Groups().empty()
               ? absl::OkStatus()
               : WrongLog(dir, "has a store's log, but the data directory has no store");
  }
  uint64_t logged_starts = 0;
  if (const std::optional<std::string> owner = log.Get(kNoGroup, kOwnerRecord)) {
    if (owner->size() != kOwnerBytes)
      return DataLoss("the owner record of raft log {} is damaged", dir);
    const auto [cluster, store] = OwnerOf(log);
    if (cluster != identity->cluster.value || store != identity->store.value) {
      return WrongLog(
          dir, fmt::format("belongs to store {} of cluster {}, but this is store {} of cluster {}",
                           store, cluster, identity->store.value, identity->cluster.value));
    }
    logged_starts = GetBig64(owner->substr(16));
  } else {
    RETURN_IF_ERROR(CheckLogByReplicas(identity->store, engine, log, dir));
  }
  ASSIGN_OR_RETURN(const uint64_t starts, ReadStartCount(engine));
  return logged_starts >= starts ? absl::OkStatus()
                                 : WrongLog(dir, "is older than this store's latest start");
}

absl::Status ClaimLog(const StoreIdentity& identity, engine::KvEngine* engine,
                      raftlog::RaftLog* log) {
  ASSIGN_OR_RETURN(const uint64_t starts, ReadStartCount(*engine));
  std::string owner, count;
  PutBig64(&owner, identity.cluster.value);
  PutBig64(&owner, identity.store.value);
  // A start on an old copy of the data must not make the log too old for the right data.
  const std::string before = log->Get(kNoGroup, kOwnerRecord).value_or("");
  const uint64_t logged_starts = before.size() == kOwnerBytes ? GetBig64(before.substr(16)) : 0;
  PutBig64(&count, std::max(starts + 1, logged_starts));
  // The log first: after a crash in between, it must not look older than the engine.
  raftlog::LogBatch record;
  record.Put(kNoGroup, kOwnerRecord, owner + count);
  RETURN_IF_ERROR(log->Append(&record, /*sync=*/true));
  engine::WriteBatch batch;
  batch.Put(engine::Cf::kRaft, kStartCountKey, count);
  return engine->Write(&batch, {.sync = true});
}

}  // namespace tikv::server
