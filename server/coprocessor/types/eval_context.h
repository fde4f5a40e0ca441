// EvalContext: the session settings, warnings, error and memory of one request.
#pragma once

#include <absl/time/time.h>
#include <fmt/core.h>

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "lib/env/clock.h"
#include "lib/env/random.h"
#include "server/coprocessor/types/arena.h"
#include "server/coprocessor/types/sql_error.h"

namespace tikv::copr {

// What a request says about its statement and its session.
struct Session {
  // The bits of `flags`.
  static constexpr uint64_t kIgnoreTruncate = 1 << 0;
  static constexpr uint64_t kTruncateAsWarning = 1 << 1;
  static constexpr uint64_t kInInsert = 1 << 3;
  static constexpr uint64_t kInUpdateOrDelete = 1 << 4;
  static constexpr uint64_t kInSelect = 1 << 5;
  static constexpr uint64_t kOverflowAsWarning = 1 << 6;
  static constexpr uint64_t kIgnoreZeroInDate = 1 << 7;
  static constexpr uint64_t kDivisionByZeroAsWarning = 1 << 8;

  // The bits of `sql_mode`.
  static constexpr uint64_t kNoUnsignedSubtraction = 1 << 6;
  static constexpr uint64_t kStrictTransTables = 1 << 21;
  static constexpr uint64_t kStrictAllTables = 1 << 22;
  static constexpr uint64_t kNoZeroInDate = 1 << 23;
  static constexpr uint64_t kNoZeroDate = 1 << 24;
  static constexpr uint64_t kErrorForDivisionByZero = 1 << 26;
  static constexpr uint64_t kAllowInvalidDates = uint64_t{1} << 32;
  static constexpr uint64_t kGuessedMode = uint64_t{1} << 63;  // Ours: nobody has stated the mode.
  static constexpr uint64_t kDefaultSqlMode =
      kStrictTransTables | kNoZeroInDate | kNoZeroDate | kErrorForDivisionByZero;

  bool has_flag(uint64_t bits) const { return (flags & bits) != 0; }
  bool has_mode(uint64_t bits) const { return (sql_mode & bits) != 0; }
  // As has_mode, for a value whose result depends on the answer.
  bool ModeDecides(uint64_t bits) const {
    mode_decided = true;
    return has_mode(bits);
  }

  // The defaults are those of a SELECT.
  uint64_t flags = kTruncateAsWarning | kInSelect | kOverflowAsWarning | kIgnoreZeroInDate |
                   kDivisionByZeroAsWarning;
  uint64_t sql_mode = kDefaultSqlMode;
  int week_format = 0;  // default_week_format
  absl::TimeZone zone = absl::UTCTimeZone();
  int div_precision_increment = 4;       // From 0 to 30.
  size_t max_allowed_packet = 64 << 20;  // A function whose result is longer returns NULL.
  size_t max_warnings = 1024;            // More are counted but not kept.
  mutable bool mode_decided = false;
};

// The first error sticks.  After it, results are meaningless but safe to read, and whoever loops
// should stop.  Messages use fmt's syntax and are formatted only if they are kept.  Not
// thread-safe.
class EvalContext {
 public:
  // `clock` must outlive this object.
  EvalContext(Session session, Clock* clock, uint64_t random_seed, size_t memory_limit)
      : session_(session), clock_(clock), random_(random_seed), memory_limit_(memory_limit) {}

  const Session& session() const { return session_; }
  Clock& clock() { return *clock_; }
  Random& random() { return random_; }

  // Fails the request.  Returns nullopt, so that a function can `return context.Fail(...)`.
  template <class... Args>
  std::nullopt_t Fail(ErrorCode code, fmt::format_string<Args...> format, Args&&... args) {
    return Report(Level::kError, code, format, fmt::make_format_args(args...));
  }
  template <class... Args>
  std::nullopt_t Warn(ErrorCode code, fmt::format_string<Args...> format, Args&&... args) {
    return Report(Level::kWarning, code, format, fmt::make_format_args(args...));
  }
  // A value was truncated or is out of range.  The statement decides whether that is ignored, a
  // warning or an error.
  template <class... Args>
  std::nullopt_t Truncated(ErrorCode code, fmt::format_string<Args...> format, Args&&... args) {
    return Report(TruncationLevel(), code, format, fmt::make_format_args(args...));
  }
  // A warning or an error, as the statement decides.
  std::nullopt_t DivisionByZero();
  // Fails the request because `what` needs more than `limit` bytes.
  void FailForMemory(std::string_view what, size_t limit);

  bool failed() const { return error_.has_value(); }
  bool out_of_memory() const { return out_of_memory_; }  // That is why it failed.
  const SqlError& error() const { return *error_; }      // REQUIRES: failed().
  // For the few functions that turn an error in their argument into a value.
  void ForgetError() { error_.reset(); }
  const std::vector<SqlError>& warnings() const { return warnings_; }
  uint64_t warning_count() const { return warning_count_; }

  // Fails the request once its deadline has passed.  Loops that the input can make long call this.
  void CheckDeadline();
  // For inner loops: calls CheckDeadline once so many steps or bytes have added up.
  void CountWork(size_t work) {
    if ((unchecked_work_ += work) >= 1 << 16) CheckDeadline();
  }
  void set_deadline(MonotonicTime deadline) { deadline_ = deadline; }

  // Memory for results that are strings, JSON or vectors.  It lasts until the next batch.  Going
  // over the memory limit fails the request, but these calls still succeed, so check sizes that the
  // input controls with Fits first.
  char* Allocate(size_t bytes);
  std::string_view Keep(std::string_view bytes);
  // Whether so much more memory is within the limit.  If not, fails the request.
  bool Fits(size_t bytes);
  // How many rows a batch may have, so that the columns of a large plan fit too.
  size_t batch_rows() const { return batch_rows_; }
  void set_batch_rows(size_t rows) { batch_rows_ = rows; }
  void StartBatch() { scratch_.Reset(); }

  // Accounts for memory that outlives a batch.  Returns false, and fails the request, if that takes
  // it over the limit.
  bool Charge(size_t bytes);
  void Release(size_t bytes);
  // As Charge, for memory that is never released, and that the next page would need again.
  bool ChargeFixed(size_t bytes);
  size_t fixed_memory() const { return fixed_; }
  size_t memory_used() const { return charged_ + scratch_.capacity(); }
  size_t memory_limit() const { return memory_limit_; }

 private:
  enum class Level : uint8_t { kIgnore, kWarning, kError };

  Level TruncationLevel() const;
  std::nullopt_t Report(Level level, ErrorCode code, fmt::string_view format,
                        fmt::format_args args);

  const Session session_;
  Clock* const clock_;
  Random random_;
  const size_t memory_limit_;
  MonotonicTime deadline_ = MonotonicTime::Max();
  size_t unchecked_work_ = 0;
  size_t charged_ = 0;
  size_t fixed_ = 0;  // A part of charged_.
  bool out_of_memory_ = false;
  size_t batch_rows_ = 1;
  Arena scratch_;
  std::optional<SqlError> error_;
  std::vector<SqlError> warnings_;
  uint64_t warning_count_ = 0;
};

}  // namespace tikv::copr
