// A file system in memory that knows what a disk and a crash may do to it.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "lib/env/clock.h"
#include "lib/env/file_system.h"
#include "lib/env/random.h"

namespace tikv::sim {

// One use of the disk, as faults see it.  kNames: creations, renames and removals.
struct DiskAccess {
  enum Kind { kRead, kWrite, kSync, kNames };
  Kind kind;
  std::string_view path;
  uint64_t offset = 0;  // Of reads and writes.
  uint64_t bytes = 0;

  // What is done to which kind of file: paths that differ in numbers only are of one kind.
  std::string KindAndPath() const;
};

// Every file has the contents that programs see and those that are durable (FileImage); every
// folder likewise has names that are seen and names that are durable.
//
// Crash() leaves, of each sector written since its file's last sync, the new contents, the old, or
// a torn mixture; of each file, the new size or the old; and of the creations, renames and removals
// since their folder's last sync, some in their order.  What was synced stays.
//
// A process that dies is three steps, so that its destructors cannot touch the disk any more:
// Stop(), destroying its objects, and Crash() when the power went too or Restart() when it did not.
//
// Not thread-safe.
class SimFileSystem final : public FileSystem {
 public:
  // `wait` lets simulated time pass for the caller (Scheduler::Block); none: disks take no time.
  explicit SimFileSystem(Random random, std::function<void(Duration)> wait = nullptr);
  ~SimFileSystem() override;

  // --- The end of a process.
  // All that changes something fails from here on, until one of the two below.
  void Stop();
  bool stopped() const { return stopped_; }
  // The power went.
  void Crash();
  // Another disk in its place, with nothing on it.  REQUIRES: the process has ended.
  void Empty();
  // What Crash() would leave just now, on a disk of its own that is fast and sound.
  std::unique_ptr<SimFileSystem> CopyAfterCrash(Random random) const;
  // Only the process ended: what it wrote is still seen.
  void Restart();
  // Operations that change something are counted from 1, syncs of files and folders among them
  // also by themselves.  Stop() happens right before operation (sync) number `n`, or the next of
  // some kind, and `on_stop` is told; 0, "": never.
  uint64_t operations() const { return operations_; }
  uint64_t syncs() const { return syncs_; }
  void StopBefore(uint64_t n) { stop_before_ = n; }
  void StopBeforeSync(uint64_t n) { stop_before_sync_ = n; }
  void StopBeforeKind(std::string kind) { stop_before_kind_ = std::move(kind); }
  void StopNoMore();
  void OnStop(std::function<void()> on_stop) { on_stop_ = std::move(on_stop); }
  // How many such operations there were, by DiskAccess::KindAndPath.
  const std::map<std::string, uint64_t>& kinds() const { return kinds_; }
  // Told before each, and the how many-th of its kind it is since the last start.
  using Watcher = std::function<void(const DiskAccess& access, uint64_t of_kind)>;
  void Watch(Watcher watcher) { watcher_ = std::move(watcher); }

  // --- Disk faults.
  // Operation number `n` fails with EIO.  If it is a sync, the pages count as written from then on,
  // as on Linux: each sector is durable or only seems so, and the next sync succeeds.
  void FailOperation(uint64_t n) { fail_operations_.insert(n); }
  void ClearFailOperations() { fail_operations_.clear(); }
  // Each access for which `fails` says so fails likewise: by kind of file, place, chance...
  void FailWhen(std::function<bool(const DiskAccess&)> fails) { fails_ = std::move(fails); }
  // How long each access takes.  A disk hangs that takes until the end of an episode.
  void DelayBy(std::function<Duration(const DiskAccess&)> delay) { delay_ = std::move(delay); }
  // The sum of file sizes that fits; beyond it writes fail as on a full disk.
  void SetCapacity(uint64_t bytes) { capacity_ = bytes; }
  uint64_t used() const { return used_; }
  // Flips a bit of the file at rest.
  void Rot(const std::string& path, uint64_t offset);
  // The same in any file, each byte as likely as the next; tells which.  Nothing without bytes.
  std::optional<std::string> RotAnywhere(Random* random);

  absl::StatusOr<std::unique_ptr<File>> Open(const std::string& path, OpenOptions options) override;
  bool Exists(const std::string& path) override;
  absl::StatusOr<uint64_t> FileSize(const std::string& path) override;
  absl::Status Rename(const std::string& from, const std::string& to) override;
  absl::Status Remove(const std::string& path) override;
  absl::Status CreateDirs(const std::string& path) override;
  absl::StatusOr<std::vector<std::string>> List(const std::string& dir) override;
  absl::Status SyncDir(const std::string& dir) override;
  absl::StatusOr<std::unique_ptr<FileLock>> Lock(const std::string& path) override;
  absl::StatusOr<DiskSpace> Space(const std::string& path) override;

 private:
  class Handle;
  class HeldLock;
  struct Inode;
  using InodePtr = std::shared_ptr<Inode>;
  using Names = std::map<std::string, InodePtr, std::less<>>;  // By full path.

  // A change of names that is not durable yet: `removed` goes, `added` names the inode.
  struct NameChange {
    std::string removed;
    std::string added;
    InodePtr inode;
  };

  // To be called first by everything that uses the disk; Change by all but reads.
  absl::Status Access(const DiskAccess& access);
  absl::Status Change(const DiskAccess& access);
  absl::Status Reserve(uint64_t more_bytes, const std::string& path) const;
  absl::Status SyncFile(Inode* inode, const std::string& path);
  static void ApplyTo(Names* names, const NameChange& change);
  void ChangeNames(NameChange change);
  void CountUsed();
  void CrashNames();

  Random random_;
  const std::function<void(Duration)> wait_;
  Names names_;
  Names durable_names_;
  std::vector<NameChange> pending_names_;
  std::set<std::string> locks_;
  uint64_t generation_ = 0;  // Of handles and locks; each process has its own.
  bool stopped_ = false;
  uint64_t operations_ = 0;
  uint64_t syncs_ = 0;
  uint64_t stop_before_ = 0;
  uint64_t stop_before_sync_ = 0;
  std::function<void()> on_stop_;
  std::string stop_before_kind_;
  std::map<std::string, uint64_t> kinds_;
  std::map<std::string, uint64_t> kinds_since_start_;
  Watcher watcher_;
  std::set<uint64_t> fail_operations_;
  std::function<bool(const DiskAccess&)> fails_;
  std::function<Duration(const DiskAccess&)> delay_;
  uint64_t capacity_ = UINT64_MAX;
  uint64_t used_ = 0;
};

}  // namespace tikv::sim
