#include "lib/engine/rocks/nonblocking_reads.h"

#include <fcntl.h>
#include <sys/uio.h>
#include <unistd.h>

#include <cerrno>
#include <system_error>

#include "lib/engine/rocks/blob_file.h"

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
  return error == ENOENT ? rocksdb::IOStatus::PathNotFound(path, text)
                         : rocksdb::IOStatus::IOError(path, text);
}

// RocksDB's own class does not expose its descriptor.
class NonblockingFile final : public rocksdb::FSRandomAccessFile {
 public:
  NonblockingFile(std::string path, int fd) : path_(std::move(path)), fd_(fd) {}
  ~NonblockingFile() override { close(fd_); }
  NonblockingFile(const NonblockingFile&) = delete;
  NonblockingFile& operator=(const NonblockingFile&) = delete;

  rocksdb::IOStatus Read(uint64_t offset, size_t n, const rocksdb::IOOptions& io,
                         rocksdb::Slice* result, char* scratch,
                         rocksdb::IODebugContext*) const override {
    *result = {scratch, 0};
    size_t done = 0;
    if (blob_file_ != 0) NoteBlobFile(blob_file_, /*opening=*/offset == 0);
    if (io.timeout == kDoNotWait || (blob_file_ != 0 && NonblockingBlobs::active())) {
      if (!ReadCached(offset, {scratch, n})) return rocksdb::IOStatus::TimedOut();
      done = n;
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
  // Leaves errors for the blocking read to report.
  bool ReadCached(uint64_t offset, iovec into) const {
    return into.iov_len <= kMaxNonblockingBytes &&
           preadv2(fd_, &into, 1, static_cast<off_t>(offset), RWF_NOWAIT) ==
               static_cast<ssize_t>(into.iov_len);
  }

  const std::string path_;
  const int fd_;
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
