#include "lib/engine/rocks/nonblocking_reads.h"

#include <fcntl.h>
#include <sys/uio.h>
#include <unistd.h>

#include <cerrno>
#include <system_error>

namespace tikv::engine {
namespace {

// Copying and checking more than this takes longer than handing the read to another thread.
constexpr size_t kMaxNonblockingBytes = 128 << 10;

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
    if (io.timeout == kDoNotWait) {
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
};

class NonblockingFileSystem final : public rocksdb::FileSystemWrapper {
 public:
  NonblockingFileSystem() : FileSystemWrapper(rocksdb::FileSystem::Default()) {}

  const char* Name() const override { return "tikv.NonblockingFileSystem"; }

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

}  // namespace tikv::engine
