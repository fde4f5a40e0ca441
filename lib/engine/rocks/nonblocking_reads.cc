#include "lib/engine/rocks/nonblocking_reads.h"

#include <fcntl.h>
#include <sys/uio.h>
#include <unistd.h>

#include <cerrno>
#include <system_error>
#include <tuple>

#include "lib/engine/batch_prefetcher.h"
#include "lib/engine/rocks/blob_file.h"
#include "lib/engine/rocks/readahead.h"
#include "lib/env/disk_waits.h"

namespace tikv::engine {
namespace {

// Copying and checking more than this takes longer than handing the read to another thread.
constexpr size_t kMaxNonblockingBytes = 128 << 10;

thread_local uint64_t last_blob_file = 0;
thread_local uint64_t written_blob_file = 0;

// A compaction that fails on a blob still asks for the size of its own output, for which encryption
// reads the start of that file.
void NoteBlobFile(uint64_t number, bool opening) {
  if (!opening || number != written_blob_file) last_blob_file = number;
}

rocksdb::IOStatus ErrnoStatus(const std::string& path) {
  const int error = errno;
  const std::string text = std::generic_category().message(error);
  // A bad sector, or a checksum of the file system's own.
  if (error == EIO || error == EBADMSG || error == EUCLEAN)
    return rocksdb::IOStatus::Corruption(path, text);
  return error == ENOENT ? rocksdb::IOStatus::PathNotFound(path, text)
                         : rocksdb::IOStatus::IOError(path, text);
}

struct Descriptor {
  explicit Descriptor(int open) : fd(open) {}
  ~Descriptor() { close(fd); }
  Descriptor(const Descriptor&) = delete;
  Descriptor& operator=(const Descriptor&) = delete;

  const int fd;
};

// RocksDB's own class does not expose its descriptor.
class NonblockingFile final : public rocksdb::FSRandomAccessFile {
 public:
  NonblockingFile(std::string path, int fd) : path_(std::move(path)), fd_(fd) {}

  rocksdb::IOStatus Read(uint64_t offset, size_t n, const rocksdb::IOOptions& io,
                         rocksdb::Slice* result, char* scratch,
                         rocksdb::IODebugContext*) const override {
    *result = {scratch, 0};
    if (blob_file_ != 0) NoteBlobFile(blob_file_, /*opening=*/offset == 0);
    const bool may_wait =
        io.timeout != kDoNotWait && (blob_file_ == 0 || !NonblockingBlobs::active());
    if (!may_wait && n > kMaxNonblockingBytes) return rocksdb::IOStatus::TimedOut();
    const iovec into{scratch, n};
    // Errors are left for the blocking read to report.
    const ssize_t cached = preadv2(fd_, &into, 1, static_cast<off_t>(offset), RWF_NOWAIT);
    size_t done = cached < 0 ? 0 : static_cast<size_t>(cached);
    if (done < n) {
      const bool certain = cached >= 0 || errno == EAGAIN;
      if (!may_wait) {
        if (certain) StartForBatch(offset, n);
        return rocksdb::IOStatus::TimedOut();
      }
      DiskWaits::Note();
      const Readahead::Window window = readahead_.OnMiss({offset, offset + n}, certain);
      if (window.size() > n) readahead(fd_, static_cast<off_t>(window.begin), window.size());
    }
    while (done < n) {
      const ssize_t got = pread(fd_, scratch + done, n - done, static_cast<off_t>(offset + done));
      if (got == 0) break;
      if (got < 0 && errno != EINTR) return ErrnoStatus(path_);
      if (got > 0) done += static_cast<size_t>(got);
    }
    *result = {scratch, done};
    return rocksdb::IOStatus::OK();
  }

  rocksdb::IOStatus Prefetch(uint64_t offset, size_t n, const rocksdb::IOOptions& io,
                             rocksdb::IODebugContext*) override {
    if (io.timeout != kDoNotWait) readahead(fd_, static_cast<off_t>(offset), n);
    return rocksdb::IOStatus::OK();
  }

  void Hint(AccessPattern pattern) override {
    posix_fadvise(fd_, 0, 0, pattern == kRandom ? POSIX_FADV_RANDOM : POSIX_FADV_NORMAL);
  }

 private:
  void StartForBatch(uint64_t offset, size_t n) const {
    std::vector<Task>* const reads = BatchPrefetcher::started_reads();
    if (reads == nullptr) return;
    posix_fadvise(fd_, static_cast<off_t>(offset), static_cast<off_t>(n), POSIX_FADV_WILLNEED);
    reads->push_back([file = owner_, last = static_cast<off_t>(offset + n - 1)] {
      char byte = 0;
      std::ignore = pread(file->fd, &byte, 1, last);
    });
  }

  const std::string path_;
  const int fd_;
  const std::shared_ptr<Descriptor> owner_ = std::make_shared<Descriptor>(fd_);
  mutable Readahead readahead_;
  const uint64_t blob_file_ = BlobFileNumber(path_);
};

class NonblockingFileSystem final : public rocksdb::FileSystemWrapper {
 public:
  NonblockingFileSystem() : FileSystemWrapper(rocksdb::FileSystem::Default()) {}

  const char* Name() const override { return "tikv.NonblockingFileSystem"; }

  rocksdb::IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* file,
                                    rocksdb::IODebugContext* debug) override {
    if (const uint64_t number = BlobFileNumber(path); number != 0) written_blob_file = number;
    return target()->NewWritableFile(path, options, file, debug);
  }

  // Opening a blob file begins with this.
  rocksdb::IOStatus GetFileSize(const std::string& path, const rocksdb::IOOptions& io,
                                uint64_t* size, rocksdb::IODebugContext* debug) override {
    if (const uint64_t number = BlobFileNumber(path); number != 0) {
      if (NonblockingBlobs::active()) return rocksdb::IOStatus::TimedOut();
      NoteBlobFile(number, /*opening=*/true);
    }
    return target()->GetFileSize(path, io, size, debug);
  }

  rocksdb::IOStatus NewRandomAccessFile(const std::string& path,
                                        const rocksdb::FileOptions& options,
                                        std::unique_ptr<rocksdb::FSRandomAccessFile>* file,
                                        rocksdb::IODebugContext*) override {
    if (options.io_options.timeout == kDoNotWait) return rocksdb::IOStatus::TimedOut();
    const auto fd = static_cast<int>(TEMP_FAILURE_RETRY(open(path.c_str(), O_RDONLY | O_CLOEXEC)));
    if (fd < 0) return ErrnoStatus(path);
    fcntl(fd, F_SETFL, O_NOATIME);  // Updating it may wait for the journal.  Only the owner may.
    *file = std::make_unique<NonblockingFile>(path, fd);
    return rocksdb::IOStatus::OK();
  }
};

}  // namespace

std::shared_ptr<rocksdb::FileSystem> NewNonblockingFileSystem() {
  return std::make_shared<NonblockingFileSystem>();
}

uint64_t LastBlobFileRead() { return last_blob_file; }

}  // namespace tikv::engine
