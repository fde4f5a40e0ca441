// KvEngine on RocksDB.
#pragma once

#include <array>
#include <chrono>
#include <memory>
#include <string>
#include <vector>

#include "lib/engine/engine.h"
#include "lib/engine/rocks/portable_table.h"
#include "lib/engine/table_damage.h"
#include "lib/engine/table_files.h"

namespace tikv::encryption {
class KeyRing;
}

namespace tikv::engine {

// Of one column family; TiKV's [rocksdb.defaultcf] and its siblings.
struct RocksCfOptions {
  uint64_t write_buffer_bytes = 32 << 20;
  int max_write_buffers = 5;
  uint64_t block_bytes = 16 << 10;
  uint64_t level_base_bytes = 512ull << 20;
  uint64_t target_file_bytes = 8 << 20;
  int level0_compaction_trigger = 4;
  int level0_slowdown_trigger = 20;
  int level0_stop_trigger = 36;  // See WritePressure.
  bool disable_auto_compactions = false;

  // Names of kCompressions: for level 0, then from the base level down.  The last one repeats.
  std::vector<std::string> level_compression = {"no"};
  std::string bottom_compression;  // For the last level and ingested files; "": as above.
  // Of each such file, so that small blocks compress as well as large ones.
  uint32_t dictionary_bytes = 0;
  uint32_t dictionary_sample_bytes = 0;
  // Files of this age are compacted: those above the last level, and all.  0: never.
  std::chrono::seconds upper_file_lifetime{0}, file_lifetime{0};
  bool skip_list = false;  // RocksDB's own memtable, in place of tree_memtable.h.
};

// The only family that keeps large values in blob files, where compactions do not rewrite them.
inline constexpr Cf kBlobFamily = Cf::kDefault;

// Blob files are as large as the family's table files.
struct RocksBlobOptions {
  bool enabled = false;  // From kBlobFileFormat on.  Existing blob files are read in any case.
  uint64_t min_value_bytes = 2 << 10;
  std::string compression = "lz4";  // One of kCompressions.
  double garbage_ratio = 0.25;      // Above this share, ReclaimSpace rewrites blob files.
  bool drain = false;  // It moves all values into table files.  REQUIRES: not `enabled`.
};

// TiKV's names, and RocksDB's.  With zlib or bzip2, a blob that does not shrink fails the flush.
inline constexpr std::pair<std::string_view, const char*> kCompressions[] = {
    {"no", "kNoCompression"}, {"snappy", "kSnappyCompression"}, {"zlib", "kZSTD"},
    {"bz2", "kZSTD"},         {"lz4", "kLZ4Compression"},       {"lz4hc", "kLZ4HCCompression"},
    {"zstd", "kZSTD"},        {"zstd-not-final", "kZSTD"}};

// The length of a key's prefix, or 0 if it has none.  Every key that begins with a prefix must have
// that prefix.  Table files depend on the function, so it can never change.
using PrefixSize = size_t (*)(std::string_view key);

// Appends the changes that a LoggedChanges::reference stands for.
using ReferenceResolver =
    std::function<absl::Status(std::string_view reference, WriteBatch* batch)>;

// Of the whole database.  The defaults suit a store on a small machine; nothing is reserved.
struct RocksOptions {
  std::string dir;                            // Created when missing.
  uint64_t block_cache_bytes = 256ull << 20;  // A bound, not a reservation; shared by all families.
  double row_cache_ratio = 0;  // The part of it that single rows may take (row_cache.h).
  int background_threads = 2;  // Flushes and compactions together.
  int max_open_files = 4096;
  uint64_t max_wal_bytes = 1ull << 30;    // Flushes idle families beyond it.
  uint64_t compaction_bytes_per_sec = 0;  // 0: no limit.
  // How long DeleteFilesInRange waits for snapshots to go, before it only deletes the keys.
  std::chrono::milliseconds snapshot_patience{100};
  std::array<RocksCfOptions, kCfCount> cf;  // Indexed by Cf.
  RocksBlobOptions blobs;
  // Compaction filters; null for none.  Indexed by Cf.
  std::array<std::shared_ptr<CompactionFilterFactory>, kCfCount> filters;

  PrefixSize write_prefix = nullptr;  // If set, the write family's filters hold prefixes.
  // Called only while opening after a crash.  If it fails, so does opening, and nothing is lost.
  ReferenceResolver resolve_reference;
  // Flushes idle families once the write-ahead log refers to files of this total size.  It does not
  // refer to files larger than a quarter of that.
  uint64_t max_referenced_bytes = 0;

  SummarizerFactory write_summarizer;    // For the files of the write family; may be empty.
  SummarizerFactory default_summarizer;  // For the default family.  Blobs come without values.
  // A damaged table file does not stop writes.  The owner must attend to RocksKvEngine::damage.
  bool tolerate_damage = false;
  // Within a LoopTurn, until the next write.  The owner must stop its loops before it closes the
  // engine.
  bool share_snapshots = false;
  // Measures the disk.  With it, the owner must call RocksKvEngine::FitCompactions.
  std::function<uint64_t()> free_bytes;
  encryption::KeyRing* keys = nullptr;  // Must outlive the engine.  Null: no encryption.

  RocksOptions();  // Fills `cf` with what suits each family.
};

// What one call of ReclaimSpace did.
struct ReclaimStep {
  bool compacted = false;
  bool more = false;    // There are files left to look at.
  bool idle = false;    // Nothing was written since the pass began.
  bool urgent = false;  // Garbage grows faster than it is freed, or the disk is nearly full.
  // Where any flush or compaction may have removed data since the last call.
  std::vector<KeyRange> changed;
};

// Compacts each table file that holds an expired value, however few.  Must not outlive the engine.
class ExpirySweep {
 public:
  virtual ~ExpirySweep() = default;
  virtual bool done() const = 0;
  // Looks at one file, and returns whether it was compacted.  REQUIRES: not done().
  virtual absl::StatusOr<bool> Step() = 0;
};

// What only RocksDB can do.
class RocksKvEngine : public KvEngine {
 public:
  // Takes over, while running: cache sizes, background threads, open files, WAL bound, compaction
  // rate, blob options, and of the families all but the block size, the compression and the kind of
  // memtable.  Calls must not overlap.  An error: what RocksDB refused; what came before it is
  // changed.
  virtual absl::Status Reconfigure(const RocksOptions& options) = 0;
  // Allows the records and files of this cluster format, which must never fall afterwards.  Until
  // the first call, every release can read what the engine writes.
  virtual absl::Status UseFormat(int cluster_format) = 0;
  // How far compaction is behind: 0 up to half the way between slow writes and none, 1 where nobody
  // should write.  At twice that RocksDB blocks whoever does, for as long as it takes: who must not
  // be blocked refuses others before.
  virtual double WritePressure() const = 0;
  // Starts to flush the family's memtable if it holds thousands of tombstones and has hardly grown
  // since the last call, because reads step over them for as long as it stays.  A busy memtable is
  // left to fill up: sealing one holds writes up.  Calls must not overlap.
  virtual absl::Status FlushIdleTombstones(Cf cf) = 0;
  // Flushes, and waits, if the write-ahead log keeps several referenced files and has got no new
  // one since the last call.  Otherwise an idle engine would keep them for good.
  virtual absl::Status ReleaseIdleReferences() = 0;
  // Goes one step further in a pass that compacts ranges with much deleted or expired data, or
  // begins the next pass (reclaimer.h).  `now` is in Unix seconds.  Blocks for as long as the
  // compaction takes.  `room` is how many more bytes the disk takes before it counts as full. Calls
  // must not overlap.
  virtual absl::StatusOr<ReclaimStep> ReclaimSpace(uint64_t now, uint64_t room) = 0;
  absl::StatusOr<ReclaimStep> ReclaimSpace(uint64_t now) { return ReclaimSpace(now, UINT64_MAX); }
  // ReclaimSpace for the last bytes of a disk: it leaves out what might write more than is free.
  virtual absl::StatusOr<ReclaimStep> ReclaimWhatFits(uint64_t now) = 0;
  // Moves the live values out of all present blob files, a part at a time.  It must not overlap
  // with ReclaimSpace, and ends early like CompactRange.
  virtual absl::Status RewriteBlobFiles() = 0;
  // For the files that exist now, and the values that have expired at `now`.
  virtual std::unique_ptr<ExpirySweep> NewExpirySweep(uint64_t now) = 0;
  // Pauses compactions that the free space could not hold and, if `may_compact`, does a piece of
  // their work (compaction_fitter.h).  Call it again at once if it returns true, otherwise within
  // the second after which RocksDB retries a failed compaction.  Calls must not overlap.
  virtual absl::StatusOr<bool> FitCompactions(bool may_compact) = 0;
  // Calls of CompactRange under way return soon, with an error, and so do later ones: a process
  // that is to end need not wait for hours.
  virtual void EndManualCompactions() = 0;
  // As NewSstWriter, but the file's bytes go to `sink`, and are not encrypted.
  virtual std::unique_ptr<SstWriter> NewSstStream(Cf cf, ByteSink sink) = 0;
  // Null without RocksOptions::write_summarizer.
  virtual TableFiles* write_files() = 0;
  // Null without RocksOptions::tolerate_damage.
  virtual TableDamage* damage() = 0;
};

// Opens or creates.  Unavailable when another process has the folder; FailedPrecondition when the
// folder holds other column families than ours; DataLoss for corruption.
absl::StatusOr<std::unique_ptr<RocksKvEngine>> OpenRocksEngine(const RocksOptions& options);

}  // namespace tikv::engine
