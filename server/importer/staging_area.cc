#include "server/importer/staging_area.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

#include <utility>

#include "lib/base/bytes.h"
#include "lib/base/check.h"
#include "lib/base/status.h"

namespace tikv::server {
namespace {

constexpr size_t kChunkHeaderBytes = 8;

uint32_t ChunkChecksum(std::string_view chunk) {
  return static_cast<uint32_t>(XXH3_64bits(chunk.data(), chunk.size()));
}

absl::StatusOr<std::string> ReadExactly(const File& file, uint64_t offset, size_t size) {
  std::string bytes(size, '\0');
  ASSIGN_OR_RETURN(const size_t read, file.ReadAt(offset, bytes.data(), size));
  if (read != size) return DataLoss("a staged file is truncated at offset {}", offset + read);
  return bytes;
}

}  // namespace

struct StagingArea::Entry {
  std::string name;
  std::string path;  // Numbered, so that no path comes from a client.

  // Guarded by the area's mutex.
  uint64_t charged_bytes = 0;
  MonotonicTime last_used;
  bool in_use = true;
  bool removed = false;

  // Owned by the current handle.
  uint64_t size = 0;
  uint64_t consumed = 0;
  std::optional<StagedKeys> keys;  // Set once sealed.
};

absl::StatusOr<std::unique_ptr<StagingArea::Handle>> StagingArea::Create(const std::string& name) {
  const std::lock_guard lock(mutex_);
  if (const auto old = index_.find(name); old != index_.end()) {
    if (old->second->in_use) return AlreadyExists("import file {} is in use", name);
    Remove(old);
  }
  if (index_.size() >= limits_.max_files) {
    return ResourceExhausted("{} import files are already waiting to be ingested", index_.size());
  }
  auto entry = std::make_shared<Entry>();
  entry->name = name;
  entry->path = JoinPath(dir_, fmt::format("{}.staged", next_file_number_++));
  entry->last_used = clock_->Now();
  RETURN_IF_ERROR(fs_->CreateDirs(dir_));
  RETURN_IF_ERROR(fs_->Open(entry->path, OpenOptions::Replace()).status());
  index_.emplace(name, entry);
  return std::make_unique<Handle>(this, std::move(entry));
}

absl::StatusOr<std::unique_ptr<StagingArea::Handle>> StagingArea::Open(const std::string& name) {
  const std::lock_guard lock(mutex_);
  const auto found = index_.find(name);
  if (found == index_.end()) return NotFound("import file {} does not exist", name);
  if (found->second->in_use) return Unavailable("import file {} is in use", name);
  found->second->in_use = true;
  found->second->last_used = clock_->Now();
  return std::make_unique<Handle>(this, found->second);
}

bool StagingArea::Contains(const std::string& name) const {
  const std::lock_guard lock(mutex_);
  return index_.contains(name);
}

absl::StatusOr<std::unique_ptr<File>> StagingArea::CreateTemporary() {
  const std::lock_guard lock(mutex_);
  const std::string path = JoinPath(dir_, fmt::format("{}.tmp", next_file_number_++));
  RETURN_IF_ERROR(fs_->CreateDirs(dir_));
  auto file = fs_->Open(path, OpenOptions::Replace());
  fs_->Remove(path).IgnoreError();
  return file;
}

void StagingArea::RemoveByPrefix(std::string_view prefix) {
  const std::lock_guard lock(mutex_);
  auto it = index_.lower_bound(prefix);
  while (it != index_.end() && it->first.starts_with(prefix)) it = Remove(it);
}

void StagingArea::RemoveIdle() {
  const std::lock_guard lock(mutex_);
  const MonotonicTime now = clock_->Now();
  for (auto it = index_.begin(); it != index_.end();) {
    it = now - it->second->last_used >= limits_.max_idle ? Remove(it) : std::next(it);
  }
}

uint64_t StagingArea::bytes() const {
  const std::lock_guard lock(mutex_);
  return bytes_;
}

size_t StagingArea::files() const {
  const std::lock_guard lock(mutex_);
  return index_.size();
}

StagingArea::Index::iterator StagingArea::Remove(Index::iterator position) {
  Entry& entry = *position->second;
  entry.removed = true;
  CHECK_GE(bytes_, entry.charged_bytes);
  bytes_ -= entry.charged_bytes;
  fs_->Remove(entry.path).IgnoreError();  // The next start removes what is left.
  return index_.erase(position);
}

absl::Status StagingArea::Use(Entry* entry, uint64_t more_bytes) {
  const std::lock_guard lock(mutex_);
  if (entry->removed) return NotFound("import file {} expired or was cleared", entry->name);
  if (more_bytes > limits_.max_bytes - bytes_) {
    return ResourceExhausted("import files waiting to be ingested have reached their limit of {}",
                             HumanBytes(limits_.max_bytes));
  }
  bytes_ += more_bytes;
  entry->charged_bytes += more_bytes;
  entry->last_used = clock_->Now();
  return absl::OkStatus();
}

void StagingArea::Release(Entry* entry) {
  const std::lock_guard lock(mutex_);
  entry->in_use = false;
  if (!entry->keys.has_value() && !entry->removed) Remove(index_.find(entry->name));
}

StagingArea::Handle::~Handle() { area_->Release(entry_.get()); }

absl::Status StagingArea::Handle::Append(std::string_view chunk) {
  CHECK(!entry_->keys.has_value());
  CHECK_LE(chunk.size(), size_t{UINT32_MAX});
  std::string header;
  PutLittle32(&header, static_cast<uint32_t>(chunk.size()));
  PutLittle32(&header, ChunkChecksum(chunk));
  RETURN_IF_ERROR(area_->Use(entry_.get(), header.size() + chunk.size()));
  ASSIGN_OR_RETURN(const auto file, area_->fs_->Open(entry_->path, OpenOptions::Write()));
  RETURN_IF_ERROR(file->WriteAt(entry_->size, header));
  RETURN_IF_ERROR(file->WriteAt(entry_->size + header.size(), chunk));
  entry_->size += header.size() + chunk.size();
  return absl::OkStatus();
}

absl::Status StagingArea::Handle::Seal(StagedKeys keys) {
  RETURN_IF_ERROR(area_->Use(entry_.get(), 0));
  entry_->keys = std::move(keys);
  return absl::OkStatus();
}

const StagedKeys& StagingArea::Handle::keys() const {
  CHECK(entry_->keys.has_value());
  return *entry_->keys;
}

absl::StatusOr<std::vector<std::string>> StagingArea::Handle::Peek(size_t max_bytes) {
  std::vector<std::string> chunks;
  peeked_bytes_ = 0;
  if (entry_->consumed == entry_->size) return chunks;
  RETURN_IF_ERROR(area_->Use(entry_.get(), 0));
  ASSIGN_OR_RETURN(const auto file, area_->fs_->Open(entry_->path, OpenOptions::Read()));
  while (entry_->consumed + peeked_bytes_ < entry_->size) {
    const uint64_t begin = entry_->consumed + peeked_bytes_ + kChunkHeaderBytes;
    ASSIGN_OR_RETURN(const std::string header,
                     ReadExactly(*file, begin - kChunkHeaderBytes, kChunkHeaderBytes));
    const uint32_t size = GetLittle32(header);
    if (begin + size > entry_->size) {
      return DataLoss("import file {} has a damaged length at offset {}", entry_->name, begin);
    }
    if (!chunks.empty() && peeked_bytes_ + size > max_bytes) break;
    ASSIGN_OR_RETURN(chunks.emplace_back(), ReadExactly(*file, begin, size));
    if (ChunkChecksum(chunks.back()) != GetLittle32(std::string_view(header).substr(4))) {
      return DataLoss("import file {} has a checksum mismatch at offset {}", entry_->name, begin);
    }
    peeked_bytes_ += kChunkHeaderBytes + size;
  }
  return chunks;
}

void StagingArea::Handle::Consume() { entry_->consumed += std::exchange(peeked_bytes_, 0); }

void StagingArea::Handle::Rewind() { entry_->consumed = peeked_bytes_ = 0; }

}  // namespace tikv::server
