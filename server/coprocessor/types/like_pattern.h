// LikePattern: a compiled pattern of SQL's LIKE.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "server/coprocessor/types/collation.h"

namespace tikv::copr {

// Matching takes linear time for a pattern without `_` in a case-sensitive collation.  Other
// patterns can take the product of the two lengths, so their work is rationed.  Not thread-safe.
class LikePattern {
 public:
  // An upper bound of the memory that Compile takes.
  static constexpr size_t kBytesPerPatternByte = 16;
  // The ration: this many character comparisons to begin with, and more for each byte of text.
  static constexpr int64_t kInitialSteps = 1 << 24;
  static constexpr int64_t kStepsPerTextByte = 256;

  explicit LikePattern(const Collation& collation, int64_t initial_steps = kInitialSteps)
      : collation_(collation), unit_(collation.like_unit()), steps_left_(initial_steps) {}

  // Replaces the pattern, which is empty at first.
  void Compile(std::string_view pattern, uint8_t escape);
  // nullopt once the ration is used up.
  std::optional<bool> Matches(std::string_view text) {
    return literal_ ? MatchLiterals(text) : MatchUnits(text);
  }

 private:
  // In units_, beyond all code points.
  static constexpr char32_t kAnyOne = 0x110000;
  static constexpr char32_t kAnyMany = 0x110001;

  char32_t TakeUnit(std::string_view* text) const;
  void SplitIntoLiterals();
  bool MatchLiterals(std::string_view text) const;
  std::optional<bool> MatchUnits(std::string_view text);

  const Collation& collation_;
  const LikeUnit unit_;
  int64_t steps_left_;
  std::u32string units_;

  // Whether the pattern is only bytes to compare, with `%` between them.  If so:
  bool literal_ = true;
  std::string bytes_;
  std::vector<size_t> gaps_;  // The position in bytes_ of each `%`.
};

}  // namespace tikv::copr
