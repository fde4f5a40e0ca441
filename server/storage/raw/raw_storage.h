// RawStorage: every raw call, over the replicated engine.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/callback.h"
#include "lib/engine/column_family.h"
#include "lib/env/clock.h"
#include "server/port/replicated_engine.h"
#include "server/storage/raw/checksum.h"
#include "server/storage/raw/raw_codec.h"
#include "server/storage/scheduler/encoded_pairs.h"
#include "server/storage/scheduler/latches.h"
#include "server/storage/scheduler/read_scheduler.h"
#include "server/storage/scheduler/storage_error.h"

namespace tikv::server {

// Of Get and GetTtl.
struct RawGetResult {
  StorageError error;
  bool found = false;
  std::string value;
  uint64_t ttl_seconds = 0;  // Left to live; 0 = for ever.
};

// Of reads of several keys, in the order asked for.
struct RawPairsResult {
  StorageError error;
  EncodedPairs pairs;
};

// Of Checksum.
struct RawDigestResult {
  StorageError error;
  RawDigest digest;
};

// Of CompareAndSwap; tells what was there, swapped or not.
struct RawSwapResult {
  StorageError error;
  bool swapped = false;
  bool previous_exists = false;
  std::string previous;
};

// A range of user keys.
struct RawRange {
  std::string start;  // Included; in reverse scans the upper bound, excluded.
  std::string end;    // Excluded; in reverse scans the lower bound, included.  "" = no bound.
};

// How a scan goes over its ranges.
struct RawScanOptions {
  uint32_t limit = 0;  // Per range.
  bool key_only = false;
  bool reverse = false;
};

// One pair to write.
struct RawPair {
  std::string_view key;
  std::string_view value;
  uint64_t ttl_seconds = 0;  // 0 = lives for ever.
};

// A compare-and-swap; see RawStorage::CompareAndSwap.
struct RawSwap {
  std::string key;
  std::string value;
  uint64_t ttl_seconds = 0;
  bool expect_absent = false;
  std::string expected;
  bool remove = false;  // Deletes instead of writing `value`.
};

// Thread-safe.  Reads are answered inside the call when the region's lease allows it and the data
// is in memory; else on the read pool.  Writes are answered on the raft thread once applied.  Each
// callback runs exactly once and must not block.  Views passed in need to live only until the call
// returns.  `cf` is the name as sent ("" = default).  All ports must outlive this object and all
// callbacks.
class RawStorage {
 public:
  RawStorage(ApiVersion version, ReplicatedEngine* engine, ReadScheduler* reads, Clock* clock);

  void Get(const RequestHeader& header, std::string_view cf, std::string_view key,
           Callback<RawGetResult> done);
  // As Get without the value; an error where expiry is not kept.
  void GetTtl(const RequestHeader& header, std::string_view cf, std::string_view key,
              Callback<RawGetResult> done);
  // Pairs in the order of the keys; absent keys are left out.
  void BatchGet(const RequestHeader& header, std::string_view cf,
                const std::vector<std::string_view>& keys, Callback<RawPairsResult> done);
  void Scan(const RequestHeader& header, std::string_view cf, RawRange range,
            const RawScanOptions& options, Callback<RawPairsResult> done);
  // As one scan of disjoint `parts`, in their order.  The limit is for all of them together.
  void ScanParts(const RequestHeader& header, std::string_view cf, std::vector<RawRange> parts,
                 const RawScanOptions& options, Callback<RawPairsResult> done);
  // Ranges in the order of the scan.  An empty end means the next range's start.
  void BatchScan(const RequestHeader& header, std::string_view cf, std::vector<RawRange> ranges,
                 const RawScanOptions& options, Callback<RawPairsResult> done);
  // Digest over user keys and stored values (with their expiry) of family default.  Ranges must not
  // overlap.
  void Checksum(const RequestHeader& header, std::vector<RawRange> ranges,
                Callback<RawDigestResult> done);

  // `atomic`: takes turns with CompareAndSwap on the same keys.  All changes of one call are
  // applied together; of equal keys the last wins.  A key with a value of a transaction
  // (txn_values.h) fails the call.
  void Put(const RequestHeader& header, std::string_view cf, const std::vector<RawPair>& pairs,
           bool atomic, Callback<StorageError> done);
  void Delete(const RequestHeader& header, std::string_view cf,
              const std::vector<std::string_view>& keys, bool atomic, Callback<StorageError> done);
  // An empty `end` is the end of the key space, so only the last region takes it.  The long values
  // of transactions stay (txn_values.h); a range among them may take several writes.
  void DeleteRange(const RequestHeader& header, std::string_view cf, std::string_view start,
                   std::string_view end, Callback<StorageError> done);
  // Writes if the key's present value is `expected` (or absent), and tells what was there.
  void CompareAndSwap(const RequestHeader& header, std::string_view cf, RawSwap swap,
                      Callback<RawSwapResult> done);

 private:
  struct RangeDeletionStep;

  RawGetResult GetFrom(const RegionView& view, engine::Cf cf, std::string_view stored_key,
                       ReadTurn* turn) const;
  StorageError ScanInto(const RegionView& view, engine::Cf cf, const RawRange& range,
                        const RawScanOptions& options, ReadTurn* turn, size_t* bytes,
                        EncodedPairs* pairs) const;
  RawDigestResult DigestOf(const RegionView& view, const std::vector<RawRange>& ranges,
                           ReadTurn* turn) const;
  bool MayBeTxnValue(engine::Cf cf, std::string_view key) const;
  // As Write, but refuses if a transaction has a value under one of `suspects`.
  void WriteUnlessTxnValue(const RequestHeader& header, WriteCommand command,
                           std::vector<std::string> suspects,
                           const std::vector<std::string_view>& keys, bool atomic,
                           Callback<StorageError> done);
  // These take stored keys, and an end that is not empty.
  void DeleteAroundTransactions(RequestHeader header, engine::Cf cf, RawRange range,
                                Callback<StorageError> done);
  RangeDeletionStep PlanRangeDeletion(const RegionView& view, engine::Cf cf, const RawRange& range,
                                      bool alone, ReadTurn* turn) const;
  void Write(const RequestHeader& header, WriteCommand command,
             const std::vector<std::string_view>& keys, bool atomic, Callback<StorageError> done);
  void SwapLatched(const RequestHeader& header, engine::Cf cf, RawSwap swap, Latches::Guard guard,
                   Callback<RawSwapResult> done);
  void FinishSwap(const RequestHeader& header, engine::Cf cf, RawSwap swap, RawSwapResult result,
                  uint64_t term, Latches::Guard guard, Callback<RawSwapResult> done);

  StorageError CheckTtl(uint64_t seconds) const;
  bool FindCf(std::string_view name, engine::Cf* cf) const;
  uint64_t NowSeconds() const { return static_cast<uint64_t>(clock_->Wall().seconds()); }
  uint64_t ExpiryOf(uint64_t ttl_seconds) const;  // REQUIRES: CheckTtl() was content.

  const RawCodec codec_;
  ReplicatedEngine* const engine_;
  ReadScheduler* const reads_;
  Clock* const clock_;
  const StorageLimits& limits_;
  Latches latches_;
};

}  // namespace tikv::server
