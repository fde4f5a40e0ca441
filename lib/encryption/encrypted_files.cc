#include "lib/encryption/encrypted_files.h"

#include <algorithm>

#include "lib/base/status.h"

namespace tikv::encryption {
namespace {

class EncryptedFile final : public File {
 public:
  EncryptedFile(std::unique_ptr<File> file, KeyStream stream, uint64_t prefix)
      : file_(std::move(file)), stream_(std::move(stream)), prefix_(prefix) {}

  absl::StatusOr<size_t> ReadAt(uint64_t offset, char* out, size_t n) const override {
    ASSIGN_OR_RETURN(const size_t read, file_->ReadAt(prefix_ + offset, out, n));
    stream_.Apply(offset, {out, read}, out);
    return read;
  }
  absl::Status WriteAt(uint64_t offset, std::string_view data) override {
    const auto encrypted = std::make_unique_for_overwrite<char[]>(data.size());
    stream_.Apply(offset, data, encrypted.get());
    return file_->WriteAt(prefix_ + offset, {encrypted.get(), data.size()});
  }
  absl::Status Append(std::string_view data) override {
    ASSIGN_OR_RETURN(const uint64_t size, Size());
    return WriteAt(size, data);
  }
  absl::StatusOr<uint64_t> Size() const override {
    ASSIGN_OR_RETURN(const uint64_t size, file_->Size());
    return std::max(size, prefix_) - prefix_;
  }
  absl::Status SyncData() override { return file_->SyncData(); }
  absl::Status Sync() override { return file_->Sync(); }
  absl::Status Truncate(uint64_t size) override { return file_->Truncate(prefix_ + size); }
  absl::Status Allocate(uint64_t size) override { return file_->Allocate(prefix_ + size); }
  absl::Status DropCache() override { return file_->DropCache(); }

 private:
  const std::unique_ptr<File> file_;
  const KeyStream stream_;
  const uint64_t prefix_;
};

}  // namespace

std::unique_ptr<File> NewEncryptedFile(std::unique_ptr<File> file, KeyStream stream,
                                       uint64_t prefix_bytes) {
  return std::make_unique<EncryptedFile>(std::move(file), std::move(stream), prefix_bytes);
}

absl::StatusOr<std::unique_ptr<File>> EncryptedFiles::Open(const std::string& path,
                                                           OpenOptions options) {
  ASSIGN_OR_RETURN(std::unique_ptr<File> file, FileSystemWrapper::Open(path, options));
  if (keys_ == nullptr || !path.ends_with(suffix_)) return file;
  std::string tag(kKeyTagBytes, '\0');
  ASSIGN_OR_RETURN(const size_t read, file->ReadAt(0, tag.data(), tag.size()));
  if (read == 0 && options.write) {
    ASSIGN_OR_RETURN(std::optional<FileKey> key, keys_->NewFileKey());
    if (!key) return file;
    key->tag.resize(kFilePrefixBytes);
    RETURN_IF_ERROR(file->WriteAt(0, key->tag));
    return NewEncryptedFile(std::move(file), std::move(key->stream), kFilePrefixBytes);
  }
  const auto stream = keys_->StreamOf({tag.data(), read});
  if (!stream.ok()) return Annotate(stream.status(), path);
  if (!stream->has_value()) return file;
  return NewEncryptedFile(std::move(file), **stream, kFilePrefixBytes);
}

absl::StatusOr<uint64_t> EncryptedFiles::FileSize(const std::string& path) {
  ASSIGN_OR_RETURN(const std::unique_ptr<File> file, Open(path, OpenOptions::Read()));
  return file->Size();
}

}  // namespace tikv::encryption
