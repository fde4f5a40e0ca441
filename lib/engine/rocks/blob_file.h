// RocksDB's blob file format, for which it has no public reader.  Included by this folder only.
//
// A file is a header, records in key order, and a footer.  A record:
//   8 bytes each   key size, stored value size, 0
//   4 bytes each   masked CRC-32C of those 24 bytes, and of key and stored value
//   the key, then the stored value; a compressed one begins with its full size as a varint
#pragma once

#include <absl/status/statusor.h>
#include <rocksdb/env.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace tikv::engine {

inline constexpr std::string_view kBlobSuffix = ".blob";

// "000123.blob"
std::string BlobFileName(uint64_t number);
// 0 if `path` is not that of a blob file.
uint64_t BlobFileNumber(std::string_view path);

// What a table file holds in place of a large value.
struct BlobIndex {
  uint64_t file = 0;
  uint64_t offset = 0, size = 0;  // Of the stored value.
  char compression = 0;           // 0: none.

  static constexpr char kEntryType = 0x11;  // In a table file.
  // Takes an iterator over a table file to the key's newest entry.
  static std::string SeekKey(std::string_view key);
  // Consumes one from the front of `in`.
  static std::optional<BlobIndex> Decode(std::string_view* in);
};

// Reads one file past RocksDB's caches.  What cannot be read counts as damaged.
class BlobFile {
 public:
  static constexpr uint64_t kHeaderBytes = 30, kRecordHeaderBytes = 32, kFooterBytes = 32;

  // An intact record.
  struct Record {
    std::string key;
    uint64_t end = 0;
  };

  // A missing file reads as an empty one.
  static absl::StatusOr<BlobFile> Open(rocksdb::Env* env, const std::string& dir, uint64_t number);

  uint64_t size() const { return size_; }
  // The size before compression.  Verifies no checksum.
  std::optional<uint64_t> ValueSize(const BlobIndex& index) const;
  // As in BlobIndex.  nullopt if the header or the footer is damaged, which fails every read.
  std::optional<char> Compression() const;
  std::optional<Record> RecordAt(uint64_t offset) const;
  // The first offset from `from` on with an intact record header, or size().
  uint64_t FindRecord(uint64_t from) const;

 private:
  BlobFile() = default;
  // Shorter at the end of the file, and empty after an error.
  std::string Read(uint64_t offset, uint64_t bytes) const;

  std::unique_ptr<rocksdb::RandomAccessFile> file_;
  uint64_t size_ = 0;
};

}  // namespace tikv::engine
