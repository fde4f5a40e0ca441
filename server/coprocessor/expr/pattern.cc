// LIKE.  The regular-expression functions are in regexp_functions.cc.
#include "server/coprocessor/expr/families.h"
#include "server/coprocessor/expr/regexp_functions.h"
#include "server/coprocessor/types/like_pattern.h"

namespace tikv::copr {
namespace {

// The arguments are the text, the pattern and the escape character.
class LikeCall final : public Call {
 public:
  explicit LikeCall(CallSpec spec) : Call(std::move(spec)), pattern_(collation()) {
    const Column* pattern = arg(1).constant();
    const Column* escape = arg(2).constant();
    fixed_ = pattern != nullptr && escape != nullptr && Prepare(*pattern, *escape, 0);
  }

  const Column& Eval(Batch& batch, Rows rows) override {
    const Column& texts = arg(0).Eval(batch, rows);
    const Column& patterns = arg(1).Eval(batch, rows);
    const Column& escapes = arg(2).Eval(batch, rows);
    Column& result = ResultFor(batch);
    EvalContext& request = context();
    for (const uint16_t row : rows) {
      if (request.failed() || texts.null(row) || !(fixed_ || Prepare(patterns, escapes, row))) {
        result.SetNull(row);
        continue;
      }
      const std::string_view text = texts.get<std::string_view>(row);
      const std::optional<bool> matches = pattern_.Matches(text);
      request.CountWork(text.size());
      if (!matches)
        context().Fail(ErrorCode::kOutOfResources, "the LIKE pattern takes too long to match");
      result.Set<int64_t>(row, int64_t{matches.value_or(false)});
    }
    return result;
  }

 private:
  // Compiles the pattern of that row.  False if it is NULL or too large.
  bool Prepare(const Column& patterns, const Column& escapes, size_t row) {
    if (patterns.null(row) || escapes.null(row)) return false;
    const std::string_view pattern = patterns.get<std::string_view>(row);
    if (pattern.size() > longest_) {
      const size_t growth = pattern.size() - std::exchange(longest_, pattern.size());
      if (!context().Charge(growth * LikePattern::kBytesPerPatternByte)) return false;
    }
    pattern_.Compile(pattern, static_cast<uint8_t>(escapes.get<int64_t>(row)));
    return true;
  }

  LikePattern pattern_;
  size_t longest_ = 0;  // The pattern length that the request has been charged for.
  bool fixed_ = false;
};

}  // namespace

Signatures PatternSignatures() {
  using enum EvalType;
  Signatures signatures = RegexpSignatures();
  signatures.push_back(Custom<LikeCall>("LikeSig", kInt, {{kString, kString, kInt}}));
  return signatures;
}

}  // namespace tikv::copr
