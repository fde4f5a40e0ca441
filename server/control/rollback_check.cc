#include "server/control/rollback_check.h"

#include "lib/base/cluster_format.h"
#include "proto/extension_fields.h"
#include "server/raftstore/pipeline/records.h"

namespace tikv::server {
namespace {

// Before the store serves, because PD may have to begin a new history epoch.
void ReportRollback(PdClient* pd, const raftlog::RaftLog& log, metapb::Store store,
                    Callback<absl::StatusOr<bool>> done) {
  ReplaceExtension(&store, RollbackFieldsOf(log));
  pd->PutStore(std::move(store), [done = std::move(done)](const absl::StatusOr<int>& put) mutable {
    put.ok() ? std::move(done)(true) : std::move(done)(put.status());
  });
}

void RecordRollback(PdClient* pd, raftlog::RaftLog* log, metapb::Store store,
                    Callback<absl::StatusOr<bool>> done) {
  pd->AllocIds(1, [pd, log, store = std::move(store), done = std::move(done)](
                      const absl::StatusOr<std::vector<uint64_t>>& ids) mutable {
    if (!ids.ok()) return std::move(done)(ids.status());
    raftlog::LogBatch record;
    PutRollback(kNoGroup, ids->front(), &record);
    if (absl::Status written = log->Append(&record, /*sync=*/true); !written.ok())
      return std::move(done)(std::move(written));
    ReportRollback(pd, *log, std::move(store), std::move(done));
  });
}

}  // namespace

replicapb::RollbackFields RollbackFieldsOf(const raftlog::RaftLog& log) {
  replicapb::RollbackFields fields;
  fields.set_log_position(log.Stats().durable_position);
  fields.set_rollback_id(StoredRollback(log, kNoGroup));
  return fields;
}

void CheckForRollback(PdClient* pd, raftlog::RaftLog* log, metapb::Store store,
                      Callback<absl::StatusOr<bool>> done) {
  const StoreId id(store.id());
  pd->GetStore(id, [pd, log, store = std::move(store),
                    done = std::move(done)](const absl::StatusOr<metapb::Store>& known) mutable {
    const bool is_new =
        absl::IsNotFound(known.status()) || absl::IsFailedPrecondition(known.status());
    if (!known.ok() && (!is_new || IsServerTooOld(known.status())))
      return std::move(done)(known.status());
    if (is_new || known->state() == metapb::Tombstone) return std::move(done)(false);
    const auto seen = ExtensionOf<replicapb::RollbackFields>(*known);
    const uint64_t own_id = StoredRollback(*log, kNoGroup);
    if (own_id > seen.rollback_id())
      return ReportRollback(pd, *log, std::move(store), std::move(done));
    if (own_id == seen.rollback_id() && log->Stats().opened_position >= seen.log_position())
      return std::move(done)(false);
    RecordRollback(pd, log, std::move(store), std::move(done));
  });
}

}  // namespace tikv::server
