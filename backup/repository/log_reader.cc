#include "backup/repository/log_reader.h"

#include "lib/base/status.h"

namespace tikv::client {

absl::StatusOr<LogPiece> LogReader::ReadNotes(uint64_t from_ts, uint64_t to_ts, bool check_rows) {
  LogPiece notes{.from_ts = from_ts, .to_ts = from_ts};
  RETURN_IF_ERROR(ForEachPiece(from_ts, to_ts, [&](const PieceId& id, const LogPiece& piece) {
    for (const std::string& name : piece.overflow) {
      if (check_rows) RETURN_IF_ERROR(store_.ReadOverflow(id, name).status());
    }
    notes.AppendNotes(piece);
    return absl::OkStatus();
  }));
  notes.to_ts = to_ts;
  std::erase_if(notes.ranges, [&](const RangeNote& note) { return note.copy.parent_ts >= to_ts; });
  return notes;
}

absl::Status LogReader::ReadRows(uint64_t from_ts, uint64_t to_ts,
                                 absl::FunctionRef<absl::Status(const LogRow&)> visit) {
  const auto visit_all = [&](const PieceId& id, std::string_view rows) -> absl::Status {
    while (!rows.empty()) {
      ASSIGN_OR_RETURN(const LogRow row, LogRow::Take(&rows));
      if (row.commit_ts > from_ts && row.commit_ts <= std::min(to_ts, id.to_ts))
        RETURN_IF_ERROR(visit(row));
    }
    return absl::OkStatus();
  };
  return ForEachPiece(from_ts, to_ts,
                      [&](const PieceId& id, const LogPiece& piece) -> absl::Status {
                        for (const std::string& name : piece.overflow) {
                          ASSIGN_OR_RETURN(const std::string rows, store_.ReadOverflow(id, name));
                          RETURN_IF_ERROR(visit_all(id, rows));
                        }
                        RETURN_IF_ERROR(visit_all(id, piece.rows));
                        from_ts = id.to_ts;  // The next piece may overlap this one.
                        return absl::OkStatus();
                      });
}

uint64_t LogReader::BytesOf(uint64_t from_ts, uint64_t to_ts) const {
  uint64_t bytes = 0;
  for (const PieceId& id : index_.Within(from_ts, to_ts)) bytes += id.bytes;
  return bytes;
}

absl::Status LogReader::ForEachPiece(
    uint64_t from_ts, uint64_t to_ts,
    absl::FunctionRef<absl::Status(const PieceId&, const LogPiece&)> visit) {
  constexpr int kMaxListings = 5;
  for (int listings = 0; from_ts < to_ts;) {
    const auto pieces = Fetch(from_ts, to_ts);
    if (absl::IsNotFound(pieces.status())) {
      if (++listings > kMaxListings) return absl::DataLossError(pieces.status().message());
      ASSIGN_OR_RETURN(index_, store_.List(from_ts));
      continue;
    }
    RETURN_IF_ERROR(pieces.status());
    for (const auto& [id, piece] : *pieces) RETURN_IF_ERROR(visit(id, *piece));
    from_ts = pieces->back().first.to_ts;
    listings = 0;
  }
  return absl::OkStatus();
}

absl::StatusOr<std::vector<std::pair<PieceId, LogReader::PiecePtr>>> LogReader::Fetch(
    uint64_t from_ts, uint64_t to_ts) {
  constexpr size_t kReaders = 16;
  if (const uint64_t reach = index_.Reach(from_ts); reach < to_ts)
    return NotFound("the log lacks the commits after {}", TimeText(std::max(reach, from_ts)));
  std::vector<std::pair<PieceId, PiecePtr>> pieces;
  uint64_t bytes = 0;
  for (const PieceId& id : index_.Within(from_ts, to_ts)) {
    pieces.emplace_back(id, cache_.contains(id) ? cache_.at(id) : nullptr);
    if ((bytes += id.bytes) >= cache_bytes_ / 2 || pieces.size() == kReaders) break;
  }
  RETURN_IF_ERROR(
      store_.threads().ParallelFor(pieces.size(), kReaders, [&](size_t i) -> absl::Status {
        if (pieces[i].second != nullptr) return absl::OkStatus();
        ASSIGN_OR_RETURN(LogPiece piece, store_.Read(pieces[i].first));
        pieces[i].second = std::make_shared<LogPiece>(std::move(piece));
        return absl::OkStatus();
      }));
  for (const auto& [id, piece] : pieces) {
    if (cached_bytes_ < cache_bytes_ && cache_.emplace(id, piece).second) cached_bytes_ += id.bytes;
  }
  return pieces;
}

}  // namespace tikv::client
