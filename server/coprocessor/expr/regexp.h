// Regexp: a regular expression that behaves like those of TiDB, which are Go's.
#pragma once

#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "server/coprocessor/types/eval_context.h"

namespace re2 {
class RE2;
}

namespace tikv::copr {

// Fails the request with TiDB's error for regular expressions.
std::nullopt_t FailRegexp(EvalContext& context, std::string_view reason);

// Holds one compiled pattern and one search at a time.  Errors, including going over a limit, fail
// the context.  Not thread-safe.
class Regexp {
 public:
  static constexpr size_t kMaxPatternBytes = 64 << 10;
  // \p{...} takes kilobytes to parse, which RE2's memory limit does not cover.
  static constexpr size_t kMaxUnicodeClasses = 1000;
  // One search cannot be interrupted.  Its worst case is text bytes times program instructions.
  static constexpr uint64_t kMaxSearchCost = uint64_t{1} << 31;
  // For all searches between two calls of StartBatch.
  static constexpr std::chrono::seconds kMaxBatchTime{10};
  static constexpr int kMaxGroup = 9;

  // `context` must outlive this object.
  Regexp(EvalContext* context, bool ignore_case);
  ~Regexp();

  void StartBatch();
  // Accounts for that many steps of work.  False if the batch has run out of time.
  bool Spend(uint64_t cost);
  // Does nothing if the arguments are the same as last time.  `match_type` is MySQL's: "imsc".
  bool Compile(std::string_view pattern, std::string_view match_type);

  // The rest REQUIRES that the last Compile succeeded.
  int group_count() const;
  bool Matches(std::string_view text);
  // Begins a search for all matches that do not overlap, and for their groups up to `last_group`.
  // REQUIRES: 0 <= last_group <= min(kMaxGroup, group_count()).
  void Search(std::string_view text, int last_group = 0);
  // Goes to the next match, or further.  False if there are not that many.
  bool Next(int64_t count = 1);
  // A view of the text that Search was given; empty if the group took no part.  Zero is the match.
  std::string_view group(int number) const { return groups_[number]; }
  size_t match_offset() const { return groups_[0].data() - text_.data(); }

 private:
  bool Build(const std::string& source);
  bool FindFrom(size_t position);
  bool NextOne();

  EvalContext& context_;
  const bool ignore_case_;
  MonotonicTime deadline_;
  uint64_t cost_since_clock_ = 0;
  size_t charged_ = 0;  // For RE2.
  size_t repair_charged_ = 0;

  std::string pattern_;
  std::string match_type_;
  std::unique_ptr<re2::RE2> compiled_;
  bool has_non_boundary_ = false;  // The pattern may contain \B.

  std::string_view text_;
  // RE2 never matches invalid bytes, while Go reads them as U+FFFD.  So such a text is searched as
  // a repaired copy, and each position in that is mapped back.
  std::string_view searched_;
  std::string repaired_;
  std::vector<uint32_t> original_positions_;
  int last_group_ = 0;
  size_t position_ = 0;  // This and the next three are positions in searched_.
  size_t match_begin_ = 0;
  size_t match_end_ = 0;
  size_t previous_end_ = 0;
  std::string_view groups_[kMaxGroup + 1];
};

}  // namespace tikv::copr
