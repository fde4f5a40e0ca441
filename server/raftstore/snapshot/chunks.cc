#include "server/raftstore/snapshot/chunks.h"

#define XXH_INLINE_ALL
#include <lz4.h>
#include <xxhash.h>

#include <optional>

#include "lib/base/bytes.h"
#include "lib/base/status.h"
#include "server/codec/keys.h"

namespace tikv::server {
namespace {

constexpr size_t kHeadBytes = 8 + 1;
constexpr uint8_t kLastFamily = 0xFF, kCompressed = 0xFE;
constexpr size_t kMaxCompressible = 16 << 20;

// The inner chunk's length, and in `chunk` its LZ4 block; nullopt for any other chunk.
std::optional<size_t> Unwrap(std::string_view* chunk) {
  if (chunk->size() < kHeadBytes || static_cast<uint8_t>((*chunk)[8]) != kCompressed)
    return std::nullopt;
  std::string_view rest = chunk->substr(kHeadBytes);
  const std::optional<uint64_t> length = GetVarint(&rest);
  if (!length || *length > kMaxCompressible || rest.size() > *length) return std::nullopt;
  *chunk = rest;
  return length;
}

// Fills in the checksum of a chunk that was built behind eight bytes of room.
void Seal(std::string* chunk) {
  std::string sum;
  PutLittle64(&sum, XXH3_64bits(chunk->data() + 8, chunk->size() - 8));
  chunk->replace(0, 8, sum);
}

}  // namespace

SnapshotReader::SnapshotReader(std::shared_ptr<const engine::Snapshot> data, std::string_view start,
                               std::string_view end, size_t chunk_bytes)
    : data_(std::move(data)),
      lower_(DataKey(start)),
      upper_(DataEndKey(end)),
      chunk_bytes_(chunk_bytes) {}

absl::StatusOr<bool> SnapshotReader::Next(std::string* chunk) {
  if (done_) return false;
  while (family_ < engine::kDataCfs.size()) {
    if (iterator_ == nullptr) {
      iterator_ = data_->NewIterator(engine::kDataCfs[family_],
                                     {.lower = lower_, .upper = upper_, .fill_cache = false});
      iterator_->SeekToFirst();
    }
    if (iterator_->Valid()) {
      RETURN_IF_ERROR(FillFrom(chunk));
      ++chunks_;
      return true;
    }
    RETURN_IF_ERROR(iterator_->status());
    iterator_.reset();
    ++family_;
  }
  *chunk = LastChunk();
  done_ = true;
  return true;
}

absl::Status SnapshotReader::FillFrom(std::string* chunk) {
  chunk->assign(8, '\0');
  chunk->push_back(static_cast<char>(engine::kDataCfs[family_]));
  do {  // At least one, however small the chunks are asked to be.
    PutLengthPrefixed(chunk, iterator_->key());
    PutLengthPrefixed(chunk, iterator_->value());
    ++keys_;
    iterator_->Next();
  } while (iterator_->Valid() && chunk->size() < chunk_bytes_);
  Seal(chunk);
  return iterator_->status();
}

std::string SnapshotReader::LastChunk() const {
  std::string chunk(8, '\0');
  chunk.push_back(static_cast<char>(kLastFamily));
  PutVarint(&chunk, keys_);
  PutVarint(&chunk, chunks_);
  Seal(&chunk);
  return chunk;
}

void CompressChunk(std::string* chunk) {
  if (chunk->size() < 256 || chunk->size() > kMaxCompressible) return;
  std::string out = chunk->substr(0, 8);
  out.push_back(static_cast<char>(kCompressed));
  PutVarint(&out, chunk->size());
  const size_t head = out.size();
  out.resize(chunk->size() - chunk->size() / 8);
  const int size = LZ4_compress_default(chunk->data(), &out[head], static_cast<int>(chunk->size()),
                                        static_cast<int>(out.size() - head));
  if (size <= 0) return;
  out.resize(head + static_cast<size_t>(size));
  *chunk = std::move(out);
}

size_t PlainChunkSize(std::string_view chunk) {
  const size_t size = chunk.size();
  return Unwrap(&chunk).value_or(size);
}

SnapshotBuilder::SnapshotBuilder(engine::KvEngine* engine, FileSystem* fs, std::string dir,
                                 std::string_view start, std::string_view end)
    : engine_(engine),
      lower_(DataKey(start)),
      upper_(DataEndKey(end)),
      files_(std::make_shared<SnapshotFiles>(fs, std::move(dir))) {}

SnapshotBuilder::~SnapshotBuilder() = default;

absl::Status SnapshotBuilder::Add(std::string_view chunk) {
  std::string_view block = chunk;
  const std::optional<size_t> length = Unwrap(&block);
  if (!length) return AddPlain(chunk);
  std::string plain(*length, '\0');
  const int size = LZ4_decompress_safe(block.data(), plain.data(), static_cast<int>(block.size()),
                                       static_cast<int>(plain.size()));
  if (size != static_cast<int>(plain.size()) || !plain.starts_with(chunk.substr(0, 8))) {
    return InvalidArgument("snapshot chunk {} cannot be decompressed", chunks_);
  }
  return AddPlain(plain);
}

absl::Status SnapshotBuilder::AddPlain(std::string_view chunk) {
  if (complete_) return InvalidArgument("snapshot chunk after the last one");
  if (chunk.size() < kHeadBytes) return InvalidArgument("snapshot chunk is truncated");
  if (GetLittle64(chunk) != XXH3_64bits(chunk.data() + 8, chunk.size() - 8)) {
    return InvalidArgument("snapshot chunk {} has a wrong checksum", chunks_);
  }
  const auto family = static_cast<uint8_t>(chunk[8]);
  chunk.remove_prefix(kHeadBytes);
  if (family == kLastFamily) return AddLast(chunk);
  if (family > static_cast<uint8_t>(engine::Cf::kWrite) || family < family_) {
    return InvalidArgument("unexpected snapshot chunk of column family {} after {}", family,
                           family_);
  }
  ++chunks_;
  return AddPairs(static_cast<engine::Cf>(family), chunk);
}

absl::Status SnapshotBuilder::AddPairs(engine::Cf cf, std::string_view pairs) {
  while (!pairs.empty()) {
    const auto key = GetLengthPrefixed(&pairs);
    const auto value = key.has_value() ? GetLengthPrefixed(&pairs) : std::nullopt;
    if (!value.has_value()) return InvalidArgument("snapshot chunk {} is malformed", chunks_);
    RETURN_IF_ERROR(AddPair(cf, *key, *value));
  }
  return absl::OkStatus();
}

absl::Status SnapshotBuilder::AddPair(engine::Cf cf, std::string_view key, std::string_view value) {
  if (key < lower_ || key >= upper_)
    return InvalidArgument("snapshot key {} is outside the region", Hex(key));
  if (static_cast<int>(cf) == family_ && key <= last_key_) {
    return InvalidArgument("snapshot key {} is not in order", Hex(key));
  }
  if (static_cast<int>(cf) != family_ ||
      (writer_ != nullptr && writer_->byte_size() >= kFileBytes)) {
    RETURN_IF_ERROR(CloseFile());
  }
  if (writer_ == nullptr) RETURN_IF_ERROR(OpenFile(cf));
  family_ = static_cast<int>(cf);
  last_key_ = key;
  ++keys_;
  files_->bytes += key.size() + value.size();
  ++files_->keys;
  return writer_->Put(key, value);
}

absl::Status SnapshotBuilder::OpenFile(engine::Cf cf) {
  if (files_->files.empty()) RETURN_IF_ERROR(files_->fs->CreateDirs(files_->dir));
  const std::string path =
      JoinPath(files_->dir, fmt::format("{}_{}.sst", CfName(cf), files_->files.size()));
  ASSIGN_OR_RETURN(writer_, engine_->NewSstWriter(cf, path));
  files_->files.emplace_back(cf, path);
  return absl::OkStatus();
}

absl::Status SnapshotBuilder::CloseFile() {
  if (writer_ == nullptr) return absl::OkStatus();
  auto writer = std::move(writer_);
  return writer->Finish();
}

absl::Status SnapshotBuilder::AddLast(std::string_view counts) {
  const auto keys = GetVarint(&counts);
  const auto chunks = keys.has_value() ? GetVarint(&counts) : std::nullopt;
  if (!chunks.has_value() || !counts.empty() || *keys != keys_ || *chunks != chunks_) {
    return InvalidArgument("snapshot has {} keys in {} chunks, which does not match its trailer",
                           keys_, chunks_);
  }
  RETURN_IF_ERROR(CloseFile());
  complete_ = true;
  return absl::OkStatus();
}

absl::StatusOr<std::shared_ptr<SnapshotFiles>> SnapshotBuilder::Finish() {
  if (!complete_) return InvalidArgument("snapshot ended early, after {} chunks", chunks_);
  return std::move(files_);
}

}  // namespace tikv::server
