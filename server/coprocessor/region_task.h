// RegionTask: one coprocessor request on the snapshot of one region.
#pragma once

#include <memory>
#include <optional>

#include "proto/coprocessor.pb.h"
#include "server/coprocessor/range_scanner.h"
#include "server/coprocessor/request_metrics.h"

namespace tikv::copr {

// Feeds the records of its ranges to the request's handler.  One thread at a time.
class RegionTask {
 public:
  // What the pointers and views refer to must last until `done` has run.
  struct Spec {
    const coprocessor::Request* request = nullptr;
    std::vector<ScanRange> ranges;  // None is empty.
    server::KeySpan span;           // Covers them.
    server::RequestHeader header;
    HandlerOptions options;
    server::ReadScheduler* reads = nullptr;
    server::KnownTransactions* known = nullptr;
    RequestMetrics* metrics = nullptr;
    server::CpuMeter* cpu = nullptr;  // Of the whole call; may be null.
    // A `split_key` (plain) means that the reply is a failure which a split there may avoid.
    Callback<coprocessor::Response, std::string /*split_key*/> done;
  };

  explicit RegionTask(Spec spec);

  const Spec& spec() const { return spec_; }
  void SetSnapshot(server::RegionView view) { view_ = std::move(view); }
  // Works for about a millisecond.  Returns false once it has replied.  REQUIRES: a snapshot.
  bool RunSlice();
  // Replies with the error.
  void Fail(server::StorageError error);
  // Replies with `message` as the error; `reason` labels it in the metrics.
  void Refuse(std::string_view reason, std::string_view message);

 private:
  // Each returns false if it has replied.
  bool Prepare();
  bool Scan(MonotonicTime now);
  server::RegionError CheckRanges() const;
  bool paged() const;
  void NoteSplitKey(std::string_view key, uint64_t bytes_before);
  bool PageIsDue(MonotonicTime now) const;
  void Finish();
  void ReportConflict(const server::KeyError& conflict);

  void Reply(std::string_view failure_reason = {});

  Spec spec_;
  Clock* const clock_;
  server::RegionView view_;
  server::ReadTurn turn_;
  std::unique_ptr<Handler> handler_;
  std::optional<RangeScanner> scanner_;
  std::string first_position_;
  std::string split_key_;
  uint64_t bytes_before_split_key_ = 0;
  coprocessor::Response response_;

  std::optional<MonotonicTime> started_;
  std::optional<MonotonicTime> slice_started_;
  Duration busy_time_{0};
  Duration scan_time_{0};
};

}  // namespace tikv::copr
