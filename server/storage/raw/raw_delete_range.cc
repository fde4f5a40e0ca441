// How RawStorage deletes a range.  Under API V1, what transactions have in it must stay.
#include <optional>
#include <string>
#include <utility>

#include "server/codec/keys.h"
#include "server/storage/mvcc/txn_values.h"
#include "server/storage/raw/raw_storage.h"

namespace tikv::server {

// One write of a range deletion.
struct RawStorage::RangeDeletionStep {
  StorageError error;
  WriteCommand command;
  std::optional<std::string> rest;  // Where the next step starts.
  bool at_once = false;             // It deletes the range as a whole.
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
  if (codec_.version() == ApiVersion::kV1) {
    return DeleteAroundTransactions(header, cf, std::move(range), std::move(done));
  }
  WriteCommand command;
  command.DeleteRange(cf, range.start, range.end);
  Write(header, std::move(command), {}, false, std::move(done));
}

void RawStorage::DeleteAroundTransactions(RequestHeader header, engine::Cf cf, RawRange range,
                                          Callback<StorageError> done) {
  header.replica_read = header.stale_read = false;
  DeletionGate& gate = reads_->deletion_gate();
  DeletionGate::Pass pass = gate.Enter(header.region, DeletionGate::kDeletion);
  if (cf != engine::Cf::kDefault || gate.Has(header.region, DeletionGate::kValues)) pass.reset();
  const bool alone = pass != nullptr;
  reads_->Read<RangeDeletionStep>(
      header, ReadMode::kSnapshot, false,
      [this, cf, range, alone](const RegionView& view, ReadTurn* turn) {
        return PlanRangeDeletion(view, cf, range, alone, turn);
      },
      [this, header, cf, end = range.end, pass = std::move(pass),
       done = std::move(done)](RangeDeletionStep step) mutable {
        if (!step.at_once) pass.reset();
        if (step.error) return std::move(done)(std::move(step.error));
        Write(header, std::move(step.command), {}, false,
              [this, header, cf, end, rest = std::move(step.rest), pass = std::move(pass),
               done = std::move(done)](StorageError error) mutable {
                pass.reset();
                if (error || !rest) return std::move(done)(std::move(error));
                DeleteAroundTransactions(header, cf, {*rest, end}, std::move(done));
              });
      });
}

// Among transactions, keys are deleted one by one, so that a prewrite after this read is safe too.
// `alone`: no transaction writes a long value to the region until the step is done.
RawStorage::RangeDeletionStep RawStorage::PlanRangeDeletion(const RegionView& view, engine::Cf cf,
                                                            const RawRange& range, bool alone,
                                                            ReadTurn* turn) const {
  constexpr size_t kMaxStepBytes = 256 << 10;
  if (!view.Contains(range.start)) return {view.KeyNotInRegion(range.start)};
  if (const std::string& end = view.region().end; !end.empty() && end < range.end) {
    return {view.KeyNotInRegion(range.end)};
  }
  RangeDeletionStep step;
  TxnValueFinder txn_values(&view);
  const absl::StatusOr<bool> mixed = alone ? txn_values.MayBeIn(range.start, range.end) : true;
  if (!mixed.ok()) return {StorageError::Engine(mixed.status())};
  if (!*mixed) {
    step.at_once = true;
    step.command.DeleteRange(cf, range.start, range.end);
    step.command.expected_term = view.term();  // The gate does not stop another leader's writes.
    return step;
  }
  const auto it = view.NewIterator(cf, range.start, range.end, turn->options);
  for (it->SeekToFirst(); it->Valid(); it->Next()) {
    const std::string_view key = StripDataPrefix(it->key());
    if (step.command.byte_size() >= kMaxStepBytes) {
      step.rest = key;
      break;
    }
    if (RegionError e = reads_->MayGoOn(turn, key.size())) return {std::move(e)};
    if (IsTxnRecord(cf, key)) return {StorageError::KeyOfTxnValue()};
    const absl::StatusOr<bool> stays =
        cf == engine::Cf::kDefault ? txn_values.IsTxnValue(key) : false;
    if (!stays.ok()) return {StorageError::Engine(stays.status())};
    if (!*stays) step.command.Delete(cf, key);
  }
  if (!it->status().ok()) return {StorageError::Engine(it->status())};
  return step;
}

}  // namespace tikv::server
