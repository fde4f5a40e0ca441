#include "lib/engine/rocks/wal_holes.h"

#include <rocksdb/file_system.h>

#include <cstring>
#include <utility>

namespace tikv::engine {
namespace {

// RocksDB's log format: blocks of records, each behind a header of checksum, length and type; what
// is left of a block and too short for a header is padding.
constexpr size_t kBlock = 32 << 10;
constexpr size_t kHeader = 7, kLengthAt = 4, kTypeAt = 6;

// Whole, first, middle or last.  We write no others, and some make RocksDB's reader loop forever.
bool HasRecordType(const char* header) { return header[kTypeAt] >= 1 && header[kTypeAt] <= 4; }

// The place of the first header in a block that `matches`; `size` if there is none.
template <class Predicate>
size_t FindHeader(const char* block, size_t size, Predicate matches) {
  for (size_t at = 0; at + kHeader <= size;) {
    if (matches(at)) return at;
    const auto byte = [&](size_t i) { return size_t{static_cast<uint8_t>(block[at + i])}; };
    at += kHeader + byte(kLengthAt) + (byte(kLengthAt + 1) << 8);
  }
  return size;
}

// RocksDB reads a log block by block.
class LogReader final : public rocksdb::FSSequentialFileOwnerWrapper {
 public:
  using FSSequentialFileOwnerWrapper::FSSequentialFileOwnerWrapper;

  rocksdb::IOStatus Read(size_t n, const rocksdb::IOOptions& options, rocksdb::Slice* result,
                         char* scratch, rocksdb::IODebugContext* context) override {
    const rocksdb::IOStatus s =
        FSSequentialFileOwnerWrapper::Read(n, options, result, scratch, context);
    if (!s.ok() || n != kBlock) return s;
    const size_t hole = FindHeader(result->data(), result->size(),
                                   [&](size_t at) { return !HasRecordType(result->data() + at); });
    if (hole == result->size()) return s;
    if (result->data() != scratch) std::memcpy(scratch, result->data(), result->size());
    std::memset(scratch + hole, 0xff, kHeader);  // A record longer than its block.
    *result = rocksdb::Slice(scratch, result->size());
    return s;
  }
};

class HoleFinder final : public rocksdb::FileSystemWrapper {
 public:
  using FileSystemWrapper::FileSystemWrapper;

  const char* Name() const override { return "tikv.FileSystem"; }

  rocksdb::IOStatus NewSequentialFile(const std::string& path, const rocksdb::FileOptions& options,
                                      std::unique_ptr<rocksdb::FSSequentialFile>* file,
                                      rocksdb::IODebugContext* context) override {
    rocksdb::IOStatus s = FileSystemWrapper::NewSequentialFile(path, options, file, context);
    if (s.ok() && path.ends_with(".log")) *file = std::make_unique<LogReader>(std::move(*file));
    return s;
  }
};

}  // namespace

std::shared_ptr<rocksdb::FileSystem> WithVisibleHoles(
    const std::shared_ptr<rocksdb::FileSystem>& files) {
  return std::make_shared<HoleFinder>(files);
}

void KeepUnwrittenHeader(std::string_view stored, char* block) {
  const size_t hole = FindHeader(block, stored.size(), [&](size_t at) {
    const bool all_zeros =
        stored.substr(at, kHeader).find_first_not_of('\0') == std::string_view::npos;
    return all_zeros || (stored[at + kTypeAt] == 0 && !HasRecordType(block + at));
  });
  if (hole < stored.size()) std::memset(block + hole, 0, kHeader);
}

}  // namespace tikv::engine
