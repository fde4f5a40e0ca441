// Handler: the work of one request on one region, apart from reading it.
#pragma once

#include <absl/status/statusor.h>

#include <span>
#include <string>

#include "server/coprocessor/codec/record.h"

namespace tikv::copr {

// What a handler is given besides its request.
struct HandlerOptions {
  Clock* clock = nullptr;  // Must outlive the handler.
  uint64_t random_seed = 0;
  size_t memory_limit = size_t{512} << 20;  // Of the plan and its state.
  size_t reply_limit = size_t{1} << 30;     // A reply without pages may hold a whole region.
  MonotonicTime deadline = MonotonicTime::Max();
  uint64_t page_rows =
      0;  // The client takes partial results of about so many rows.  0: it does not.
  // TiDB does not send these two.
  uint64_t sql_mode = Session::kDefaultSqlMode;
  int week_format = 0;
};

// How a handler wants its ranges read.
struct ScanOptions {
  bool reverse = false;
  bool single_keys = false;  // A range from a key to its successor holds only that key.
  bool needs_commit_ts = false;
  bool keys_only = false;  // Records may come without their values.
};

// Takes records in key order and makes the reply's data.  Pure: no I/O and no threads.
class Handler {
 public:
  virtual ~Handler() = default;

  virtual ScanOptions scan_options() const { return {}; }
  // The most records that the next batch should have: from 1 to kMaxBatchRows.
  virtual size_t NextBatchRows() = 0;
  // The records need to last only for the call.  REQUIRES: !done().
  virtual void Consume(std::span<const Record> records) = 0;
  // More records would not change the reply: a limit is reached, or the request has failed.
  virtual bool done() const = 0;
  // The reply should be sent now, with the range that it covers.
  virtual bool page_full() const { return false; }
  // Called once.  `scan_time` is how long reading the records took.
  virtual absl::StatusOr<std::string> Finish(Duration scan_time) = 0;
  // After Finish: the request has failed at a limit that fewer records might have kept.
  virtual bool out_of_memory() const { return false; }
};

}  // namespace tikv::copr
