#include "backup/repository/log_index.h"

#include <absl/strings/numbers.h>
#include <absl/strings/str_split.h>
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "lib/base/bytes.h"
#include "protocol/timestamp.h"

namespace tikv::client {

std::string PieceId::Name() const {
  return fmt::format("{}-{}-{}-{}-{}{}.log", from_ts, FileEnd(), level, bytes, key_check,
                     generation == 0 ? "" : fmt::format("-{}", generation));
}

std::optional<PieceId> PieceId::Parse(const std::string& name) {
  const std::vector<std::string> words = absl::StrSplit(name, absl::ByAnyChar("-."));
  if (words.size() < 6 || !Unhex(words[4])) return std::nullopt;
  PieceId id{.key_check = words[4], .generation = LeadingNumber(words[5])};
  auto word = words.begin();
  for (uint64_t* number : {&id.from_ts, &id.to_ts, &id.level, &id.bytes}) {
    if (!absl::SimpleAtoi(*word++, number)) return std::nullopt;
  }
  return id.from_ts < id.to_ts && id.Name() == name ? std::optional(id) : std::nullopt;
}

uint64_t PieceId::HourOf(uint64_t ts) { return protocol::PhysicalMs(ts) / 3'600'000; }

// The order is total, so that two writers never each remove the piece that the other keeps.
LogIndex::LogIndex(std::vector<PieceId> pieces, uint64_t limit_ts) : limit_ts_(limit_ts) {
  std::ranges::sort(pieces, [](const PieceId& a, const PieceId& b) {
    return a.from_ts != b.from_ts ? a.from_ts < b.from_ts : a > b;
  });
  pieces.erase(std::unique(pieces.begin(), pieces.end()), pieces.end());
  for (PieceId& piece : pieces) {
    if (piece.from_ts >= limit_ts) break;
    const bool adds = pieces_.empty() || piece.to_ts > pieces_.back().to_ts;
    (adds ? pieces_ : redundant_).push_back(std::move(piece));
  }
}

uint64_t LogIndex::End() const {
  return pieces_.empty() ? 0 : std::min(pieces_.back().to_ts, limit_ts_);
}

std::vector<Window> LogIndex::Windows() const {
  std::vector<Window> windows;
  for (const PieceId& piece : pieces_) {
    if (windows.empty() || piece.from_ts > windows.back().to_ts) windows.push_back({piece.from_ts});
    windows.back().to_ts = std::min(piece.to_ts, limit_ts_);
  }
  return windows;
}

uint64_t LogIndex::Reach(uint64_t ts) const {
  for (const Window& window : Windows()) {
    if (window.from_ts <= ts && ts <= window.to_ts) return window.to_ts;
  }
  return 0;
}

std::vector<PieceId> LogIndex::Within(uint64_t from_ts, uint64_t to_ts) const {
  std::vector<PieceId> found;
  for (auto it = std::ranges::upper_bound(pieces_, from_ts, {}, &PieceId::to_ts);
       it != pieces_.end() && std::max(it->from_ts, from_ts) < to_ts; from_ts = it++->to_ts)
    found.push_back(*it);
  return found;
}

std::vector<std::vector<PieceId>> LogIndex::PlanMerges(const std::string& key_check) const {
  // A standby has yet to read the newest.  The top level spans hours, and must be able to expire.
  constexpr size_t kNewest = 8, kTopLevel = 3;
  std::vector<std::vector<PieceId>> merges;
  std::vector<PieceId> run;
  uint64_t bytes = 0;
  size_t of_one_level = 0;  // At the end of the run.
  const auto merge_last = [&](size_t count) {
    if (count > 1) merges.emplace_back(run.end() - static_cast<ptrdiff_t>(count), run.end());
    run.clear();
    bytes = 0;
  };
  for (size_t i = 0; i + kNewest < pieces_.size(); ++i) {
    const PieceId& piece = pieces_[i];
    const bool small = piece.bytes < PieceId::kLargeBytes && piece.level < kTopLevel &&
                       piece.key_check == key_check && piece.uncut_ts == 0;
    if (!run.empty() &&
        (!small || piece.from_ts != run.back().to_ts || piece.generation != run.back().generation))
      merge_last(run.size());
    if (!small) continue;
    of_one_level = !run.empty() && run.back().level == piece.level ? of_one_level + 1 : 1;
    run.push_back(piece);
    bytes += piece.bytes;
    if (bytes >= PieceId::kLargeBytes) {
      merge_last(run.size());
    } else if (of_one_level == kFanIn) {
      merge_last(kFanIn);
    }
  }
  return merges;
}

}  // namespace tikv::client
