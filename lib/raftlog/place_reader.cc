#include "lib/raftlog/place_reader.h"

#include "lib/base/status.h"

namespace tikv::raftlog {

absl::StatusOr<std::string_view> PlaceReader::Read(const EntryPlace& place) {
  constexpr size_t kMaxOpen = 16;
  if (!open_.contains(place.segment)) {
    if (open_.size() == kMaxOpen) open_.erase(open_.begin());
    const bool retired = !fs_->Exists(JoinPath(options_.dir, SegmentName(place.segment))) &&
                         fs_->Exists(JoinPath(options_.dir, SpareName(place.segment)));
    ASSIGN_OR_RETURN(Segment segment, OpenSegment(fs_, options_, place.segment, retired));
    open_.emplace(place.segment, std::move(segment));
  }
  const Segment& segment = open_.at(place.segment);
  buffer_.resize(std::min<uint64_t>(place.size, segment.file_size));
  ASSIGN_OR_RETURN(const size_t n,
                   segment.file->ReadAt(place.offset, buffer_.data(), buffer_.size()));
  if (n == place.size && EntryChecksum(buffer_) == place.checksum) return buffer_;
  return DataLoss("raft log {} is damaged at offset {}: an entry does not match its checksum",
                  segment.path, place.offset);
}

}  // namespace tikv::raftlog
