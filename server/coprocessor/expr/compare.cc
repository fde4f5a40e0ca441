// The comparison operators and IN.
#include <absl/container/flat_hash_set.h>
#include <absl/strings/string_view.h>

#include <array>
#include <bit>
#include <cmath>

#include "server/coprocessor/expr/families.h"

namespace tikv::copr {
namespace {

// Orders a value of a call's first argument against one of another argument: negative, zero or
// positive.
class ArgumentOrder {
 public:
  ArgumentOrder(const Call& call, size_t right)
      : collation_(call.collation()),
        left_signed_(!call.arg_type(0).is_unsigned()),
        right_signed_(!call.arg_type(right).is_unsigned()) {}

  int operator()(int64_t a, int64_t b) const {
    const int by_sign = (right_signed_ & (b < 0)) - (left_signed_ & (a < 0));
    return 2 * by_sign + Sign(static_cast<uint64_t>(a), static_cast<uint64_t>(b));
  }
  // NaN is less than every number.
  int operator()(double a, double b) const { return Sign(a, b) + std::isnan(b) - std::isnan(a); }
  int operator()(std::string_view a, std::string_view b) const { return collation_.Compare(a, b); }
  int operator()(DateTime a, DateTime b) const { return Sign(a.order(), b.order()); }
  int operator()(SqlDuration a, SqlDuration b) const { return Sign(a.nanos, b.nanos); }
  int operator()(const Decimal& a, const Decimal& b) const { return a.Compare(b); }
  int operator()(Json a, Json b) const { return a.Compare(b); }
  int operator()(FloatVector a, FloatVector b) const { return a.Compare(b); }

 private:
  template <class T>
  static int Sign(T a, T b) {
    return (a > b) - (a < b);
  }

  const Collation& collation_;
  const bool left_signed_;
  const bool right_signed_;
};

// The cases in which a comparison operator is true.
struct Relation {
  bool less = false;
  bool equal = false;
  bool greater = false;
  bool null_safe = false;  // NULL is a value that equals only itself.
};

template <class T>
class Comparison final : public Call {
 public:
  Comparison(CallSpec spec, Relation relation) : Call(std::move(spec)), relation_(relation) {}

  const Column& Eval(Batch& batch, Rows rows) override {
    const Column& left = arg(0).Eval(batch, rows);
    const Column& right = arg(1).Eval(batch, rows);
    Column& result = ResultFor(batch);
    const ArgumentOrder order(*this, 1);
    const int64_t outcomes[] = {relation_.less, relation_.equal, relation_.greater};
    for (const uint16_t row : rows) {
      if (!left.null(row) && !right.null(row)) {
        const int sign = order(left.get<T>(row), right.get<T>(row));
        result.Set(row, outcomes[(sign >= 0) + (sign > 0)]);
      } else if (relation_.null_safe) {
        result.Set(row, int64_t{left.null(row) && right.null(row)});
      } else {
        result.SetNull(row);
      }
    }
    return result;
  }

 private:
  const Relation relation_;
};

template <Relation kRelation>
ExpressionPtr MakeComparison(CallSpec spec, Signature::AnyFunction) {
  return ExpressionPtr(VisitType(spec.args[0]->eval_type(), [&]<class T>(T) -> Expression* {
    return new Comparison<T>(std::move(spec), kRelation);
  }));
}

// The literals of an IN list, hashed by a key that equal values share.
class LiteralSet {
 public:
  explicit LiteralSet(const Collation& collation) : collation_(collation) {}

  bool empty() const { return numbers_.empty() && texts_.empty(); }
  // These two take any type but JSON and vectors.  Insert returns about how many bytes it used.
  size_t Insert(const auto& value) { return InsertKey(Key(value)); }
  bool Contains(const auto& value) { return HasKey(Key(value)); }

 private:
  static uint64_t Key(int64_t value) { return static_cast<uint64_t>(value); }
  static uint64_t Key(double value) { return value == 0 ? 0 : std::bit_cast<uint64_t>(value); }
  static uint64_t Key(DateTime value) { return value.order(); }
  static uint64_t Key(SqlDuration value) { return static_cast<uint64_t>(value.nanos); }
  std::string_view Key(std::string_view value) { return collation_.SortKey(value, &buffer_); }
  std::string_view Key(const Decimal& value) {
    buffer_.clear();
    value.AppendHashKey(&buffer_);
    return buffer_;
  }

  size_t InsertKey(uint64_t key) {
    numbers_.insert(key);
    return 2 * sizeof key;
  }
  size_t InsertKey(std::string_view key) {
    texts_.insert({keys_.Copy(key).data(), key.size()});
    return 2 * sizeof(std::string) + key.size();
  }
  bool HasKey(uint64_t key) const { return numbers_.contains(key); }
  bool HasKey(std::string_view key) const { return texts_.contains({key.data(), key.size()}); }

  const Collation& collation_;
  absl::flat_hash_set<uint64_t> numbers_;
  absl::flat_hash_set<absl::string_view> texts_;  // Views of keys_.
  Arena keys_;
  std::string buffer_;
};

template <class T>
class InList final : public Call {
 public:
  explicit InList(CallSpec spec) : Call(std::move(spec)), literals_(collation()) {
    for (size_t i = 1; i < arg_count() && !context().failed(); ++i) {
      const Column* literal = arg(i).constant();
      if (literal != nullptr && literal->null(0)) {
        has_null_literal_ = true;
      } else if (literal == nullptr || !kHashable) {
        others_.push_back(i);
      } else if constexpr (kHashable) {
        // A negative number has the key of a large unsigned one, but does not equal it.
        const T& value = literal->get<T>(0);
        if (ArgumentOrder(*this, i)(value, value) == 0) context().Charge(literals_.Insert(value));
      }
    }
  }

  const Column& Eval(Batch& batch, Rows rows) override {
    const Column& needle = arg(0).Eval(batch, rows);
    Column& result = ResultFor(batch);
    for (const uint16_t row : rows) {
      const bool found = !needle.null(row) && IsLiteral(needle.get<T>(row));
      const bool unknown = needle.null(row) || (has_null_literal_ && !found);
      unknown ? result.SetNull(row) : result.Set(row, int64_t{found});
    }
    for (const size_t i : others_) {
      if (context().failed()) break;
      const Column& item = arg(i).Eval(batch, rows);
      const ArgumentOrder order(*this, i);
      for (const uint16_t row : rows) {
        if (needle.null(row) || (!result.null(row) && result.get<int64_t>(row) == 1)) continue;
        if (item.null(row)) {
          result.SetNull(row);
        } else if (order(needle.get<T>(row), item.get<T>(row)) == 0) {
          result.Set(row, int64_t{1});
        }
      }
    }
    return result;
  }

 private:
  // JSON numbers compare with a tolerance, so no key stands for all the values that equal one.
  static constexpr bool kHashable = !std::is_same_v<T, Json>;

  bool IsLiteral(const T& value) {
    if constexpr (kHashable) return !literals_.empty() && literals_.Contains(value);
    return false;
  }

  LiteralSet literals_;
  bool has_null_literal_ = false;
  std::vector<size_t> others_;  // The arguments that are compared one by one.
};

template <class T>
Signature InSignature(std::string_view name) {
  return Custom<InList<T>>(name, EvalType::kInt, {{EvalTypeOf<T>()}, {EvalTypeOf<T>()}, 1});
}

}  // namespace

Signatures CompareSignatures() {
  struct Operator {
    decltype(Signature::make) make;
    std::array<std::string_view, 8> names;  // In the order of EvalType.
  };
  static constexpr Operator kOperators[] = {
      {MakeComparison<Relation{.less = true}>,
       {"LTInt", "LTReal", "LTDecimal", "LTString", "LTTime", "LTDuration", "LTJson",
        "LTVectorFloat32"}},
      {MakeComparison<Relation{.less = true, .equal = true}>,
       {"LEInt", "LEReal", "LEDecimal", "LEString", "LETime", "LEDuration", "LEJson",
        "LEVectorFloat32"}},
      {MakeComparison<Relation{.greater = true}>,
       {"GTInt", "GTReal", "GTDecimal", "GTString", "GTTime", "GTDuration", "GTJson",
        "GTVectorFloat32"}},
      {MakeComparison<Relation{.equal = true, .greater = true}>,
       {"GEInt", "GEReal", "GEDecimal", "GEString", "GETime", "GEDuration", "GEJson",
        "GEVectorFloat32"}},
      {MakeComparison<Relation{.equal = true}>,
       {"EQInt", "EQReal", "EQDecimal", "EQString", "EQTime", "EQDuration", "EQJson",
        "EQVectorFloat32"}},
      {MakeComparison<Relation{.less = true, .greater = true}>,
       {"NEInt", "NEReal", "NEDecimal", "NEString", "NETime", "NEDuration", "NEJson",
        "NEVectorFloat32"}},
      {MakeComparison<Relation{.equal = true, .null_safe = true}>,
       {"NullEQInt", "NullEQReal", "NullEQDecimal", "NullEQString", "NullEQTime", "NullEQDuration",
        "NullEQJson", "NullEQVectorFloat32"}},
  };
  Signatures list = {
      InSignature<int64_t>("InInt"),     InSignature<double>("InReal"),
      InSignature<Decimal>("InDecimal"), InSignature<std::string_view>("InString"),
      InSignature<DateTime>("InTime"),   InSignature<SqlDuration>("InDuration"),
      InSignature<Json>("InJson"),
  };
  for (const Operator& op : kOperators) {
    for (size_t i = 0; i < op.names.size(); ++i) {
      const auto type = static_cast<EvalType>(i);
      list.push_back({op.names[i], EvalType::kInt, {{type, type}}, op.make});
    }
  }
  return list;
}

}  // namespace tikv::copr
