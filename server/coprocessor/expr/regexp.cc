#include "server/coprocessor/expr/regexp.h"

#include <absl/strings/ascii.h>
#include <absl/strings/str_replace.h>
#include <re2/re2.h>

#include "server/coprocessor/types/utf8.h"

namespace tikv::copr {
namespace {

// Not kRegexp, which functions like HOUR turn into NULL.
void FailRegexpLimit(EvalContext& context, std::string_view reason) {
  context.Fail(ErrorCode::kOutOfResources, "Got error '{}' from regexp", reason);
}

// The words that Go has for RE2's errors.
std::string_view RegexpErrorText(RE2::ErrorCode code) {
  switch (code) {
    case RE2::ErrorBadEscape:
      return "invalid escape sequence";
    case RE2::ErrorBadCharClass:
      return "invalid character class";
    case RE2::ErrorBadCharRange:
      return "invalid character class range";
    case RE2::ErrorMissingBracket:
      return "missing closing ]";
    case RE2::ErrorMissingParen:
      return "missing closing )";
    case RE2::ErrorUnexpectedParen:
      return "unexpected )";
    case RE2::ErrorTrailingBackslash:
      return "trailing backslash at end of expression";
    case RE2::ErrorRepeatArgument:
      return "missing argument to repetition operator";
    case RE2::ErrorRepeatSize:
      return "invalid repeat count";
    case RE2::ErrorRepeatOp:
      return "invalid nested repetition operator";
    case RE2::ErrorBadPerlOp:
      return "invalid or unsupported Perl syntax";
    case RE2::ErrorBadUTF8:
      return "invalid UTF-8";
    case RE2::ErrorBadNamedCapture:
      return "invalid named capture";
    case RE2::ErrorPatternTooLarge:
      return "expression too large";
    default:
      return "internal error";
  }
}

std::nullopt_t FailRegexpSyntax(EvalContext& context, RE2::ErrorCode code, std::string_view where) {
  return FailRegexp(context,
                    fmt::format("error parsing regexp: {}: `{}`", RegexpErrorText(code), where));
}

// A match type as a prefix for the pattern, such as "(?im)"; nullopt if it is invalid.
std::optional<std::string> RegexpFlags(std::string_view match_type, bool ignore_case) {
  if (match_type.find_first_not_of("icms") != match_type.npos) return std::nullopt;
  const size_t last_case = match_type.find_last_of("ic");
  std::string flags;
  if (last_case == match_type.npos ? ignore_case : match_type[last_case] == 'i') flags += 'i';
  for (const char flag : {'m', 's'}) {
    if (match_type.find(flag) != match_type.npos) flags += flag;
  }
  return flags.empty() ? flags : "(?" + flags + ")";
}

// The length of the pattern's first token: a quoted run, an escape, the opening of a character
// class, a POSIX class or a single byte.
size_t RegexpTokenSize(std::string_view pattern, bool in_class) {
  if (pattern.starts_with("\\Q") && !in_class) {
    return std::min(pattern.find("\\E"), pattern.size() - 2) + 2;
  }
  if (pattern.starts_with("\\p{") || pattern.starts_with("\\P{")) {
    if (const size_t end = pattern.find('}'); end != pattern.npos) return end + 1;
  }
  if (pattern[0] == '\\') return std::min<size_t>(2, pattern.size());
  if (in_class && pattern.starts_with("[:")) {
    constexpr size_t kLongestPosixClass = sizeof "[:^xdigit:]";
    const size_t end = pattern.substr(0, kLongestPosixClass).find(":]", 2);
    return end == pattern.npos ? 1 : end + 2;
  }
  if (in_class) return 1;
  return pattern.starts_with("[^]") ? 3 : pattern.starts_with("[]") ? 2 : 1;
}

// The name that RE2 has for what Go calls \p{name}.  Go ignores case and knows long names.
std::string Re2ClassName(std::string_view name) {
  constexpr std::string_view kShortNames =
      " other=C control=Cc cntrl=Cc format=Cf privateuse=Co surrogate=Cs letter=L"
      " lowercaseletter=Ll modifierletter=Lm otherletter=Lo titlecaseletter=Lt uppercaseletter=Lu"
      " mark=M combiningmark=M spacingmark=Mc enclosingmark=Me nonspacingmark=Mn number=N"
      " decimalnumber=Nd digit=Nd letternumber=Nl othernumber=No punctuation=P punct=P"
      " connectorpunctuation=Pc dashpunctuation=Pd closepunctuation=Pe finalpunctuation=Pf"
      " initialpunctuation=Pi otherpunctuation=Po openpunctuation=Ps symbol=S currencysymbol=Sc"
      " modifiersymbol=Sk mathsymbol=Sm othersymbol=So separator=Z lineseparator=Zl"
      " paragraphseparator=Zp spaceseparator=Zs signwriting=SignWriting ";
  std::string key;
  for (const char c : name) {
    if (c != '_' && c != '-' && c != ' ') key += absl::ascii_tolower(c);
  }
  if (const size_t at = kShortNames.find(" " + key + "="); at != kShortNames.npos) {
    const std::string_view rest = kShortNames.substr(at + key.size() + 2);
    return std::string(rest.substr(0, rest.find(' ')));
  }
  if (key.empty() || name.find('_') != name.npos) return std::string(name);  // As in Old_Italic.
  key[0] = absl::ascii_toupper(key[0]);
  return key;
}

// Translates \p{...} or \P{...}.
std::string Re2UnicodeClass(std::string_view token, bool in_class) {
  const std::string_view name = token.substr(3, token.size() - 4);
  const bool caret = name.starts_with('^');
  const bool negated = caret != (token[1] == 'P');
  const std::string re2_name = Re2ClassName(name.substr(caret));
  if (re2_name != "Ascii") return fmt::format("\\{}{{{}{}}}", token[1], caret ? "^" : "", re2_name);
  const std::string posix = negated ? "[:^ascii:]" : "[:ascii:]";
  return in_class ? posix : "[" + posix + "]";
}

// Appends the pattern in RE2's syntax, which lacks (?<name>...), has \C, and is strict about the
// names of Unicode classes.
bool AppendRe2Syntax(EvalContext& context, std::string_view pattern, std::string* out) {
  bool in_class = false;
  size_t unicode_classes = 0;
  while (!pattern.empty()) {
    if (!in_class && pattern.starts_with("(?<")) {
      out->append("(?P<");
      pattern.remove_prefix(3);
      continue;
    }
    const std::string_view token = pattern.substr(0, RegexpTokenSize(pattern, in_class));
    if (token == "\\C") {
      FailRegexpSyntax(context, RE2::ErrorBadEscape, token);
      return false;
    }
    const bool unicode_class = token.starts_with("\\p") || token.starts_with("\\P");
    if (unicode_class && ++unicode_classes > Regexp::kMaxUnicodeClasses) {
      FailRegexpLimit(context, "Too many Unicode classes in the pattern");
      return false;
    }
    out->append(unicode_class && token.size() > 2 ? Re2UnicodeClass(token, in_class) : token);
    in_class = in_class ? token != "]" : token[0] == '[';
    pattern.remove_prefix(token.size());
  }
  return true;
}

}  // namespace

std::nullopt_t FailRegexp(EvalContext& context, std::string_view reason) {
  return context.Fail(ErrorCode::kRegexp, "Got error '{}' from regexp", utf8::Prefix(reason, 64));
}

Regexp::Regexp(EvalContext* context, bool ignore_case)
    : context_(*context), ignore_case_(ignore_case) {}

Regexp::~Regexp() = default;

void Regexp::StartBatch() { deadline_ = context_.clock().CoarseNow() + kMaxBatchTime; }

bool Regexp::Compile(std::string_view pattern, std::string_view match_type) {
  if (compiled_ != nullptr && pattern == pattern_ && match_type == match_type_) return true;
  compiled_.reset();
  std::optional<std::string> source = RegexpFlags(match_type, ignore_case_);
  if (pattern.empty()) {
    FailRegexp(context_, "Empty pattern is invalid");
  } else if (!source) {
    FailRegexp(context_, "Invalid match type");
  } else if (pattern.size() > kMaxPatternBytes || match_type.size() > kMaxPatternBytes) {
    FailRegexpLimit(context_, "The pattern is too long");
  } else {
    pattern_ = pattern;
    match_type_ = match_type;
    has_non_boundary_ = pattern.find("\\B") != pattern.npos;
    return AppendRe2Syntax(context_, pattern, &*source) && Build(*source) && Spend(kMaxSearchCost);
  }
  return false;
}

// The request is charged for all the memory that RE2 may use, so small programs are given less.
bool Regexp::Build(const std::string& source) {
  constexpr size_t kSmallMemory = 512 << 10;
  constexpr size_t kLargeMemory = 8 << 20;
  // RE2 expands a Unicode class into bytes at each repetition.  This holds [\pL\pN]{1000}.
  constexpr size_t kMaxMemory = 24 << 20;
  constexpr int kSmallProgram = 200;
  RE2::Options options(RE2::Quiet);
  std::unique_ptr<RE2> compiled;
  for (const size_t memory : {kSmallMemory, kLargeMemory, kMaxMemory}) {
    if (memory > charged_ && !context_.ChargeFixed(memory - std::exchange(charged_, memory)))
      return false;
    options.set_max_mem(memory);
    compiled = std::make_unique<RE2>(source, options);
    const bool large = compiled->error_code() == RE2::ErrorPatternTooLarge ||
                       (memory == kSmallMemory && compiled->ProgramSize() > kSmallProgram);
    if (!large) break;
  }
  if (!compiled->ok()) {
    std::string where =
        compiled->error_code() == RE2::ErrorTrailingBackslash ? "" : compiled->error_arg();
    if (pattern_.find("(?P<") == pattern_.npos) absl::StrReplaceAll({{"(?P<", "(?<"}}, &where);
    FailRegexpSyntax(context_, compiled->error_code(), where);
    return false;
  }
  compiled_ = std::move(compiled);
  return true;
}

bool Regexp::Spend(uint64_t cost) {
  constexpr uint64_t kCostPerClockRead = 1 << 20;
  cost_since_clock_ += cost;
  if (cost_since_clock_ < kCostPerClockRead) return true;
  cost_since_clock_ = 0;
  context_.CheckDeadline();
  if (context_.clock().CoarseNow() <= deadline_) return !context_.failed();
  FailRegexpLimit(context_, "Timeout exceeded in regular expression match");
  return false;
}

int Regexp::group_count() const { return compiled_->NumberOfCapturingGroups(); }

bool Regexp::Matches(std::string_view text) {
  // Without groups, RE2 need not find out where the match is.
  Search(text, 0);
  if (!has_non_boundary_) last_group_ = -1;
  return !context_.failed() && FindFrom(0);
}

void Regexp::Search(std::string_view text, int last_group) {
  text_ = searched_ = text.empty() ? "" : text;  // RE2 takes a null pointer for a missing group.
  last_group_ = last_group;
  position_ = 0;
  previous_end_ = text.npos;
  original_positions_.clear();
  if (utf8::IsValid(text)) return;
  constexpr size_t kRepairBytesPerByte = 3 * (1 + sizeof(uint32_t));
  const size_t memory = text.size() * kRepairBytesPerByte;
  if (memory > repair_charged_ &&
      !context_.Charge(memory - std::exchange(repair_charged_, memory))) {
    return;
  }
  repaired_.clear();
  while (!text.empty()) {
    const size_t position = text_.size() - text.size();
    utf8::Append(utf8::Take(&text).code, &repaired_);
    original_positions_.resize(repaired_.size(), position);
  }
  original_positions_.push_back(text_.size());
  searched_ = repaired_;
}

bool Regexp::FindFrom(size_t position) {
  const uint64_t cost = uint64_t{searched_.size() - position + 1} * compiled_->ProgramSize();
  if (cost > kMaxSearchCost) {
    FailRegexpLimit(context_, "The pattern is too complex for a text of this length");
    return false;
  }
  re2::StringPiece found[kMaxGroup + 1];
  for (;; position = match_begin_ + 1) {
    if (!Spend(cost) ||
        !compiled_->Match({searched_.data(), searched_.size()}, position, searched_.size(),
                          RE2::UNANCHORED, found, last_group_ + 1)) {
      return false;
    }
    if (last_group_ < 0) return true;
    match_begin_ = found[0].data() - searched_.data();
    match_end_ = match_begin_ + found[0].size();
    // RE2 works on bytes, so it also finds \B inside a character.
    if (match_begin_ == searched_.size() || (searched_[match_begin_] & 0xC0) != 0x80) break;
  }
  const auto original = [&](const char* at) -> size_t {
    const size_t offset = at - searched_.data();
    return original_positions_.empty() ? offset : original_positions_[offset];
  };
  for (int i = 0; i <= last_group_; ++i) {
    const size_t begin = found[i].data() == nullptr ? 0 : original(found[i].begin());
    const size_t end = found[i].data() == nullptr ? 0 : original(found[i].end());
    groups_[i] = text_.substr(begin, end - begin);
  }
  return true;
}

bool Regexp::NextOne() {
  while (!context_.failed() && position_ <= searched_.size() && FindFrom(position_)) {
    // An empty match right after another one does not count.
    const bool counts = match_end_ != previous_end_;
    previous_end_ = position_ = match_end_;
    if (match_begin_ == match_end_) {
      position_ +=
          position_ < searched_.size() ? utf8::Decode(searched_.substr(position_)).size : 1;
    }
    if (counts) return true;
  }
  return false;
}

bool Regexp::Next(int64_t count) {
  for (; count > 0; --count) {
    if (!NextOne()) return false;
  }
  return true;
}

}  // namespace tikv::copr
