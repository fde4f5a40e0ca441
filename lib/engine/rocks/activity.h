// What RocksDB did and how long it took, for metrics.  Included by this folder only.
#pragma once

#include <rocksdb/listener.h>
#include <rocksdb/perf_level.h>

#include <array>
#include <cstdint>
#include <deque>
#include <map>
#include <mutex>
#include <string>
#include <vector>

#include "lib/engine/engine.h"

namespace tikv::engine {

// The latest values of a series, kept to tell their distribution.  Thread-safe.
class Recent {
 public:
  void Add(uint64_t value);
  // Appends <name>_max, _average, _percentile95 and _percentile99; nothing without values.
  void AddTo(const std::string& name, std::vector<EngineStat>* stats) const;

 private:
  mutable std::mutex mutex_;
  std::array<uint32_t, 1024> values_{};
  uint64_t added_ = 0;
};

// How fast something grows that comes in large pieces at long intervals, as flushed files do.  Not
// thread-safe.
class PieceFlow {
 public:
  void Add(uint64_t bytes, uint64_t now_nanos);
  // Bytes per second since the first of the latest pieces; 0 until there are two.
  uint64_t PerSecond(uint64_t now_nanos) const;

 private:
  struct Piece {
    uint64_t bytes, nanos;
  };
  std::deque<Piece> pieces_;
};

// Times one operation in 64 of each thread, so that the others cost nothing.
class SampledTimer {
 public:
  explicit SampledTimer(Recent* recent);
  ~SampledTimer();
  bool timed() const { return recent_ != nullptr; }
  SampledTimer(const SampledTimer&) = delete;
  SampledTimer& operator=(const SampledTimer&) = delete;

 private:
  Recent* recent_;  // Null: this one is not timed.
  uint64_t begin_nanos_ = 0;
};

class Activity;

// Tells how long an operation's reads of files and its write of the log took; made for those that
// are timed, for it costs more than the others should bear.
class SampledDisk {
 public:
  explicit SampledDisk(Activity* activity);
  ~SampledDisk();
  SampledDisk(const SampledDisk&) = delete;
  SampledDisk& operator=(const SampledDisk&) = delete;

 private:
  Activity* const activity_;
  const rocksdb::PerfLevel level_;  // Before.
  uint64_t reads_, read_nanos_, log_nanos_;
};

// Counts background work, as RocksDB's listener, and keeps times.  Thread-safe.
class Activity final : public rocksdb::EventListener {
 public:
  void OnFlushCompleted(rocksdb::DB* db, const rocksdb::FlushJobInfo& info) override;
  void OnCompactionCompleted(rocksdb::DB* db, const rocksdb::CompactionJobInfo& info) override;
  void OnExternalFileIngested(rocksdb::DB* db,
                              const rocksdb::ExternalFileIngestionInfo& info) override;
  void OnStallConditionsChanged(const rocksdb::WriteStallInfo& info) override;

  // "event.flush/<family>", "reason.<why a compaction ran>/<family>", "corrupt.keys/<family>", and
  // in microseconds "latency.get_max" and so on; "latency.bytes_per_write_max" are bytes.  In bytes
  // per second "flow.flush/<family>", into level 0, and "flow.l0/<family>", out of it.
  void AddTo(std::vector<EngineStat>* stats) const;

  Recent get, seek, write, wal_sync, read_bytes, written_bytes;
  Recent file_read, wal_write;
  // Deleted and expired entries that reads have stepped over, in runs of hundreds or more.
  std::atomic<uint64_t> dead_entries_read{0};

 private:
  void Count(std::string_view what, const std::string& family, uint64_t times = 1);
  void AddPiece(std::string_view flow, const std::string& family, uint64_t bytes);

  mutable std::mutex mutex_;
  std::map<std::string, uint64_t> counts_;
  std::map<std::string, PieceFlow> flows_;
  Recent compaction_, compaction_files_;
};

}  // namespace tikv::engine
