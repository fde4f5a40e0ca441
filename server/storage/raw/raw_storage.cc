#include "server/storage/raw/raw_storage.h"

#include <algorithm>
#include <memory>
#include <optional>

#include "lib/base/boundaries.h"
#include "lib/engine/batch_prefetcher.h"
#include "proto/errorpb.pb.h"
#include "server/codec/timestamp.h"
#include "server/storage/mvcc/txn_values.h"

namespace tikv::server {
namespace {

void Note(const WriteResult& result, RequestTrace* trace) {
  if (trace != nullptr) trace->write = result.stages;
}

// Whether the ranges run in the order of the scan; fills open ends in between.
bool ArrangeRanges(bool reverse, std::vector<RawRange>* ranges) {
  for (size_t i = 0; i < ranges->size(); ++i) {
    RawRange& range = (*ranges)[i];
    if (range.end.empty() && i + 1 < ranges->size()) range.end = (*ranges)[i + 1].start;
    if (range.end.empty()) continue;
    const bool forward = range.start < range.end;
    const bool backward = range.start.empty() || range.start > range.end;
    if (reverse ? !backward : !forward) return false;
  }
  return true;
}

bool Overlap(std::vector<RawRange> ranges) {
  std::sort(ranges.begin(), ranges.end(),
            [](const RawRange& a, const RawRange& b) { return a.start < b.start; });
  for (size_t i = 1; i < ranges.size(); ++i) {
    const std::string& end = ranges[i - 1].end;
    if (end.empty() || end > ranges[i].start) return true;
  }
  return false;
}

// Under API V1, such a key would change or forge a lock or a write record.
StorageError RefuseTxnRecord(ApiVersion version, engine::Cf cf, std::string_view key) {
  const bool refused = version == ApiVersion::kV1 && IsTxnRecord(cf, key);
  return refused ? StorageError::KeyOfTxnValue() : StorageError();
}

StorageError RefuseTxnValues(const RegionView& view, const std::vector<std::string>& keys) {
  TxnValueFinder txn_values(&view);
  for (const std::string& key : keys) {
    const absl::StatusOr<bool> found = txn_values.IsTxnValue(key);
    if (!found.ok()) return StorageError::Engine(found.status());
    if (*found) return StorageError::KeyOfTxnValue();
  }
  return {};
}

}  // namespace

RawStorage::RawStorage(ApiVersion version, ReplicatedEngine* engine, ReadScheduler* reads,
                       Clock* clock)
    : codec_(version), engine_(engine), reads_(reads), clock_(clock), limits_(reads->limits()) {}

void RawStorage::Get(const RequestHeader& header, std::string_view cf_name, std::string_view key,
                     Callback<RawGetResult> done) {
  engine::Cf cf;
  if (!FindCf(cf_name, &cf)) {
    return std::move(done)({StorageError::InvalidCf(cf_name)});
  }
  if (StorageError e = limits_.CheckKey(key)) return std::move(done)({std::move(e)});
  reads_->Read<RawGetResult>(
      header, ReadMode::kDirect, true,
      [this, cf, stored = codec_.Key(key)](const RegionView& view, ReadTurn* turn) {
        return GetFrom(view, cf, stored, turn);
      },
      std::move(done));
}

void RawStorage::GetTtl(const RequestHeader& header, std::string_view cf, std::string_view key,
                        Callback<RawGetResult> done) {
  if (!codec_.ttl_enabled()) {
    return std::move(done)({StorageError::TtlNotEnabled()});
  }
  Get(header, cf, key, std::move(done));
}

void RawStorage::BatchGet(const RequestHeader& header, std::string_view cf_name,
                          const std::vector<std::string_view>& keys,
                          Callback<RawPairsResult> done) {
  engine::Cf cf;
  if (!FindCf(cf_name, &cf)) {
    return std::move(done)({StorageError::InvalidCf(cf_name)});
  }
  // A key that is too long is just absent: client-go would take an error for the absence of all.
  std::vector<std::string> owned(keys.begin(), keys.end());
  const bool small = owned.size() <= limits_.max_inline_keys;
  reads_->Read<RawPairsResult>(
      header, ReadMode::kSnapshot, small,
      [this, cf, keys = std::move(owned)](const RegionView& view, ReadTurn* turn) {
        RawPairsResult result;
        size_t bytes = 0;
        ReadTurn probe{turn->header, {.fill_cache = turn->options.fill_cache, .cache_only = true}};
        const auto is_cached = [&](size_t i) {
          return !GetFrom(view, cf, codec_.Key(keys[i]), &probe).error.is_cache_miss();
        };
        engine::BatchPrefetcher prefetcher(keys.size());
        for (size_t i = 0; i < keys.size(); ++i) {
          prefetcher.Before(i, is_cached);
          const std::string& key = keys[i];
          RawGetResult got = GetFrom(view, cf, codec_.Key(key), turn);
          if (got.error) return RawPairsResult{std::move(got.error)};
          if (RegionError e = reads_->MayGoOn(turn, got.value.size())) {
            return RawPairsResult{std::move(e)};
          }
          if (!got.found) continue;
          bytes += key.size() + got.value.size() + kPairOverhead;
          if (bytes > limits_.max_result_bytes) {
            return RawPairsResult{StorageError::ResultTooLarge(limits_.max_result_bytes)};
          }
          result.pairs.Add(key, got.value);
        }
        return result;
      },
      std::move(done));
}

void RawStorage::Scan(const RequestHeader& header, std::string_view cf_name, RawRange range,
                      const RawScanOptions& options, Callback<RawPairsResult> done) {
  engine::Cf cf;
  if (!FindCf(cf_name, &cf)) {
    return std::move(done)({StorageError::InvalidCf(cf_name)});
  }
  reads_->Read<RawPairsResult>(
      header, ReadMode::kSnapshot, options.limit <= limits_.max_inline_scan,
      [this, cf, range = std::move(range), options](const RegionView& view, ReadTurn* turn) {
        RawPairsResult result;
        size_t bytes = 0;
        result.error = ScanInto(view, cf, range, options, turn, &bytes, &result.pairs);
        return result;
      },
      std::move(done));
}

void RawStorage::ScanParts(const RequestHeader& header, std::string_view cf_name,
                           std::vector<RawRange> parts, const RawScanOptions& options,
                           Callback<RawPairsResult> done) {
  engine::Cf cf;
  if (!FindCf(cf_name, &cf)) {
    return std::move(done)({StorageError::InvalidCf(cf_name)});
  }
  reads_->Read<RawPairsResult>(
      header, ReadMode::kSnapshot, options.limit <= limits_.max_inline_scan,
      [this, cf, parts = std::move(parts), options](const RegionView& view, ReadTurn* turn) {
        RawPairsResult result;
        size_t bytes = 0;
        RawScanOptions rest = options;
        for (const RawRange& part : parts) {
          result.error = ScanInto(view, cf, part, rest, turn, &bytes, &result.pairs);
          if (result.error) break;
          rest.limit = options.limit - static_cast<uint32_t>(result.pairs.size());
        }
        return result;
      },
      std::move(done));
}

void RawStorage::BatchScan(const RequestHeader& header, std::string_view cf_name,
                           std::vector<RawRange> ranges, const RawScanOptions& options,
                           Callback<RawPairsResult> done) {
  engine::Cf cf;
  if (!FindCf(cf_name, &cf)) {
    return std::move(done)({StorageError::InvalidCf(cf_name)});
  }
  if (!ArrangeRanges(options.reverse, &ranges)) {
    return std::move(done)({StorageError::InvalidKeyRanges()});
  }
  reads_->Read<RawPairsResult>(
      header, ReadMode::kSnapshot, false,
      [this, cf, ranges = std::move(ranges), options](const RegionView& view, ReadTurn* turn) {
        RawPairsResult result;
        size_t bytes = 0;
        for (const RawRange& range : ranges) {
          result.error = ScanInto(view, cf, range, options, turn, &bytes, &result.pairs);
          if (result.error) break;
        }
        return result;
      },
      std::move(done));
}

void RawStorage::Checksum(const RequestHeader& header, std::vector<RawRange> ranges,
                          Callback<RawDigestResult> done) {
  // In few bytes a client could have the same data read thousands of times.
  if (!ArrangeRanges(false, &ranges) || Overlap(ranges)) {
    return std::move(done)({StorageError::InvalidKeyRanges()});
  }
  reads_->Read<RawDigestResult>(
      header, ReadMode::kSnapshot, false,
      [this, ranges = std::move(ranges)](const RegionView& view, ReadTurn* turn) {
        return DigestOf(view, ranges, turn);
      },
      std::move(done));
}

void RawStorage::Put(const RequestHeader& header, std::string_view cf_name,
                     const std::vector<RawPair>& pairs, bool atomic, Callback<StorageError> done) {
  engine::Cf cf;
  if (!FindCf(cf_name, &cf)) return std::move(done)(StorageError::InvalidCf(cf_name));
  WriteCommand command;
  std::vector<std::string_view> keys;
  std::vector<std::string> suspects;
  for (const RawPair& pair : pairs) {
    if (StorageError e = limits_.CheckKey(pair.key)) return std::move(done)(std::move(e));
    if (StorageError e = RefuseTxnRecord(codec_.version(), cf, pair.key);
        e && !IsWholeVersion(cf, pair.key, pair.value)) {
      return std::move(done)(std::move(e));
    }
    if (StorageError e = CheckTtl(pair.ttl_seconds)) return std::move(done)(std::move(e));
    if (codec_.ttl_enabled()) {
      command.Put(cf, codec_.Key(pair.key), codec_.Value(pair.value, ExpiryOf(pair.ttl_seconds)));
    } else {
      command.Put(cf, pair.key, pair.value);
    }
    if (atomic) keys.push_back(pair.key);
    if (MayBeTxnValue(cf, pair.key)) suspects.emplace_back(pair.key);
  }
  WriteUnlessTxnValue(header, std::move(command), std::move(suspects), keys, atomic,
                      std::move(done));
}

void RawStorage::Delete(const RequestHeader& header, std::string_view cf_name,
                        const std::vector<std::string_view>& keys, bool atomic,
                        Callback<StorageError> done) {
  engine::Cf cf;
  if (!FindCf(cf_name, &cf)) return std::move(done)(StorageError::InvalidCf(cf_name));
  WriteCommand command;
  std::vector<std::string> suspects;
  for (std::string_view key : keys) {
    if (StorageError e = limits_.CheckKey(key)) return std::move(done)(std::move(e));
    if (StorageError e = RefuseTxnRecord(codec_.version(), cf, key)) {
      return std::move(done)(std::move(e));
    }
    command.Delete(cf, codec_.Key(key));
    if (MayBeTxnValue(cf, key)) suspects.emplace_back(key);
  }
  WriteUnlessTxnValue(header, std::move(command), std::move(suspects), keys, atomic,
                      std::move(done));
}

bool RawStorage::MayBeTxnValue(engine::Cf cf, std::string_view key) const {
  return codec_.version() == ApiVersion::kV1 && cf == engine::Cf::kDefault &&
         IsEncodedKey(key, kTimestampBytes);
}

void RawStorage::WriteUnlessTxnValue(const RequestHeader& header, WriteCommand command,
                                     std::vector<std::string> suspects,
                                     const std::vector<std::string_view>& keys, bool atomic,
                                     Callback<StorageError> done) {
  if (suspects.empty()) return Write(header, std::move(command), keys, atomic, std::move(done));
  struct Verdict {
    StorageError error;
  };
  RequestHeader at_leader = header;
  at_leader.replica_read = at_leader.stale_read = false;
  reads_->Read<Verdict>(
      at_leader, ReadMode::kSnapshot, false,
      [suspects = std::move(suspects)](const RegionView& view, ReadTurn*) {
        return Verdict{RefuseTxnValues(view, suspects)};
      },
      [this, header, command = std::move(command), atomic,
       owned = std::vector<std::string>(keys.begin(), keys.end()),
       done = std::move(done)](Verdict verdict) mutable {
        if (verdict.error) return std::move(done)(std::move(verdict.error));
        Write(header, std::move(command), {owned.begin(), owned.end()}, atomic, std::move(done));
      });
}

void RawStorage::Write(const RequestHeader& header, WriteCommand command,
                       const std::vector<std::string_view>& keys, bool atomic,
                       Callback<StorageError> done) {
  if (command.empty()) return std::move(done)(StorageError());
  command.kind = CommandKind::kRaw;
  if (RegionError busy = reads_->CheckMemory(header, header.begin))
    return std::move(done)(std::move(busy));
  if (!atomic) {
    engine_->AsyncWrite(header, std::move(command),
                        [trace = header.trace, done = std::move(done)](WriteResult result) mutable {
                          Note(result, trace);
                          std::move(done)(std::move(result.error));
                        });
    return;
  }
  // Shared with the branch that is refused: Acquire takes the callback only when it keeps it.
  auto shared = std::make_shared<Callback<StorageError>>(std::move(done));
  const bool accepted = latches_.Acquire(
      keys, [this, header, command = std::move(command), shared](Latches::Guard guard) mutable {
        engine_->AsyncWrite(header, std::move(command),
                            [trace = header.trace, shared = std::move(shared),
                             guard = std::move(guard)](WriteResult result) mutable {
                              Note(result, trace);
                              guard.Release();
                              std::move (*shared)(std::move(result.error));
                            });
      });
  if (!accepted) std::move (*shared)(reads_->admission().Reject(Overload::kLatchQueue));
}

void RawStorage::CompareAndSwap(const RequestHeader& given, std::string_view cf_name, RawSwap swap,
                                Callback<RawSwapResult> done) {
  // A replica's read may be granted just as it begins to lead, before it knows all that was
  // written: its term then says nothing about the value.
  RequestHeader header = given;
  header.replica_read = header.stale_read = false;
  engine::Cf cf;
  if (!FindCf(cf_name, &cf)) {
    return std::move(done)({StorageError::InvalidCf(cf_name)});
  }
  if (StorageError e = limits_.CheckKey(swap.key)) return std::move(done)({std::move(e)});
  if (StorageError e = CheckTtl(swap.ttl_seconds)) {
    return std::move(done)({std::move(e)});
  }
  if (swap.expect_absent && !swap.expected.empty()) {
    return std::move(done)({StorageError::ContradictorySwap()});
  }
  // Before it waits for its key: many large ones may.
  if (RegionError busy = reads_->CheckMemory(header, header.begin)) {
    return std::move(done)({std::move(busy)});
  }
  const std::vector<std::string> latched = {swap.key};
  auto shared = std::make_shared<Callback<RawSwapResult>>(std::move(done));
  const bool accepted = latches_.Acquire({latched[0]}, [this, header, cf, swap = std::move(swap),
                                                        shared](Latches::Guard guard) mutable {
    if (header.trace != nullptr) header.trace->latched = clock_->Now();
    SwapLatched(header, cf, std::move(swap), std::move(guard), std::move(*shared));
  });
  if (!accepted) {
    std::move (*shared)({reads_->admission().Reject(Overload::kLatchQueue)});
  }
}

void RawStorage::SwapLatched(const RequestHeader& header, engine::Cf cf, RawSwap swap,
                             Latches::Guard guard, Callback<RawSwapResult> done) {
  struct Present {
    StorageError error;
    RawGetResult got;
    uint64_t term = 0;
  };
  const bool suspect = MayBeTxnValue(cf, swap.key);
  ReadBody<Present> body = [this, cf, suspect, stored = codec_.Key(swap.key)](
                               const RegionView& view, ReadTurn* turn) {
    Present present;
    present.got = GetFrom(view, cf, stored, turn);
    present.error = std::move(present.got.error);
    if (!present.error) present.error = RefuseTxnRecord(codec_.version(), cf, stored);
    if (suspect && !present.error) present.error = RefuseTxnValues(view, {stored});
    present.term = view.term();
    return present;
  };
  const bool here = !guard.waited() && !suspect;
  reads_->Read<Present>(header, suspect ? ReadMode::kSnapshot : ReadMode::kDirect, here,
                        std::move(body),
                        [this, header, cf, swap = std::move(swap), guard = std::move(guard),
                         done = std::move(done)](Present present) mutable {
                          RawSwapResult result;
                          result.error = std::move(present.error);
                          result.previous_exists = present.got.found;
                          result.previous = std::move(present.got.value);
                          FinishSwap(header, cf, std::move(swap), std::move(result), present.term,
                                     std::move(guard), std::move(done));
                        });
}

void RawStorage::FinishSwap(const RequestHeader& header, engine::Cf cf, RawSwap swap,
                            RawSwapResult result, uint64_t term, Latches::Guard guard,
                            Callback<RawSwapResult> done) {
  const bool matches = swap.expect_absent
                           ? !result.previous_exists
                           : result.previous_exists && result.previous == swap.expected;
  if (result.error || !matches) {
    guard.Release();
    return std::move(done)(std::move(result));
  }
  WriteCommand command;
  command.kind = CommandKind::kRaw;
  // Another leader may have written since we read: its term differs, and the write is refused.
  command.expected_term = term;
  const std::string key = codec_.Key(swap.key);
  if (swap.remove) {
    command.Delete(cf, key);
  } else {
    command.Put(cf, key, codec_.Value(swap.value, ExpiryOf(swap.ttl_seconds)));
  }
  engine_->AsyncWrite(header, std::move(command),
                      [trace = header.trace, result = std::move(result), guard = std::move(guard),
                       done = std::move(done)](WriteResult written) mutable {
                        Note(written, trace);
                        const bool unknown =
                            written.error && written.error.proto().has_stale_command();
                        result.error = unknown ? StorageError::OutcomeUnknown()
                                               : StorageError(std::move(written.error));
                        result.swapped = !result.error;
                        guard.Release();
                        std::move(done)(std::move(result));
                      });
}

StorageError RawStorage::CheckTtl(uint64_t seconds) const {
  if (seconds == 0) return {};
  if (!codec_.ttl_enabled()) return StorageError::TtlNotEnabled();
  const uint64_t most = static_cast<uint64_t>(INT64_MAX) - NowSeconds();
  return seconds > most ? StorageError::TtlTooLong(seconds) : StorageError();
}

bool RawStorage::FindCf(std::string_view name, engine::Cf* cf) const {
  const std::optional<engine::Cf> found = engine::CfByName(name);
  if (!found.has_value() || *found == engine::Cf::kRaft) return false;
  if (codec_.version() == ApiVersion::kV2 && *found != engine::Cf::kDefault) return false;
  *cf = *found;
  return true;
}

uint64_t RawStorage::ExpiryOf(uint64_t ttl_seconds) const {
  return ttl_seconds == 0 ? 0 : NowSeconds() + ttl_seconds;
}

}  // namespace tikv::server
