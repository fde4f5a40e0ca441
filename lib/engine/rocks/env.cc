#include "lib/engine/rocks/env.h"

#include <rocksdb/file_system.h>

#include <algorithm>
#include <array>

#include "lib/base/status.h"
#include "lib/encryption/encrypted_files.h"
#include "lib/engine/rocks/iterator.h"
#include "lib/engine/rocks/nonblocking_reads.h"
#include "lib/engine/rocks/wal_holes.h"

namespace tikv::engine {
namespace {

using encryption::KeyStream, encryption::kFilePrefixBytes;
using rocksdb::FileOptions, rocksdb::IODebugContext, rocksdb::IOOptions, rocksdb::IOStatus,
    rocksdb::Slice;

IOStatus Decrypt(IOStatus read, const KeyStream& stream, uint64_t offset, Slice* result,
                 char* scratch) {
  if (!read.ok()) return read;
  stream.Apply(offset, ToView(*result), scratch);
  *result = Slice(scratch, result->size());
  return read;
}

// These derive from RocksDB's interfaces and not from its wrappers, which would pass on every
// method that is not overridden, and so bypass the cipher.
template <class Interface>
class WithCipher : public Interface {
 public:
  WithCipher(std::unique_ptr<Interface> file, KeyStream stream)
      : file_(std::move(file)), stream_(std::move(stream)) {}

 protected:
  const std::unique_ptr<Interface> file_;
  const KeyStream stream_;
};

class DecryptingSequentialFile final : public WithCipher<rocksdb::FSSequentialFile> {
 public:
  DecryptingSequentialFile(std::unique_ptr<rocksdb::FSSequentialFile> file, KeyStream stream,
                           bool is_log)
      : WithCipher(std::move(file), std::move(stream)), is_log_(is_log) {}

  IOStatus Read(size_t n, const IOOptions& io, Slice* result, char* scratch,
                IODebugContext* debug) override {
    std::string buffer(n, '\0');
    IOStatus s = file_->Read(n, io, result, buffer.data(), debug);
    const std::string_view stored = ToView(*result);
    stream_.Apply(offset_, stored, scratch);
    if (is_log_) KeepUnwrittenHeader(stored, scratch);
    *result = Slice(scratch, stored.size());
    offset_ += result->size();
    return s;
  }
  IOStatus Skip(uint64_t n) override {
    offset_ += n;
    return file_->Skip(n);
  }

 private:
  const bool is_log_;
  uint64_t offset_ = 0;
};

class DecryptingRandomFile final : public WithCipher<rocksdb::FSRandomAccessFile> {
 public:
  using WithCipher::WithCipher;

  IOStatus Read(uint64_t offset, size_t n, const IOOptions& io, Slice* result, char* scratch,
                IODebugContext* debug) const override {
    return Decrypt(file_->Read(kFilePrefixBytes + offset, n, io, result, scratch, debug), stream_,
                   offset, result, scratch);
  }
  IOStatus Prefetch(uint64_t offset, size_t n, const IOOptions& io,
                    IODebugContext* debug) override {
    return file_->Prefetch(kFilePrefixBytes + offset, n, io, debug);
  }
  void Hint(AccessPattern pattern) override { file_->Hint(pattern); }
};

class EncryptingFile final : public WithCipher<rocksdb::FSWritableFile> {
 public:
  using WithCipher::Append;
  using WithCipher::WithCipher;

  IOStatus Append(const Slice& data, const IOOptions& io, IODebugContext* debug) override {
    const auto encrypted = std::make_unique_for_overwrite<char[]>(data.size());
    stream_.Apply(size_, ToView(data), encrypted.get());
    size_ += data.size();
    return file_->Append(Slice(encrypted.get(), data.size()), io, debug);
  }
  uint64_t GetFileSize(const IOOptions&, IODebugContext*) override { return size_; }
  IOStatus Close(const IOOptions& io, IODebugContext* debug) override {
    return file_->Close(io, debug);
  }
  IOStatus Flush(const IOOptions& io, IODebugContext* debug) override {
    return file_->Flush(io, debug);
  }
  IOStatus Sync(const IOOptions& io, IODebugContext* debug) override {
    return file_->Sync(io, debug);
  }
  IOStatus Fsync(const IOOptions& io, IODebugContext* debug) override {
    return file_->Fsync(io, debug);
  }
  bool IsSyncThreadSafe() const override { return file_->IsSyncThreadSafe(); }
  IOStatus RangeSync(uint64_t offset, uint64_t n, const IOOptions& io,
                     IODebugContext* debug) override {
    return file_->RangeSync(kFilePrefixBytes + offset, n, io, debug);
  }

 private:
  uint64_t size_ = 0;
};

// For BlankDamagedBlocks, the only writer that overwrites.
class EncryptingRandomFile final : public WithCipher<rocksdb::FSRandomRWFile> {
 public:
  using WithCipher::WithCipher;

  IOStatus Write(uint64_t offset, const Slice& data, const IOOptions& io,
                 IODebugContext* debug) override {
    std::string encrypted = data.ToString();
    stream_.Apply(offset, encrypted, encrypted.data());
    return file_->Write(kFilePrefixBytes + offset, encrypted, io, debug);
  }
  IOStatus Read(uint64_t offset, size_t n, const IOOptions& io, Slice* result, char* scratch,
                IODebugContext* debug) const override {
    return Decrypt(file_->Read(kFilePrefixBytes + offset, n, io, result, scratch, debug), stream_,
                   offset, result, scratch);
  }
  IOStatus Close(const IOOptions& io, IODebugContext* debug) override {
    return file_->Close(io, debug);
  }
  IOStatus Flush(const IOOptions& io, IODebugContext* debug) override {
    return file_->Flush(io, debug);
  }
  IOStatus Sync(const IOOptions& io, IODebugContext* debug) override {
    return file_->Sync(io, debug);
  }
};

class EncryptingFileSystem final : public rocksdb::FileSystemWrapper {
 public:
  EncryptingFileSystem(const std::shared_ptr<rocksdb::FileSystem>& files, encryption::KeyRing* keys)
      : FileSystemWrapper(files), keys_(keys) {}

  const char* Name() const override { return "tikv.EncryptingFileSystem"; }
  void SupportedOps(int64_t& operations) override { operations = 0; }

  IOStatus NewSequentialFile(const std::string& path, const FileOptions& options,
                             std::unique_ptr<rocksdb::FSSequentialFile>* file,
                             IODebugContext* debug) override {
    std::optional<KeyStream> stream;
    IOStatus s = FindStream(path, &stream);
    if (s.ok()) s = target()->NewSequentialFile(path, options, file, debug);
    if (!s.ok() || !stream) return s;
    s = (*file)->Skip(kFilePrefixBytes);
    const bool is_log =
        path.ends_with(".log") || path.substr(path.rfind('/') + 1).starts_with("MANIFEST-");
    *file = std::make_unique<DecryptingSequentialFile>(std::move(*file), *stream, is_log);
    return s;
  }

  IOStatus NewRandomAccessFile(const std::string& path, const FileOptions& options,
                               std::unique_ptr<rocksdb::FSRandomAccessFile>* file,
                               IODebugContext* debug) override {
    std::optional<KeyStream> stream;
    IOStatus s = target()->NewRandomAccessFile(path, options, file, debug);
    if (s.ok()) s = FindStream(path, &stream);
    if (s.ok() && stream) *file = std::make_unique<DecryptingRandomFile>(std::move(*file), *stream);
    return s;
  }

  IOStatus NewRandomRWFile(const std::string& path, const FileOptions& options,
                           std::unique_ptr<rocksdb::FSRandomRWFile>* file,
                           IODebugContext* debug) override {
    std::optional<KeyStream> stream;
    IOStatus s = FindStream(path, &stream);
    if (s.ok()) s = target()->NewRandomRWFile(path, options, file, debug);
    if (s.ok() && stream) *file = std::make_unique<EncryptingRandomFile>(std::move(*file), *stream);
    return s;
  }

  // The prefix needs no sync of its own.  A file that loses it was never synced, and reads as one
  // that is empty or damaged from its first byte on.
  IOStatus NewWritableFile(const std::string& path, const FileOptions& options,
                           std::unique_ptr<rocksdb::FSWritableFile>* file,
                           IODebugContext* debug) override {
    auto key = keys_->NewFileKey();
    if (!key.ok()) return IOStatus::IOError(ToSlice(Message(key.status())));
    IOStatus s = target()->NewWritableFile(path, options, file, debug);
    if (!s.ok() || !key->has_value()) return s;
    (*key)->tag.resize(kFilePrefixBytes);
    s = (*file)->Append((*key)->tag, options.io_options, debug);
    *file = std::make_unique<EncryptingFile>(std::move(*file), (*key)->stream);
    return s;
  }

  // RocksDB would trim a preallocated log, or sync a file that its writer has synced.
  IOStatus ReopenWritableFile(const std::string&, const FileOptions&,
                              std::unique_ptr<rocksdb::FSWritableFile>*, IODebugContext*) override {
    return IOStatus::NotSupported("encrypted files cannot be reopened");
  }

  IOStatus GetFileSize(const std::string& path, const IOOptions& io, uint64_t* size,
                       IODebugContext* debug) override {
    IOStatus s = target()->GetFileSize(path, io, size, debug);
    // Closing any descriptor of LOCK, which is empty, would release the lock.
    if (!s.ok() || *size == 0) return s;
    std::optional<KeyStream> stream;
    s = FindStream(path, &stream);
    if (stream) *size -= std::min<uint64_t>(*size, kFilePrefixBytes);
    return s;
  }

 private:
  IOStatus FindStream(const std::string& path, std::optional<KeyStream>* stream) const {
    std::unique_ptr<rocksdb::FSRandomAccessFile> file;
    std::array<char, encryption::kKeyTagBytes> buffer{};
    Slice tag;
    IOStatus s = target()->NewRandomAccessFile(path, {}, &file, nullptr);
    if (s.ok()) s = file->Read(0, buffer.size(), {}, &tag, buffer.data(), nullptr);
    if (!s.ok()) return s;
    auto found = keys_->StreamOf(ToView(tag));
    if (!found.ok()) return IOStatus::IOError(path, ToSlice(Message(found.status())));
    *stream = *std::move(found);
    return s;
  }

  encryption::KeyRing* const keys_;
};

}  // namespace

std::unique_ptr<rocksdb::Env> NewEnv(encryption::KeyRing* keys) {
  std::shared_ptr<rocksdb::FileSystem> files = NewNonblockingFileSystem();
  if (keys != nullptr) files = std::make_shared<EncryptingFileSystem>(files, keys);
  return rocksdb::NewCompositeEnv(WithVisibleHoles(files));
}

}  // namespace tikv::engine
