// FileSystemWrapper: the base of file systems that change a few operations of another one.
#pragma once

#include "lib/env/file_system.h"

namespace tikv {

// Passes everything on to `files`, which must outlive it.
class FileSystemWrapper : public FileSystem {
 public:
  explicit FileSystemWrapper(FileSystem* files) : files_(files) {}

  absl::StatusOr<std::unique_ptr<File>> Open(const std::string& path,
                                             OpenOptions options) override {
    return files_->Open(path, options);
  }
  bool Exists(const std::string& path) override { return files_->Exists(path); }
  absl::StatusOr<uint64_t> FileSize(const std::string& path) override {
    return files_->FileSize(path);
  }
  absl::Status Rename(const std::string& from, const std::string& to) override {
    return files_->Rename(from, to);
  }
  absl::Status Remove(const std::string& path) override { return files_->Remove(path); }
  absl::Status CreateDirs(const std::string& path) override { return files_->CreateDirs(path); }
  absl::StatusOr<std::vector<std::string>> List(const std::string& dir) override {
    return files_->List(dir);
  }
  absl::Status SyncDir(const std::string& dir) override { return files_->SyncDir(dir); }
  absl::StatusOr<std::unique_ptr<FileLock>> Lock(const std::string& path) override {
    return files_->Lock(path);
  }
  absl::StatusOr<DiskSpace> Space(const std::string& path) override { return files_->Space(path); }

 private:
  FileSystem* const files_;
};

}  // namespace tikv
