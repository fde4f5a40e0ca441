#include "server/coprocessor/types/eval_context.h"

#include "lib/base/bytes.h"
#include "lib/base/check.h"

namespace tikv::copr {

std::nullopt_t EvalContext::DivisionByZero() {
  const bool warn = session_.has_flag(Session::kDivisionByZeroAsWarning);
  return Report(warn ? Level::kWarning : Level::kError, ErrorCode::kDivisionByZero, "Division by 0",
                {});
}

void EvalContext::FailForMemory(std::string_view what, size_t limit) {
  if (failed()) return;
  out_of_memory_ = true;
  Fail(ErrorCode::kOutOfResources,
       "the {} needs more than {} of memory for one region, which is this store's limit; raise its "
       "memory-usage-limit, or make regions smaller with SPLIT TABLE",
       what, HumanBytes(limit));
}

void EvalContext::CheckDeadline() {
  unchecked_work_ = 0;
  if (clock_->Now() < deadline_) return;
  Fail(ErrorCode::kQueryTimeout, "the query ran out of time on one region");
}

char* EvalContext::Allocate(size_t bytes) {
  char* memory = scratch_.Allocate(bytes);
  Fits(0);
  return memory;
}

std::string_view EvalContext::Keep(std::string_view bytes) {
  const std::string_view copy = scratch_.Copy(bytes);
  Fits(0);
  return copy;
}

bool EvalContext::Fits(size_t bytes) {
  if (bytes <= memory_limit_ && memory_used() <= memory_limit_ - bytes) return true;
  FailForMemory("query", memory_limit_);
  return false;
}

bool EvalContext::Charge(size_t bytes) {
  charged_ += bytes;
  return Fits(0);
}

bool EvalContext::ChargeFixed(size_t bytes) {
  fixed_ += bytes;
  return Charge(bytes);
}

void EvalContext::Release(size_t bytes) {
  CHECK_LE(bytes, charged_);
  charged_ -= bytes;
}

EvalContext::Level EvalContext::TruncationLevel() const {
  if (session_.has_flag(Session::kIgnoreTruncate)) return Level::kIgnore;
  return session_.has_flag(Session::kTruncateAsWarning) ? Level::kWarning : Level::kError;
}

std::nullopt_t EvalContext::Report(Level level, ErrorCode code, fmt::string_view format,
                                   fmt::format_args args) {
  if (level == Level::kIgnore || failed()) return std::nullopt;
  if (level == Level::kWarning && ++warning_count_ > session_.max_warnings) return std::nullopt;
  constexpr size_t kMaxMessageBytes = 512;
  SqlError error{code, fmt::vformat(format, args).substr(0, kMaxMessageBytes)};
  if (level == Level::kError) {
    error_ = std::move(error);
  } else {
    warnings_.push_back(std::move(error));
  }
  return std::nullopt;
}

}  // namespace tikv::copr
