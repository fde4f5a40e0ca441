// LogIndex: the pieces of a continuous backup, by what their names tell.  Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace tikv::client {

// All moments from `from_ts` to `to_ts` can be restored.
struct Window {
  uint64_t from_ts = 0;
  uint64_t to_ts = 0;
  bool operator==(const Window&) const = default;
};

// The name of the file with the commits of (from_ts, to_ts].
struct PieceId {
  // A piece of this size is not merged.
  static constexpr uint64_t kLargeBytes = 8 << 20;

  // nullopt for any other file.
  static std::optional<PieceId> Parse(const std::string& name);
  // The number of the folder for the pieces that end at `ts`.
  static uint64_t HourOf(uint64_t ts);
  std::string Name() const;
  uint64_t FileEnd() const { return uncut_ts != 0 ? uncut_ts : to_ts; }
  auto operator<=>(const PieceId&) const = default;

  uint64_t from_ts = 0;
  uint64_t to_ts = 0;
  uint64_t level = 0;  // How often its rows have been merged.
  uint64_t bytes = 0;  // Before compression, roughly.
  std::string key_check;
  uint64_t generation = 0;  // See Succession.
  uint64_t uncut_ts = 0;    // Not 0: the file goes on to here, but a promotion has cut it at to_ts.
};

// Pieces that adjoin or overlap are of one history: a writer that cannot prove that leaves a gap.
class LogIndex {
 public:
  // So many pieces of one level make one of the next.
  static constexpr size_t kFanIn = 16;

  LogIndex() = default;
  // Ignores all commits after `limit_ts`.
  explicit LogIndex(std::vector<PieceId> pieces, uint64_t limit_ts = UINT64_MAX);

  // Ascending at both ends.
  const std::vector<PieceId>& pieces() const { return pieces_; }
  // The others, each of which lies within one of those.
  const std::vector<PieceId>& redundant() const { return redundant_; }

  // 0 if it is empty.
  uint64_t End() const;
  bool HasGeneration(uint64_t generation) const {
    return !pieces_.empty() && pieces_.back().generation >= generation;
  }
  // The stretches without a gap, ascending.
  std::vector<Window> Windows() const;
  // The end of the stretch that includes `ts`, or else 0.
  uint64_t Reach(uint64_t ts) const;
  // Those with commits of (from_ts, to_ts].
  std::vector<PieceId> Within(uint64_t from_ts, uint64_t to_ts) const;
  // Runs of small pieces with this key, each of which should become one piece.  None has
  // 2 * kLargeBytes.
  std::vector<std::vector<PieceId>> PlanMerges(const std::string& key_check) const;

 private:
  std::vector<PieceId> pieces_;
  std::vector<PieceId> redundant_;
  uint64_t limit_ts_ = UINT64_MAX;
};

}  // namespace tikv::client
