// IF, CASE, IFNULL and COALESCE.  Each argument is evaluated only for the rows that need it.
#include "server/coprocessor/expr/families.h"

namespace tikv::copr {
namespace {

// Pairs of a condition and a value, then perhaps a default.  IF is one pair with a default.
class CaseWhen final : public Call {
 public:
  using Call::Call;

  const Column& Eval(Batch& batch, Rows rows) override {
    Column& result = ResultFor(batch);
    pending_.assign(rows.begin(), rows.end());
    for (size_t i = 0; i + 1 < arg_count() && !pending_.empty(); i += 2) {
      const Column& condition = arg(i).Eval(batch, pending_);
      taken_.clear();
      size_t kept = 0;
      for (const uint16_t row : pending_) {
        if (condition.null(row) || condition.get<int64_t>(row) == 0) {
          pending_[kept++] = row;
        } else {
          taken_.push_back(row);
        }
      }
      pending_.resize(kept);
      if (!taken_.empty()) result.Copy(arg(i + 1).Eval(batch, taken_), taken_);
    }
    if (arg_count() % 2 == 1 && !pending_.empty()) {
      result.Copy(arg(arg_count() - 1).Eval(batch, pending_), pending_);
    } else {
      for (const uint16_t row : pending_) result.SetNull(row);
    }
    return result;
  }

 private:
  std::vector<uint16_t> pending_;  // Rows for which no condition has been true yet.
  std::vector<uint16_t> taken_;
};

// The first argument that is not NULL.
class FirstNonNull : public Call {
 public:
  using Call::Call;

  const Column& Eval(Batch& batch, Rows rows) override { return Choose(batch, rows); }

 protected:
  Column& Choose(Batch& batch, Rows rows) {
    Column& result = ResultFor(batch);
    pending_.assign(rows.begin(), rows.end());
    for (size_t i = 0; i < arg_count() && !pending_.empty(); ++i) {
      result.Copy(arg(i).Eval(batch, pending_), pending_);
      std::erase_if(pending_, [&](uint16_t row) { return !result.null(row); });
    }
    return result;
  }

 private:
  std::vector<uint16_t> pending_;
};

// Unlike IFNULL, COALESCE gives a time the precision of its result type.
class CoalesceTime final : public FirstNonNull {
 public:
  using FirstNonNull::FirstNonNull;

  const Column& Eval(Batch& batch, Rows rows) override {
    Column& result = Choose(batch, rows);
    for (const uint16_t row : rows) {
      if (!result.null(row)) result.Set(row, result.get<DateTime>(row).WithFsp(type().fsp()));
    }
    return result;
  }
};

}  // namespace

Signatures ControlSignatures() {
  using enum EvalType;
  struct Names {
    EvalType type;
    std::string_view if_then, case_when, if_null, coalesce;
  };
  constexpr Names kNames[] = {
      {kInt, "IfInt", "CaseWhenInt", "IfNullInt", "CoalesceInt"},
      {kReal, "IfReal", "CaseWhenReal", "IfNullReal", "CoalesceReal"},
      {kDecimal, "IfDecimal", "CaseWhenDecimal", "IfNullDecimal", "CoalesceDecimal"},
      {kString, "IfString", "CaseWhenString", "IfNullString", "CoalesceString"},
      {kDateTime, "IfTime", "CaseWhenTime", "IfNullTime", "CoalesceTime"},
      {kDuration, "IfDuration", "CaseWhenDuration", "IfNullDuration", "CoalesceDuration"},
      {kJson, "IfJson", "CaseWhenJson", "IfNullJson", "CoalesceJson"},
  };
  Signatures list;
  for (const auto& [type, if_then, case_when, if_null, coalesce] : kNames) {
    list.push_back(Custom<CaseWhen>(if_then, type, {{kInt, type, type}}));
    list.push_back(Custom<CaseWhen>(case_when, type, {{}, {kInt, type}, 0, {type}}));
    list.push_back(Custom<FirstNonNull>(if_null, type, {{type, type}}));
    const auto make = type == kDateTime ? &Custom<CoalesceTime> : &Custom<FirstNonNull>;
    list.push_back(make(coalesce, type, {{}, {type}, 1}));
  }
  return list;
}

}  // namespace tikv::copr
