#include "server/disk/timed_files.h"

#include <type_traits>
#include <utility>

#include "lib/base/status.h"

namespace tikv::server {
namespace {

class TimedFile final : public File {
 public:
  TimedFile(std::unique_ptr<File> file, Clock* clock, DiskObserver* observer)
      : file_(std::move(file)), clock_(clock), observer_(observer) {}

  absl::StatusOr<size_t> ReadAt(uint64_t offset, char* out, size_t n) const override {
    return Timed(DiskWork::kRead, [&] { return file_->ReadAt(offset, out, n); });
  }
  absl::Status WriteAt(uint64_t offset, std::string_view data) override {
    return Timed(DiskWork::kWrite, [&] { return file_->WriteAt(offset, data); });
  }
  absl::Status Append(std::string_view data) override {
    return Timed(DiskWork::kWrite, [&] { return file_->Append(data); });
  }
  absl::Status SyncData() override {
    return Timed(DiskWork::kSync, [&] { return file_->SyncData(); });
  }
  absl::Status Sync() override {
    return Timed(DiskWork::kSync, [&] { return file_->Sync(); });
  }
  absl::Status Truncate(uint64_t size) override { return file_->Truncate(size); }
  absl::Status Allocate(uint64_t size) override {
    return Timed(DiskWork::kAllocate, [&] { return file_->Allocate(size); });
  }
  absl::StatusOr<uint64_t> Size() const override { return file_->Size(); }
  absl::Status DropCache() override { return file_->DropCache(); }

 private:
  template <class F>
  std::invoke_result_t<F> Timed(DiskWork work, F f) const {
    const MonotonicTime begun = clock_->Now();
    auto result = f();
    observer_->OnDiskWork(work, clock_->Now() - begun);
    return result;
  }

  const std::unique_ptr<File> file_;
  Clock* const clock_;
  DiskObserver* const observer_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<File>> TimedFiles::Open(const std::string& path,
                                                       OpenOptions options) {
  ASSIGN_OR_RETURN(std::unique_ptr<File> file, FileSystemWrapper::Open(path, options));
  return std::make_unique<TimedFile>(std::move(file), clock_, observer_);
}

}  // namespace tikv::server
