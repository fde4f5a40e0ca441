// How RawStorage deletes a range.  Under API V1, what transactions have in it must stay.
#include <optional>
#include <string>
#include <utility>

#include "server/codec/keys.h"
#include "server/storage/raw/raw_storage.h"
#include "server/storage/raw/txn_values.h"

namespace tikv::server {

// One write of a range deletion.
struct RawStorage::RangeDeletionStep {
  StorageError error;
  WriteCommand command;
  std::optional<std::string> rest;  // Where the next step starts.
};

void RawStorage::DeleteRange(const RequestHeader& header, std::string_view cf_name,
                             std::string_view start, std::string_view end,
                             Callback<StorageError> done) {
  engine::Cf cf;
  if (!FindCf(cf_name, &cf)) return std::move(done)(StorageError::InvalidCf(cf_name));
  for (std::string_view key : {start, end}) {
    if (StorageError e = limits_.CheckKey(key)) return std::move(done)(std::move(e));
  }
  if (!end.empty() && start >= end) {
    return std::move(done)(
        RegionError::FromMessage("invalid delete range command: start_key >= end_key"));
  }
  RawRange range{codec_.Bound(start), end.empty() ? limits_.EndOfKeys() : codec_.Bound(end)};
  if (codec_.version() == ApiVersion::kV1 && cf == engine::Cf::kDefault) {
    return DeleteAroundTxnValues(header, std::move(range), std::move(done));
  }
  WriteCommand command;
  command.DeleteRange(cf, range.start, range.end);
  if (codec_.version() != ApiVersion::kV1) {
    return Write(header, std::move(command), {}, false, std::move(done));
  }
  RequestHeader at_leader = header;
  at_leader.replica_read = at_leader.stale_read = false;
  reads_->Read<RangeDeletionStep>(
      at_leader, ReadMode::kSnapshot, false,
      [cf, range](const RegionView& view, ReadTurn*) -> RangeDeletionStep {
        const absl::StatusOr<bool> found = HasTxnRecords(view, cf, range.start, range.end);
        if (!found.ok()) return {StorageError::Engine(found.status())};
        return {*found ? StorageError::KeyOfTxnValue() : StorageError()};
      },
      [this, header, command = std::move(command),
       done = std::move(done)](RangeDeletionStep checked) mutable {
        if (checked.error) return std::move(done)(std::move(checked.error));
        Write(header, std::move(command), {}, false, std::move(done));
      });
}

void RawStorage::DeleteAroundTxnValues(RequestHeader header, RawRange range,
                                       Callback<StorageError> done) {
  header.replica_read = header.stale_read = false;
  reads_->Read<RangeDeletionStep>(
      header, ReadMode::kSnapshot, false,
      [this, range](const RegionView& view, ReadTurn* turn) {
        return PlanRangeDeletion(view, range, turn);
      },
      [this, header, end = range.end, done = std::move(done)](RangeDeletionStep step) mutable {
        if (step.error) return std::move(done)(std::move(step.error));
        if (!step.rest) return Write(header, std::move(step.command), {}, false, std::move(done));
        Write(header, std::move(step.command), {}, false,
              [this, header, rest = RawRange{*step.rest, end},
               done = std::move(done)](StorageError error) mutable {
                if (error) return std::move(done)(std::move(error));
                DeleteAroundTxnValues(header, std::move(rest), std::move(done));
              });
      });
}

// Among transactions, keys are deleted one by one, so that a prewrite after this read is safe too.
RawStorage::RangeDeletionStep RawStorage::PlanRangeDeletion(const RegionView& view,
                                                            const RawRange& range,
                                                            ReadTurn* turn) const {
  constexpr size_t kMaxStepBytes = 256 << 10;
  if (!view.Contains(range.start)) return {view.KeyNotInRegion(range.start)};
  if (const std::string& end = view.region().end; !end.empty() && end < range.end) {
    return {view.KeyNotInRegion(range.end)};
  }
  RangeDeletionStep step;
  TxnValueFinder txn_values(&view);
  const absl::StatusOr<bool> mixed = txn_values.MayBeIn(range.start, range.end);
  if (!mixed.ok()) return {StorageError::Engine(mixed.status())};
  if (!*mixed) {
    step.command.DeleteRange(engine::Cf::kDefault, range.start, range.end);
    return step;
  }
  const auto it = view.NewIterator(engine::Cf::kDefault, range.start, range.end, turn->options);
  for (it->SeekToFirst(); it->Valid(); it->Next()) {
    const std::string_view key = StripDataPrefix(it->key());
    if (step.command.byte_size() >= kMaxStepBytes) {
      step.rest = key;
      break;
    }
    if (RegionError e = reads_->MayGoOn(turn, key.size())) return {std::move(e)};
    const absl::StatusOr<bool> stays = txn_values.IsTxnValue(key);
    if (!stays.ok()) return {StorageError::Engine(stays.status())};
    if (!*stays) step.command.Delete(engine::Cf::kDefault, key);
  }
  if (!it->status().ok()) return {StorageError::Engine(it->status())};
  return step;
}

}  // namespace tikv::server
