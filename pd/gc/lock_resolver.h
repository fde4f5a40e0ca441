// LockResolver: ends every transaction that began before a safe point and still holds a lock.
//
// Versions may be collected only afterwards: a lock's fate is recorded in a version of its primary
// key.  Each store is asked once for its regions without locks.  For each page of locks in the
// others:
//
//   Scan       ScanLock
//   Unlock     PessimisticRollback.  These locks hold no data and may name an outdated primary.
//   Check      what each transaction's LockDecision asks for; one that is undecided is rolled back
//   Resolve    ResolveLock for all of these transactions in the whole region
//
// Every step can be repeated, so after any failure it pauses and scans the page again, with what PD
// knows of regions and leaders by then.  One call is in flight at a time.
#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "pd/core/region_table.h"
#include "pd/gc/lock_inquiry.h"
#include "proto/kvrpcpb_txn.pb.h"
#include "protocol/lock_decision.h"

namespace tikv::pd {

// Not thread-safe: use it on the executor.  Its calls and timers keep it alive.
class LockResolver : public std::enable_shared_from_this<LockResolver> {
 public:
  static constexpr uint32_t kPageLocks = 256;
  // Failures in a row after which it gives up.  The pauses between them add up to half a minute.
  static constexpr int kMaxFailures = 15;

  // `ranges` are of plain keys.  `on_resolved` is told the number of locks of each page.
  // REQUIRES: safe_point > 0.
  LockResolver(RegionCaller caller, std::vector<KeyRange> ranges, uint64_t safe_point,
               std::function<void(size_t locks)> on_resolved);

  // `done` runs on the executor, never inside the call.  OK: the ranges had no older lock left when
  // they were last scanned.
  void Start(Callback<absl::Status> done);
  // Starts no further step, and drops `done`.
  void Stop() { done_ = nullptr; }

 private:
  // What is left to do for one page.
  struct Page {
    RegionRoute route;
    std::string next_key;  // Plain; "" if the region has no more locks.
    size_t locks = 0;
    std::map<uint64_t, std::vector<std::string>> pessimistic;     // Their keys, by start_ts.
    std::map<protocol::TxnId, protocol::LockDecision> undecided;  // Worked off from the first.
    std::map<protocol::TxnId, uint64_t> decided;  // Their commit_ts; 0: rolled back.
  };

  void BeginRange();
  void Scan();
  void AskForLockFree(const std::string& address);
  void OnScanned(const kvrpcpb::ScanLockResponse& response, uint32_t limit);
  void NextStep();
  void Unlock();
  void Check();
  void Resolve();
  void FinishPage(Duration pause);

  // Runs `then` on a response without errors, and else Retry.
  template <class Response, class Request>
  void Call(const RegionRoute& route, const char* method, Request request,
            std::function<void(const Response&)> then);
  void Retry(const absl::Status& why);
  void After(Duration pause, void (LockResolver::*step)());

  const RegionCaller caller_;
  const std::vector<KeyRange> ranges_;
  const uint64_t safe_point_;
  const std::function<void(size_t locks)> on_resolved_;
  Callback<absl::Status> done_;  // Null once it has ended.
  size_t range_ = 0;
  // Raw clients split regions at keys that cannot be decoded, so there are two positions.  A store
  // limits a scan to the region.  Invariant: the encoding of from_ is at most left_.start.
  KeyRange left_;                                      // Encoded: finds the region.
  std::string from_;                                   // Plain: where its scan starts.
  std::set<std::string> asked_;                        // Addresses of stores.
  std::set<std::pair<uint64_t, uint64_t>> lock_free_;  // Ids and versions of regions.
  int failures_ = 0;
  Page page_;
};

}  // namespace tikv::pd
