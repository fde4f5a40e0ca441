#include "lib/raftlog/segment.h"

#include <algorithm>
#include <charconv>
#include <cstring>

#include "lib/base/status.h"
#include "lib/encryption/encrypted_files.h"

namespace tikv::raftlog {
namespace {

constexpr std::string_view kSuffix = ".raftlog";
constexpr std::string_view kSparePrefix = "spare-";
constexpr size_t kDigits = 16;
// Small enough to stay in a core's cache, and for the disk to read ahead while it is checked.
constexpr uint64_t kWindow = 256 << 10;

absl::Status AddCipher(const encryption::KeyRing* keys, Segment* segment) {
  if (segment->header.key_tag.empty()) return absl::OkStatus();
  if (keys == nullptr)
    return DataLoss("raft log {} is encrypted, but key.dict is missing", segment->path);
  const auto stream = keys->StreamOf(segment->header.key_tag);
  if (!stream.ok()) return Annotate(stream.status(), "raft log " + segment->path);
  if (!stream->has_value()) return DataLoss("raft log {} names no key", segment->path);
  segment->file = encryption::NewEncryptedFile(std::move(segment->file), **stream, 0);
  return absl::OkStatus();
}

}  // namespace

std::string SegmentName(uint32_t sequence) { return fmt::format("{:016x}{}", sequence, kSuffix); }
std::string SpareName(uint32_t sequence) {
  return fmt::format("{}{:016x}", kSparePrefix, sequence);
}
bool IsSpareName(std::string_view name) { return name.starts_with(kSparePrefix); }

std::optional<uint32_t> ParseSegmentName(std::string_view name) {
  if (name.size() != kDigits + kSuffix.size() || name.substr(kDigits) != kSuffix) {
    return std::nullopt;
  }
  uint32_t sequence = 0;
  const char* end = name.data() + kDigits;
  const auto [p, error] = std::from_chars(name.data(), end, sequence, 16);
  if (error != std::errc() || p != end || sequence == 0) return std::nullopt;
  return sequence;
}

absl::StatusOr<Segment> OpenSegment(FileSystem* fs, const Options& options, uint32_t sequence,
                                    bool retired) {
  const std::string name = retired ? SpareName(sequence) : SegmentName(sequence);
  Segment segment{.sequence = sequence, .path = JoinPath(options.dir, name)};
  ASSIGN_OR_RETURN(segment.file, fs->Open(segment.path, OpenOptions::Write()));
  ASSIGN_OR_RETURN(segment.file_size, segment.file->Size());
  std::string bytes(kFirstRecord, '\0');
  ASSIGN_OR_RETURN(const size_t n, segment.file->ReadAt(0, bytes.data(), bytes.size()));
  bytes.resize(n);
  const auto header = DecodeSegmentHeader(bytes);
  if (!header || header->sequence != sequence) {
    return DataLoss("raft log {} is damaged at offset 0: not the header of segment {}",
                    segment.path, sequence);
  }
  segment.header = *header;
  RETURN_IF_ERROR(AddCipher(options.keys, &segment));
  return segment;
}

absl::Status CreateSegment(FileSystem* fs, const Options& options, const std::string& spare_path,
                           uint64_t size, Segment* segment) {
  const std::string& dir = options.dir;
  if (options.keys != nullptr) {
    ASSIGN_OR_RETURN(const auto key, options.keys->NewFileKey());
    if (key) segment->header.key_tag = key->tag;
  }
  const std::string temporary =
      spare_path.empty() ? JoinPath(dir, SpareName(segment->sequence)) : spare_path;
  segment->path = JoinPath(dir, SegmentName(segment->sequence));
  ASSIGN_OR_RETURN(segment->file, fs->Open(temporary, OpenOptions::Create()));
  RETURN_IF_ERROR(segment->file->Allocate(size));
  RETURN_IF_ERROR(segment->file->WriteAt(0, EncodeSegmentHeader(segment->header)));
  RETURN_IF_ERROR(segment->file->Sync());
  ASSIGN_OR_RETURN(segment->file_size, segment->file->Size());
  RETURN_IF_ERROR(AddCipher(options.keys, segment));
  RETURN_IF_ERROR(fs->Rename(temporary, segment->path));
  // Before anything in it is acknowledged.
  return fs->SyncDir(dir);
}

absl::StatusOr<std::string_view> RecordReader::Bytes(uint64_t offset, uint64_t size) {
  const uint64_t end = std::min(offset + size, segment_->file_size);
  if (offset >= end) return std::string_view();
  const uint64_t window_end = window_offset_ + window_size_;
  if (offset < window_offset_ || end > window_end) {
    // What is there of the record stays: some are as large as the window, and would be read twice.
    const bool inside = offset >= window_offset_ && offset < window_end;
    const size_t kept = inside ? window_end - offset : 0;
    if (kept > 0) std::memmove(window_.data(), window_.data() + (offset - window_offset_), kept);
    window_size_ = kept;
    window_offset_ = offset;
    const size_t wanted = std::min(std::max(end - offset, kWindow), segment_->file_size - offset);
    if (window_.size() < wanted) window_.resize(wanted);
    // The kernel reads ahead of whoever reads on; asked to besides, it takes twice as long.
    ASSIGN_OR_RETURN(const size_t n,
                     segment_->file->ReadAt(offset + kept, window_.data() + kept, wanted - kept));
    window_size_ += n;
  }
  return std::string_view(window_).substr(offset - window_offset_,
                                          std::min(end, window_offset_ + window_size_) - offset);
}

absl::StatusOr<std::optional<std::string_view>> RecordReader::RecordAt(uint64_t offset) {
  ASSIGN_OR_RETURN(const std::string_view head, Bytes(offset, kRecordHeaderSize));
  if (head.size() < kRecordHeaderSize) return std::nullopt;
  const RecordHeader header = DecodeRecordHeader(head);
  const uint64_t size = kRecordHeaderSize + uint64_t{header.payload_size};
  if (header.magic != RecordMagic(segment_->header.salt) || size > kMaxRecordSize) {
    return std::nullopt;
  }
  ASSIGN_OR_RETURN(const std::string_view record, Bytes(offset, size));
  if (record.size() < size || !ChecksumMatches(record, segment_->header.salt)) return std::nullopt;
  return record;
}

}  // namespace tikv::raftlog
