#include "lib/engine/rocks/blob_file.h"

#include <algorithm>
#include <array>
#include <bit>

#include "lib/base/bytes.h"
#include "lib/base/status.h"
#include "lib/engine/rocks/status.h"

namespace tikv::engine {
namespace {

uint32_t MaskedCrc32c(std::string_view bytes) {
  static constexpr auto kTable = [] {
    std::array<uint32_t, 256> table{};
    for (uint32_t i = 0; i < table.size(); ++i) {
      table[i] = i;
      for (int bit = 0; bit < 8; ++bit) table[i] = (table[i] >> 1) ^ ((table[i] & 1) * 0x82f63b78);
    }
    return table;
  }();
  uint32_t crc = UINT32_MAX;
  for (const char c : bytes) crc = kTable[(crc ^ static_cast<uint8_t>(c)) & 0xff] ^ (crc >> 8);
  return std::rotr(~crc, 15) + 0xa282ead8;
}

// Whether the first `checked` bytes are followed by their checksum.
bool HasChecksumAt(std::string_view bytes, size_t checked) {
  return bytes.size() >= checked + 4 &&
         MaskedCrc32c(bytes.substr(0, checked)) == GetLittle32(bytes.substr(checked));
}

bool IsRecordHeader(std::string_view bytes) {
  return bytes.size() >= BlobFile::kRecordHeaderBytes && HasChecksumAt(bytes, 24);
}

}  // namespace

std::string BlobFileName(uint64_t number) { return fmt::format("{:06}{}", number, kBlobSuffix); }

uint64_t BlobFileNumber(std::string_view path) {
  if (!path.ends_with(kBlobSuffix)) return 0;
  return LeadingNumber(path.substr(path.rfind('/') + 1));
}

std::string BlobIndex::SeekKey(std::string_view key) {
  std::string internal(key);
  PutLittle64(&internal, UINT64_MAX << 8 | kEntryType);
  return internal;
}

std::optional<BlobIndex> BlobIndex::Decode(std::string_view* in) {
  constexpr uint64_t kPlainBlob = 1;
  if (GetVarint(in) != kPlainBlob) return std::nullopt;
  const auto file = GetVarint(in), offset = GetVarint(in), size = GetVarint(in);
  const auto compression = GetVarint(in);
  if (!file || !offset || !size || !compression) return std::nullopt;
  return BlobIndex{*file, *offset, *size, static_cast<char>(*compression)};
}

absl::StatusOr<BlobFile> BlobFile::Open(rocksdb::Env* env, const std::string& dir,
                                        uint64_t number) {
  const std::string path = dir + "/" + BlobFileName(number);
  BlobFile blobs;
  rocksdb::Status s = env->GetFileSize(path, &blobs.size_);
  if (s.ok()) s = env->NewRandomAccessFile(path, &blobs.file_, {});
  if (s.IsPathNotFound() || s.IsCorruption()) return BlobFile();
  RETURN_IF_ERROR(FromRocks(s, "open " + path));
  return blobs;
}

std::optional<uint64_t> BlobFile::ValueSize(const BlobIndex& index) const {
  if (index.compression == 0) return index.size;
  const std::string start = Read(index.offset, 5);
  std::string_view varint = start;
  return GetVarint(&varint);
}

std::optional<char> BlobFile::Compression() const {
  constexpr uint32_t kMagic = 2395959, kVersion = 1;
  constexpr size_t kCompressionAt = 13;
  if (size_ < kHeaderBytes + kFooterBytes) return std::nullopt;
  if (!HasChecksumAt(Read(size_ - kFooterBytes, kFooterBytes), 28)) return std::nullopt;
  // The header has no checksum.  Its other fields are 0 in the default column family.
  std::string expected;
  PutLittle32(&expected, kMagic);
  PutLittle32(&expected, kVersion);
  expected.resize(kHeaderBytes);
  const std::string header = Read(0, kHeaderBytes);
  if (header.size() != kHeaderBytes) return std::nullopt;
  expected[kCompressionAt] = header[kCompressionAt];
  return header == expected ? std::optional(header[kCompressionAt]) : std::nullopt;
}

std::optional<BlobFile::Record> BlobFile::RecordAt(uint64_t offset) const {
  const std::string bytes = Read(offset, kRecordHeaderBytes);
  const std::string_view header = bytes;
  if (!IsRecordHeader(header)) return std::nullopt;
  const uint64_t key_size = GetLittle64(header), value_size = GetLittle64(header.substr(8));
  const std::string body = Read(offset + kRecordHeaderBytes, key_size + value_size);
  if (MaskedCrc32c(body) != GetLittle32(header.substr(28))) return std::nullopt;
  return Record{body.substr(0, key_size), offset + kRecordHeaderBytes + body.size()};
}

uint64_t BlobFile::FindRecord(uint64_t from) const {
  constexpr uint64_t kWindow = 64 << 10;
  for (; from < size_; from += kWindow) {
    const std::string window = Read(from, kWindow + kRecordHeaderBytes);
    for (size_t i = 0; i < window.size(); ++i) {
      if (IsRecordHeader(std::string_view(window).substr(i))) return from + i;
    }
  }
  return size_;
}

std::string BlobFile::Read(uint64_t offset, uint64_t bytes) const {
  std::string buffer(std::min(bytes, size_ - std::min(offset, size_)), '\0');
  if (buffer.empty()) return buffer;
  rocksdb::Slice read;
  return file_->Read(offset, buffer.size(), &read, buffer.data()).ok() ? read.ToString() : "";
}

}  // namespace tikv::engine
