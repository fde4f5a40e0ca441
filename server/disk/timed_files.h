// TimedFiles: a file system that tells how long its files took.
#pragma once

#include "lib/env/clock.h"
#include "lib/env/file_system_wrapper.h"

namespace tikv::server {

enum class DiskWork { kAllocate, kWrite, kSync, kRead };

// Called by the thread that did the work; must be quick.
class DiskObserver {
 public:
  virtual ~DiskObserver() = default;
  virtual void OnDiskWork(DiskWork work, Duration took) = 0;
};

// Passes everything on.  All that is given must outlive it and its files.
class TimedFiles final : public FileSystemWrapper {
 public:
  TimedFiles(FileSystem* files, Clock* clock, DiskObserver* observer)
      : FileSystemWrapper(files), clock_(clock), observer_(observer) {}

  absl::StatusOr<std::unique_ptr<File>> Open(const std::string& path, OpenOptions options) override;

 private:
  Clock* const clock_;
  DiskObserver* const observer_;
};

}  // namespace tikv::server
