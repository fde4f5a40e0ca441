#include "server/coprocessor/types/json_path.h"

#include <absl/container/flat_hash_set.h>

#include <algorithm>

#include "server/coprocessor/types/json_text.h"
#include "server/coprocessor/types/utf8.h"

namespace tikv::copr {
namespace {

using LegKind = JsonPathLeg::Kind;

bool IsPathSpace(char32_t c) {
  return (c >= '\t' && c <= '\r') || (c >= 0x2000 && c <= 0x200A) ||
         std::u32string_view(U" \x85\xA0\x1680\x2028\x2029\x202F\x205F\x3000").find(c) !=
             std::u32string_view::npos;
}

bool IsPathDigit(char32_t c) { return c >= '0' && c <= '9'; }

// Whether a key needs no quotes.  TiDB takes each byte of it for a Latin-1 character.
bool IsPathIdentifier(std::string_view key) {
  const auto allowed = [](uint8_t c) {
    const bool is_letter = ((c | 0x20) >= 'a' && (c | 0x20) <= 'z') || c == 0xAA || c == 0xB5 ||
                           c == 0xBA || (c >= 0xC0 && c != 0xD7 && c != 0xF7);
    return is_letter || IsPathDigit(c) || c == '$' || c == '_';
  };
  return !key.empty() && !IsPathDigit(key[0]) && std::ranges::all_of(key, allowed);
}

// Where it stops after an error is part of TiDB's message, so it matters what each step consumes.
class JsonPathParser {
 public:
  explicit JsonPathParser(std::string_view text) {
    while (!text.empty()) characters_.push_back(utf8::Take(&text).code);
  }

  // In characters.
  size_t position() const { return next_; }
  bool selects_many() const { return selects_many_; }

  bool Parse(std::vector<JsonPathLeg>* legs) {
    SkipSpace();
    if (!Skip('$')) {
      next_ = 1;
      return false;
    }
    for (SkipSpace(); !AtEnd(); SkipSpace()) {
      JsonPathLeg& leg = legs->emplace_back();
      if (!(Skip('.') ? Member(&leg) : Skip('[') ? Elements(&leg) : Descendants(&leg)))
        return false;
    }
    return legs->empty() || legs->back().kind != LegKind::kDescendants;
  }

 private:
  bool AtEnd() const { return next_ >= characters_.size(); }
  char32_t Peek() const { return AtEnd() ? 0 : characters_[next_]; }
  char32_t Take() { return AtEnd() ? 0 : characters_[next_++]; }
  bool Skip(char32_t c) { return Peek() == c && Take() == c; }
  bool SkipSpace() {
    const size_t start = next_;
    while (IsPathSpace(Peek())) ++next_;
    return next_ != start;
  }
  // A word does not count if it ends the text.
  bool SkipWord(std::u32string_view word) {
    if (next_ + word.size() >= characters_.size() ||
        characters_.compare(next_, word.size(), word) != 0) {
      return false;
    }
    next_ += word.size();
    return true;
  }
  bool SetMany(JsonPathLeg* leg, LegKind kind) {
    leg->kind = kind;
    return selects_many_ = true;
  }

  bool Descendants(JsonPathLeg* leg) {
    return Skip('*') && Take() == '*' && !AtEnd() && Peek() != '*' &&
           SetMany(leg, LegKind::kDescendants);
  }

  bool Member(JsonPathLeg* leg) {
    SkipSpace();
    if (Skip('*')) return SetMany(leg, LegKind::kAllMembers);
    const bool quoted = Skip('"');
    const size_t start = next_;
    const auto ends_key = [&](char32_t c) {
      return quoted ? c == '"' : IsPathSpace(c) || c == '.' || c == '[' || c == '*';
    };
    while (!AtEnd() && !ends_key(Peek())) next_ += quoted && Peek() == '\\' ? 2 : 1;
    const size_t end = next_;
    if (quoted && !Skip('"')) return false;
    std::string escaped;
    for (size_t i = start; i < end; ++i) utf8::Append(characters_[i], &escaped);
    if (!IsValidJsonText('"' + escaped + '"') || UnescapeJson(escaped, &leg->key)) return false;
    if (leg->key == "*") leg->kind = LegKind::kAllMembers;
    return quoted || IsPathIdentifier(leg->key);
  }

  bool Elements(JsonPathLeg* leg) {
    SkipSpace();
    if (!(Skip('*') ? SetMany(leg, LegKind::kAllElements) : ElementOrRange(leg))) return false;
    SkipSpace();
    return Take() == ']';
  }

  bool ElementOrRange(JsonPathLeg* leg) {
    if (!Position(&leg->first)) return false;
    leg->kind = LegKind::kElement;
    leg->last = leg->first;
    if (!SkipSpace() || !SkipWord(U"to") || !SkipSpace()) return true;
    if (!Position(&leg->last)) return false;
    const bool comparable = (leg->first < 0) == (leg->last < 0);
    return (!comparable || leg->first <= leg->last) && SetMany(leg, LegKind::kRange);
  }

  // "3", "last" or "last - 3".  Consumes nothing if it fails.
  bool Position(int64_t* position) {
    const size_t start = next_;
    const bool from_end = SkipWord(U"last");
    if (from_end) {
      *position = -1;
      SkipSpace();
      if (!Skip('-')) return true;
      SkipSpace();
    }
    constexpr int64_t kTooLarge = int64_t{1} << 32;
    int64_t number = IsPathDigit(Peek()) ? 0 : kTooLarge;
    while (IsPathDigit(Peek())) number = std::min(10 * number + (Take() - '0'), kTooLarge);
    if (number == kTooLarge || AtEnd()) {
      next_ = start;
      return false;
    }
    *position = from_end ? -1 - number : number;
    return true;
  }

  std::u32string characters_;
  size_t next_ = 0;
  bool selects_many_ = false;
};

// The positions [begin, end) that a leg selects of an array.
std::pair<size_t, size_t> SelectedElements(const JsonPathLeg& leg, JsonValue array) {
  const auto size = static_cast<int64_t>(array.size());
  const int64_t begin = leg.first < 0 ? size + leg.first : leg.first;
  const int64_t end = std::min(size, 1 + (leg.last < 0 ? size + leg.last : leg.last));
  if (begin < 0 || begin >= end) return {0, 0};
  return {begin, end};
}

// Whether a leg that expects an array selects another kind of value itself.
bool SelectsNonArray(const JsonPathLeg& leg) {
  if (leg.kind == LegKind::kElement) return leg.first == 0 || leg.first == -1;
  return leg.kind == LegKind::kRange && leg.first == 0 && leg.last >= -1;
}

// A depth-first search with its own stack, since a path can have any number of legs.
class JsonPathSearch {
 public:
  explicit JsonPathSearch(std::span<const JsonPathLeg> legs) : legs_(legs) {}

  void Run(EvalContext& context, JsonValue root, std::vector<JsonValue>* found) {
    Push(root, 0);
    while (!pending_.empty() && !context.failed()) {
      const State state = pending_.back();
      pending_.pop_back();
      if (state.leg < legs_.size()) {
        Expand(state);
      } else if (visited_.empty() || IsFirstVisit(state)) {
        found->push_back(state.value);
      }
      context.CountWork(1);
      if (steps_ > kMaxJsonSearchSteps) FailJsonSearchTooLong(context);
      context.Fits((pending_.size() + visited_.size() + found->size()) * sizeof(State));
    }
  }

 private:
  // A value that the legs before `leg` have selected.
  struct State {
    JsonValue value;
    size_t leg;
  };

  void Push(JsonValue value, size_t leg) {
    ++steps_;
    pending_.push_back({value, leg});
  }
  void PushChildren(JsonValue parent, std::pair<size_t, size_t> range, size_t leg) {
    for (size_t i = range.second; i > range.first; --i) Push(parent[i - 1], leg);
  }
  // Only ** can lead to a state twice, and a second visit could only find duplicates.
  bool IsFirstVisit(const State& state) {
    return visited_.emplace(state.value.body().data(), state.leg).second;
  }

  void Expand(const State& state) {
    const JsonValue value = state.value;
    const JsonPathLeg& leg = legs_[state.leg];
    const size_t next = state.leg + 1;
    if (leg.kind == LegKind::kDescendants) {
      if (!IsFirstVisit(state)) return;
      if (value.is_container()) PushChildren(value, {0, value.size()}, state.leg);
      Push(value, next);
    } else if (leg.kind == LegKind::kAllMembers) {
      if (value.is_object()) PushChildren(value, {0, value.size()}, next);
    } else if (leg.kind == LegKind::kMember) {
      if (!value.is_object()) return;
      if (const std::optional<JsonValue> member = value.Find(leg.key)) Push(*member, next);
    } else if (value.is_array()) {
      PushChildren(value, SelectedElements(leg, value), next);
    } else if (SelectsNonArray(leg)) {
      Push(value, next);
    }
  }

  const std::span<const JsonPathLeg> legs_;
  std::vector<State> pending_;
  absl::flat_hash_set<std::pair<const void*, size_t>> visited_;
  size_t steps_ = 0;
};

// REQUIRES: the leg selects at most one value.
std::optional<JsonValue> FollowLeg(const JsonPathLeg& leg, JsonValue value) {
  if (leg.kind == LegKind::kMember) return value.is_object() ? value.Find(leg.key) : std::nullopt;
  if (!value.is_array()) return SelectsNonArray(leg) ? std::optional(value) : std::nullopt;
  const auto [begin, end] = SelectedElements(leg, value);
  return begin < end ? std::optional(value[begin]) : std::nullopt;
}

}  // namespace

std::nullopt_t FailJsonSearchTooLong(EvalContext& context) {
  return context.Fail(ErrorCode::kOutOfResources,
                      "searching one JSON document takes more than {} steps", kMaxJsonSearchSteps);
}

JsonPath::JsonPath(std::vector<JsonPathLeg> legs, bool selects_many)
    : legs_(std::move(legs)),
      selects_many_(selects_many),
      is_direct_(std::ranges::all_of(legs_, [](const JsonPathLeg& leg) {
        return leg.kind == LegKind::kMember || leg.kind == LegKind::kElement;
      })) {}

std::optional<JsonPath> JsonPath::Parse(EvalContext& context, std::string_view text) {
  JsonPathParser parser(text);
  std::vector<JsonPathLeg> legs;
  if (parser.Parse(&legs)) return JsonPath(std::move(legs), parser.selects_many());
  return context.Fail(ErrorCode::kInvalidJsonPath,
                      "Invalid JSON path expression. The error is around character position {}.",
                      parser.position());
}

std::optional<std::string_view> JsonPath::last_key() const {
  const JsonPathLeg& leg = legs_.back();
  if (leg.kind != LegKind::kMember && leg.kind != LegKind::kAllMembers) return std::nullopt;
  return leg.key;
}

void JsonPath::Select(EvalContext& context, JsonValue root, std::vector<JsonValue>* found) const {
  if (!is_direct_) return JsonPathSearch(legs_).Run(context, root, found);
  if (const std::optional<JsonValue> value = Find(context, root)) found->push_back(*value);
}

std::optional<JsonValue> JsonPath::Find(EvalContext& context, JsonValue root) const {
  return FindPrefix(context, root, legs_.size());
}

std::optional<JsonValue> JsonPath::FindParent(EvalContext& context, JsonValue root) const {
  return FindPrefix(context, root, legs_.size() - 1);
}

std::optional<JsonValue> JsonPath::FindPrefix(EvalContext& context, JsonValue root,
                                              size_t legs) const {
  if (!is_direct_) {
    std::vector<JsonValue> found;
    JsonPathSearch(std::span(legs_).first(legs)).Run(context, root, &found);
    return found.empty() ? std::nullopt : std::optional(found[0]);
  }
  std::optional<JsonValue> value = root;
  for (size_t i = 0; i < legs && value; ++i) value = FollowLeg(legs_[i], *value);
  return value;
}

}  // namespace tikv::copr
