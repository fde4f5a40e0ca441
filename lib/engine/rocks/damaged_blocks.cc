#include "lib/engine/rocks/damaged_blocks.h"

#include <absl/strings/numbers.h>
#include <rocksdb/env.h>
#include <rocksdb/sst_file_reader.h>

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "lib/base/bytes.h"
#include "lib/base/check.h"
#include "lib/base/status.h"
#include "lib/encryption/crypto.h"
#include "lib/engine/rocks/env.h"
#include "lib/engine/rocks/iterator.h"
#include "lib/engine/rocks/status.h"

namespace tikv::engine {
namespace {

struct BlockPlace {
  uint64_t offset = 0;
  uint64_t size = 0;  // Without the trailer.
};

// From "block checksum mismatch: ..., type = 4  in PATH offset 123 size 456".  Type 4 is XXH3.
std::optional<BlockPlace> MismatchedBlock(const rocksdb::Status& status) {
  constexpr std::string_view kOffset = " offset ", kSize = " size ";
  const std::string text = status.ToString();
  const size_t offset = text.rfind(kOffset), size = text.rfind(kSize);
  if (text.find("block checksum mismatch: stored = ") == std::string::npos ||
      text.find(", type = 4 ") == std::string::npos || size == std::string::npos || offset > size) {
    return std::nullopt;
  }
  BlockPlace place;
  const size_t digits = offset + kOffset.size();
  if (!absl::SimpleAtoi(text.substr(digits, size - digits), &place.offset) ||
      !absl::SimpleAtoi(text.substr(size + kSize.size()), &place.size)) {
    return std::nullopt;
  }
  return place;
}

// A block that ends in four zeros has no restart points, which RocksDB reads as no entries.  The
// rest is random: known bytes would give away the key stream of the old block.  The trailer is the
// compression type, 0 for none, and the low half of the checksum.
std::string EmptyBlock(uint64_t size) {
  std::string block = encryption::SecureRandom(size - std::min<uint64_t>(size, 4));
  block.resize(size + 1);
  PutLittle32(&block, static_cast<uint32_t>(XXH3_64bits(block.data(), size)));
  return block;
}

// A scan over all entries of a file, tombstones included, that can be resumed after an error.
class TableScan {
 public:
  TableScan(rocksdb::SstFileReader* reader, bool forward) : reader_(reader), forward_(forward) {}

  // Reads to the end of the file or the next error.
  rocksdb::Status Run() {
    const std::unique_ptr<rocksdb::Iterator> it = reader_->NewTableIterator();
    if (!last_.empty()) {
      it->Seek(last_);
    } else {
      forward_ ? it->SeekToFirst() : it->SeekToLast();
    }
    for (; it->Valid(); forward_ ? it->Next() : it->Prev()) last_ = ToView(it->key());
    return it->status();
  }

  // Of a range that includes all that is unread, in a file with the keys `whole`.
  std::string Bound(const KeyRange& whole) const {
    if (last_.empty()) return forward_ ? whole.start : whole.end;
    std::string key(UserKeyOf(last_));
    if (!forward_) key.push_back('\0');
    return key;
  }

 private:
  rocksdb::SstFileReader* const reader_;
  const bool forward_;
  std::string last_;  // The internal key that was read last.
};

}  // namespace

absl::StatusOr<std::optional<BlockDamage>> FindDamagedBlocks(rocksdb::Env* env,
                                                             const std::string& path,
                                                             const KeyRange& whole) {
  CHECK_LT(whole.start, whole.end);
  rocksdb::SstFileReader reader(OptionsWith(env));
  const rocksdb::Status opened = reader.Open(path);
  if (opened.IsCorruption()) return BlockDamage{.range = whole};
  RETURN_IF_ERROR(FromRocks(opened, "verify " + path));

  TableScan forward(&reader, /*forward=*/true), backward(&reader, /*forward=*/false);
  const rocksdb::Status first = forward.Run();
  if (first.ok()) return std::nullopt;
  if (!first.IsCorruption()) return FromRocks(first, "verify " + path);
  if (!MismatchedBlock(first) || !MismatchedBlock(backward.Run())) {
    return BlockDamage{.range = whole};
  }
  KeyRange range{forward.Bound(whole), backward.Bound(whole)};
  if (range.start >= range.end) return Unavailable("{} reads differently each time", path);
  return BlockDamage{.range = std::move(range), .blankable = true};
}

absl::StatusOr<bool> BlankDamagedBlocks(rocksdb::Env* env, const std::string& path,
                                        const KeyRange& whole, const KeyRange& allowed) {
  rocksdb::SstFileReader reader(OptionsWith(env));
  RETURN_IF_ERROR(FromRocks(reader.Open(path), "open " + path));
  TableScan forward(&reader, /*forward=*/true), backward(&reader, /*forward=*/false);
  const std::optional<BlockPlace> last = MismatchedBlock(backward.Run());
  if (!last || backward.Bound(whole) > allowed.end) return false;

  std::unique_ptr<rocksdb::RandomRWFile> file;
  RETURN_IF_ERROR(FromRocks(env->NewRandomRWFile(path, &file, {}), "open " + path));
  uint64_t blanked_to = 0;
  for (rocksdb::Status read = forward.Run(); !read.ok(); read = forward.Run()) {
    const std::optional<BlockPlace> block = MismatchedBlock(read);
    if (!block || block->offset < blanked_to) return FromRocks(read, "blank " + path);
    if (block->offset > last->offset || forward.Bound(whole) < allowed.start) return false;
    const std::string empty = EmptyBlock(block->size);
    RETURN_IF_ERROR(FromRocks(file->Write(block->offset, empty), "blank " + path));
    blanked_to = block->offset + empty.size();
  }
  RETURN_IF_ERROR(FromRocks(file->Sync(), "sync " + path));
  return true;
}

}  // namespace tikv::engine
