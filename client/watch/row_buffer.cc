#include "client/watch/row_buffer.h"

#include <algorithm>

#include "lib/base/bytes.h"
#include "lib/base/check.h"
#include "lib/base/status.h"
#include "lib/encryption/crypto.h"

namespace tikv::client {
namespace {

// A spilled row: these numbers of 8 bytes each, then the key, the value and the old value.
enum SpillField { kCommitTs, kStartTs, kIsPut, kKeySize, kValueSize, kOldValueSize, kSpillFields };
constexpr size_t kSpillHeadBytes = size_t{8} * kSpillFields;

void AppendSpilled(const WatchRow& row, std::string* out) {
  const std::string_view value = row.value ? *row.value : std::string_view();
  const uint64_t head[kSpillFields] = {row.commit_ts,  row.start_ts, row.value.has_value(),
                                       row.key.size(), value.size(), row.old_value.size()};
  for (const uint64_t number : head) PutLittle64(out, number);
  out->append(row.key).append(value).append(row.old_value);
}

int64_t SignedBytesOf(const WatchRow& row) { return static_cast<int64_t>(BytesOf(row)); }

encryption::KeyStream NewRandomKeyStream() {
  constexpr auto kMethod = encryption::Method::kAes256;
  return encryption::KeyStream::Create(kMethod,
                                       encryption::SecureRandom(encryption::KeyBytes(kMethod)),
                                       encryption::SecureRandom(encryption::kIvBytes))
      .value();
}

}  // namespace

// The blocks of a deleted file stay on the disk, so its key is only in memory.
struct RowSpace::SpillFile {
  const encryption::KeyStream cipher = NewRandomKeyStream();
  std::unique_ptr<File> file;
  uint64_t size = 0;
};

absl::StatusOr<std::shared_ptr<RowSpace::SpillFile>> RowSpace::FileToAppendTo() {
  // Few descriptors, and yet space comes back in time.
  const uint64_t file_bytes = std::min<uint64_t>(256 << 20, file_limit_ / 16);
  std::erase_if(spill_files_, [](const auto& file) { return file.expired(); });
  std::shared_ptr<SpillFile> spill = spill_files_.empty() ? nullptr : spill_files_.back().lock();
  if (spill != nullptr && spill->size < file_bytes) return spill;
  const std::string path = JoinPath(dir_, fmt::format("tikv-watch-{:016x}", random_->Next()));
  spill = std::make_shared<SpillFile>();
  ASSIGN_OR_RETURN(spill->file, files_->Open(path, OpenOptions::CreateNew()));
  RETURN_IF_ERROR(files_->Remove(path));
  spill_files_.push_back(spill);
  return spill;
}

absl::Status RowSpace::Append(SpillFile* spill, std::string bytes) {
  uint64_t total = bytes.size();
  for (const auto& file : spill_files_) {
    if (const auto open = file.lock()) total += open->size;
  }
  if (total > file_limit_) {
    return ResourceExhausted(
        "they exceed the spill limit of {} MiB; raise it, and resume from the last position",
        file_limit_ >> 20);
  }
  spill->cipher.Apply(spill->size, bytes, bytes.data());
  RETURN_IF_ERROR(spill->file->WriteAt(spill->size, bytes));
  spill->size += bytes.size();
  return absl::OkStatus();
}

// Reads the sorted rows of one part of a file.
class RowBuffer::Run {
 public:
  Run(std::shared_ptr<RowSpace::SpillFile> spill, uint64_t begin)
      : spill_(std::move(spill)),
        offset_(begin),
        end_(spill_->size),
        read_ahead_(std::min<uint64_t>((end_ - begin) / 64, 64 << 10)) {}

  bool at_end() const { return offset_ == end_ && used_ == buffer_.size(); }

  absl::Status ReadFirst() {
    uint64_t head[kSpillFields];
    ASSIGN_OR_RETURN(const std::string_view bytes, Read(kSpillHeadBytes));
    for (size_t i = 0; i < kSpillFields; ++i) head[i] = GetLittle64(bytes.substr(8 * i));
    first = {.key = {}, .start_ts = head[kStartTs], .commit_ts = head[kCommitTs]};
    ASSIGN_OR_RETURN(first.key, Read(head[kKeySize]));
    if (head[kIsPut] != 0) {
      ASSIGN_OR_RETURN(first.value, Read(head[kValueSize]));
    }
    ASSIGN_OR_RETURN(first.old_value, Read(head[kOldValueSize]));
    return absl::OkStatus();
  }

  WatchRow first;

 private:
  // Valid until the next call.
  absl::StatusOr<std::string_view> Read(uint64_t size) {
    if (const size_t kept = buffer_.size() - used_; kept < size) {
      if (size - kept > end_ - offset_) return DataLoss("a spill file is damaged");
      const size_t wanted = std::min(size - kept + read_ahead_, end_ - offset_);
      buffer_ = buffer_.substr(std::exchange(used_, 0));
      buffer_.resize(kept + wanted);
      ASSIGN_OR_RETURN(const size_t got, spill_->file->ReadAt(offset_, &buffer_[kept], wanted));
      if (got != wanted) return DataLoss("a spill file was cut short");
      spill_->cipher.Apply(offset_, {&buffer_[kept], wanted}, &buffer_[kept]);
      offset_ += wanted;
    }
    return std::string_view(buffer_).substr(std::exchange(used_, used_ + size), size);
  }

  const std::shared_ptr<RowSpace::SpillFile> spill_;
  uint64_t offset_;
  const uint64_t end_;
  const uint64_t read_ahead_;
  std::string buffer_;
  size_t used_ = 0;
};

RowBuffer::RowBuffer(RowSpace* space)
    : space_(*space), place_(space->buffers_.insert(space->buffers_.end(), this)) {}

RowBuffer::~RowBuffer() {
  Count(-memory_bytes_, -bytes_);
  space_.buffers_.erase(place_);
}

bool RowBuffer::StartsLater(const std::unique_ptr<Run>& a, const std::unique_ptr<Run>& b) {
  return InOrder()(b->first, a->first);
}

void RowBuffer::Count(int64_t memory_bytes, int64_t bytes) {
  memory_bytes_ += memory_bytes;
  bytes_ += bytes;
  space_.memory_bytes_ += static_cast<size_t>(memory_bytes);
  space_.bytes_ += static_cast<uint64_t>(bytes);
}

absl::Status RowBuffer::Add(WatchRow row) {
  const int64_t bytes = SignedBytesOf(row);
  if (rows_.insert(std::move(row)).second) Count(bytes, bytes);
  while (space_.memory_bytes_ > space_.memory_limit_) {
    RowBuffer* largest = *std::ranges::max_element(space_.buffers_, {}, &RowBuffer::memory_bytes_);
    RETURN_IF_ERROR(Annotate(largest->Spill(), "cannot spill the watch's rows"));
  }
  return absl::OkStatus();
}

absl::Status RowBuffer::Spill() {
  constexpr size_t kWriteBytes = 1 << 20;
  ASSIGN_OR_RETURN(const auto spill, space_.FileToAppendTo());
  const uint64_t begin = spill->size;
  std::string bytes;
  while (!rows_.empty()) {
    AppendSpilled(rows_.extract(rows_.begin()).value(), &bytes);
    if (bytes.size() < kWriteBytes && !rows_.empty()) continue;
    RETURN_IF_ERROR(space_.Append(spill.get(), std::exchange(bytes, {})));
  }
  Count(-memory_bytes_, 0);
  RETURN_IF_ERROR(runs_.emplace_back(std::make_unique<Run>(spill, begin))->ReadFirst());
  std::ranges::push_heap(runs_, StartsLater);
  return absl::OkStatus();
}

const WatchRow* RowBuffer::First() const {
  const WatchRow* in_memory = rows_.empty() ? nullptr : &*rows_.begin();
  if (runs_.empty()) return in_memory;
  const WatchRow& spilled = runs_.front()->first;
  return in_memory != nullptr && InOrder()(*in_memory, spilled) ? in_memory : &spilled;
}

absl::StatusOr<WatchRow> RowBuffer::Pop() {
  CHECK(First() != nullptr);
  ASSIGN_OR_RETURN(WatchRow row, PopOneCopy());
  while (First() != nullptr && !InOrder()(row, *First())) RETURN_IF_ERROR(PopOneCopy().status());
  return row;
}

absl::StatusOr<WatchRow> RowBuffer::PopOneCopy() {
  const int64_t bytes = SignedBytesOf(*First());
  if (runs_.empty() || First() != &runs_.front()->first) {
    Count(-bytes, -bytes);
    return std::move(rows_.extract(rows_.begin()).value());
  }
  Count(0, -bytes);
  std::ranges::pop_heap(runs_, StartsLater);
  WatchRow row = std::move(runs_.back()->first);
  if (runs_.back()->at_end()) {
    runs_.pop_back();
    return row;
  }
  RETURN_IF_ERROR(Annotate(runs_.back()->ReadFirst(), "cannot read the watch's spilled rows"));
  std::ranges::push_heap(runs_, StartsLater);
  return row;
}

}  // namespace tikv::client
