#include "server/coprocessor/expr/regexp_functions.h"

#include <algorithm>
#include <bit>

#include "server/coprocessor/expr/regexp.h"
#include "server/coprocessor/types/utf8.h"

namespace tikv::copr {
namespace {

// The first two arguments are the text and the pattern.  The result is NULL if any argument is.
class RegexpCall : public Call {
 public:
  RegexpCall(CallSpec spec, size_t match_type_index)
      : Call(std::move(spec)),
        regexp_(&context(), collation().ignores_case()),
        match_type_index_(match_type_index) {}

  const Column& Eval(Batch& batch, Rows rows) final {
    Column& result = ResultFor(batch);
    for (const uint16_t row : rows) result.SetNull(row);
    columns_.clear();
    for (size_t i = 0; i < arg_count(); ++i) {
      if (arg(i).constant() != nullptr && arg(i).constant()->null(0)) return result;
      columns_.push_back(&arg(i).Eval(batch, rows));
    }
    if (rows.empty() || context().failed()) return result;
    regexp_.StartBatch();
    // A bad constant pattern is an error even if every text is NULL.
    const bool fixed =
        arg(1).constant() != nullptr &&
        (arg_count() <= match_type_index_ || arg(match_type_index_).constant() != nullptr);
    if (fixed) fixed_ = Compile(ArgValues(columns_, 0));
    for (const uint16_t row : rows) {
      const ArgValues args(columns_, row);
      if (!context().failed() && !args.any_null()) Compute(args, result, row);
    }
    return result;
  }

 protected:
  // No argument is NULL.  Leaves the result alone for NULL or an error.
  virtual void Compute(ArgValues args, Column& result, size_t row) = 0;

  // Makes regexp_ hold the pattern of the row.
  bool Compile(ArgValues args) {
    if (fixed_) return true;
    const bool has_type = args.size() > match_type_index_;
    return regexp_.Compile(args.get<std::string_view>(1),
                           has_type ? args.get<std::string_view>(match_type_index_) : "");
  }

  static int64_t IntOr(ArgValues args, size_t i, int64_t absent) {
    return i < args.size() ? args.get<int64_t>(i) : absent;
  }

  // The text from a character position on, counted from one.
  std::optional<std::string_view> From(std::string_view text, int64_t position) const {
    if (position == 1) return text;
    if (position < 1 || static_cast<uint64_t>(position) > utf8::CountCharacters(text)) {
      return FailRegexp(context(), "Index out of bounds in regular expression search");
    }
    // Here TiDB believes the first byte of a character, even in invalid text.
    for (; position > 1 && !text.empty(); --position) {
      text.remove_prefix(std::clamp<size_t>(std::countl_one<uint8_t>(text[0]), 1, text.size()));
    }
    return text;
  }

  Regexp regexp_;

 private:
  const size_t match_type_index_;
  bool fixed_ = false;  // The pattern is constant and has been compiled.
  std::vector<const Column*> columns_;
};

// (text, pattern[, match type])
class RegexpLikeCall final : public RegexpCall {
 public:
  explicit RegexpLikeCall(CallSpec spec) : RegexpCall(std::move(spec), 2) {}

 private:
  void Compute(ArgValues args, Column& result, size_t row) override {
    if (Compile(args)) result.Set(row, int64_t{regexp_.Matches(args.get<std::string_view>(0))});
  }
};

// (text, pattern[, position, occurrence, match type])
class RegexpSubstrCall final : public RegexpCall {
 public:
  explicit RegexpSubstrCall(CallSpec spec) : RegexpCall(std::move(spec), 4) {}

 private:
  void Compute(ArgValues args, Column& result, size_t row) override {
    const auto text = From(args.get<std::string_view>(0), IntOr(args, 2, 1));
    if (!text || !Compile(args)) return;
    regexp_.Search(*text);
    if (regexp_.Next(std::max<int64_t>(IntOr(args, 3, 1), 1))) result.Set(row, regexp_.group(0));
  }
};

// (text, pattern[, position, occurrence, return option, match type])
class RegexpInstrCall final : public RegexpCall {
 public:
  explicit RegexpInstrCall(CallSpec spec) : RegexpCall(std::move(spec), 5) {}

 private:
  void Compute(ArgValues args, Column& result, size_t row) override {
    const int64_t position = IntOr(args, 2, 1);
    const auto text = From(args.get<std::string_view>(0), position);
    const int64_t wants_end = IntOr(args, 4, 0);
    if (wants_end != 0 && wants_end != 1) {
      FailRegexp(context(), "Incorrect arguments to regexp_instr: return_option must be 1 or 0");
    }
    if (context().failed() || !Compile(args)) return;
    regexp_.Search(*text);
    if (!regexp_.Next(std::max<int64_t>(IntOr(args, 3, 1), 1))) return result.Set(row, int64_t{0});
    const size_t offset = regexp_.match_offset() + (wants_end != 0 ? regexp_.group(0).size() : 0);
    result.Set(row,
               position + static_cast<int64_t>(utf8::CountCharacters(text->substr(0, offset))));
  }
};

// (text, pattern, replacement[, position, occurrence, match type]).  Occurrence zero means all.
class RegexpReplaceCall final : public RegexpCall {
 public:
  explicit RegexpReplaceCall(CallSpec spec) : RegexpCall(std::move(spec), 5) {}

 private:
  void Compute(ArgValues args, Column& result, size_t row) override {
    const std::string_view whole = args.get<std::string_view>(0);
    const std::string_view replacement = args.get<std::string_view>(2);
    const auto text = From(whole, IntOr(args, 3, 1));
    if (!text || !Compile(args)) return;
    const int64_t occurrence = IntOr(args, 4, 0);
    const int last_group = LastGroupIn(replacement);
    regexp_.Search(*text, std::min(last_group, regexp_.group_count()));
    std::string out;
    size_t copied = 0;
    while (regexp_.Next(std::max<int64_t>(occurrence, 1))) {
      if (last_group > regexp_.group_count()) {
        // TiDB wraps this error in itself.
        context().Fail(ErrorCode::kRegexp,
                       "Got error '[expression:1139]Got error '{}' from regexp' from regexp",
                       "Substitution number is out of range");
        return;
      }
      const size_t start = whole.size() - text->size() + regexp_.match_offset();
      out.append(whole.substr(copied, start - copied));
      if (!Expand(replacement, &out)) return;
      copied = start + regexp_.group(0).size();
      if (occurrence != 0) break;
    }
    out.append(whole.substr(copied));
    if (context().Fits(out.size())) result.Set(row, context().Keep(out));
  }

  // In a replacement, \0 to \9 are groups, and a backslash quotes any other byte.
  static int LastGroupIn(std::string_view replacement) {
    int last = 0;
    for (size_t i = 0; i + 1 < replacement.size(); ++i) {
      if (replacement[i] != '\\') continue;
      const char quoted = replacement[++i];
      if (quoted >= '0' && quoted <= '9') last = std::max(last, quoted - '0');
    }
    return last;
  }

  bool Expand(std::string_view replacement, std::string* out) {
    if (!regexp_.Spend(replacement.size())) return false;
    while (!replacement.empty() && replacement != "\\") {
      std::string_view piece = replacement.substr(0, replacement.find('\\'));
      replacement.remove_prefix(piece.size());
      if (piece.empty()) {
        const char quoted = replacement[1];
        piece =
            quoted >= '0' && quoted <= '9' ? regexp_.group(quoted - '0') : replacement.substr(1, 1);
        replacement.remove_prefix(2);
      }
      if (!context().Fits(2 * (out->size() + piece.size()))) return false;
      out->append(piece);
    }
    return true;
  }
};

}  // namespace

Signatures RegexpSignatures() {
  using enum EvalType;
  return {
      Custom<RegexpLikeCall>("RegexpLikeSig", kInt,
                             {.required = {kString, kString}, .optional = {kString}}),
      Custom<RegexpSubstrCall>("RegexpSubstrSig", kString,
                               {.required = {kString, kString}, .optional = {kInt, kInt, kString}}),
      Custom<RegexpInstrCall>(
          "RegexpInStrSig", kInt,
          {.required = {kString, kString}, .optional = {kInt, kInt, kInt, kString}}),
      Custom<RegexpReplaceCall>(
          "RegexpReplaceSig", kString,
          {.required = {kString, kString, kString}, .optional = {kInt, kInt, kString}}),
  };
}

}  // namespace tikv::copr
