#include "server/coprocessor/types/like_pattern.h"

#include "server/coprocessor/types/utf8.h"

namespace tikv::copr {

char32_t LikePattern::TakeUnit(std::string_view* text) const {
  if (unit_ != LikeUnit::kByte) return utf8::Take(text).code;
  const auto byte = static_cast<uint8_t>(text->front());
  text->remove_prefix(1);
  return byte;
}

void LikePattern::Compile(std::string_view pattern, uint8_t escape) {
  units_.clear();
  while (!pattern.empty()) {
    const char32_t unit = TakeUnit(&pattern);
    if (unit == escape) {
      units_.push_back(pattern.empty() ? unit : TakeUnit(&pattern));
    } else if (unit != '%') {
      units_.push_back(unit == '_' ? kAnyOne : unit);
    } else if (!units_.ends_with(kAnyMany)) {
      units_.push_back(kAnyMany);
    }
  }
  // U+FFFD also matches any invalid byte.  Other characters match only their own bytes, and those
  // cannot begin in the middle of a character.
  literal_ = unit_ != LikeUnit::kWeight && units_.find(kAnyOne) == units_.npos &&
             units_.find(utf8::kReplacement) == units_.npos;
  if (literal_) SplitIntoLiterals();
}

void LikePattern::SplitIntoLiterals() {
  bytes_.clear();
  gaps_.clear();
  for (const char32_t unit : units_) {
    if (unit == kAnyMany) {
      gaps_.push_back(bytes_.size());
    } else if (unit_ == LikeUnit::kByte) {
      bytes_.push_back(static_cast<char>(unit));
    } else {
      utf8::Append(unit, &bytes_);
    }
  }
}

bool LikePattern::MatchLiterals(std::string_view text) const {
  const std::string_view bytes = bytes_;
  if (gaps_.empty()) return text == bytes;
  const std::string_view prefix = bytes.substr(0, gaps_.front());
  const std::string_view suffix = bytes.substr(gaps_.back());
  if (text.size() < bytes.size() || !text.starts_with(prefix) || !text.ends_with(suffix)) {
    return false;
  }
  text.remove_prefix(prefix.size());
  text.remove_suffix(suffix.size());
  for (size_t i = 1; i < gaps_.size(); ++i) {
    const std::string_view part = bytes.substr(gaps_[i - 1], gaps_[i] - gaps_[i - 1]);
    const size_t found = utf8::FindBytes(text, part);
    if (found == text.npos) return false;
    text.remove_prefix(found + part.size());
  }
  return true;
}

// Only the latest `%` ever needs to take more text, so there is one point to go back to.
std::optional<bool> LikePattern::MatchUnits(std::string_view text) {
  steps_left_ += kStepsPerTextByte * static_cast<int64_t>(text.size() + 1);
  size_t next = 0;
  size_t retry_next = 0;  // Zero before the first `%`.
  std::string_view retry_text;
  while (--steps_left_ >= 0) {
    if (next < units_.size() && units_[next] == kAnyMany) {
      if (++next == units_.size()) return true;
      retry_next = next;
      retry_text = text;
    }
    if (text.empty()) return next == units_.size();
    const char32_t unit = TakeUnit(&text);
    if (next < units_.size() &&
        (units_[next] == unit || units_[next] == kAnyOne ||
         (unit_ == LikeUnit::kWeight && collation_.SameCharacter(unit, units_[next])))) {
      ++next;
      continue;
    }
    if (retry_next == 0) return false;
    TakeUnit(&retry_text);
    text = retry_text;
    next = retry_next;
  }
  return std::nullopt;
}

}  // namespace tikv::copr
