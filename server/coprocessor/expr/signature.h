// Signature: one typed variant of a SQL function, such as PlusInt.  Each family of functions lists
// its signatures in a table, using one of three forms:
//
//   Scalar("Sqrt", Sqrt)                            a fixed number of arguments
//   Variadic("Concat", {{}, {kString}, 1}, Concat)  any number
//   Custom<Like>("LikeSig", kInt, {{kString, kString, kInt}})   a subclass of Call or RowCall
#pragma once

#include <optional>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "server/coprocessor/expr/call.h"

namespace tikv::copr {

// The arguments that a signature takes.
struct Parameters {
  bool Accepts(size_t count) const;
  // The type of argument `i` of `count`.  REQUIRES: Accepts(count).
  EvalType TypeAt(size_t i, size_t count) const;

  std::vector<EvalType> required;
  // After those, this group repeats.
  std::vector<EvalType> repeated = {};
  size_t min_repeats = 0;
  // After those, any prefix of this list.  With `repeated`, it must be the shorter of the two.
  std::vector<EvalType> optional = {};
  // The arguments keep the types that they have, and only their number is checked.
  bool any_type = false;
};

// Plain data; the tables live for the whole process.
struct Signature {
  using AnyFunction = void (*)();

  std::string_view name;  // As in tipb.ScalarFuncSig.
  EvalType result = EvalType::kInt;
  Parameters parameters;
  ExpressionPtr (*make)(CallSpec spec, AnyFunction function) = nullptr;
  AnyFunction function = nullptr;
};

using Signatures = std::vector<Signature>;

namespace internal {

// A parameter that is never NULL.
template <class T>
struct Parameter {
  using Value = T;
  static bool Skips(ArgValues args, size_t i) { return args.null(i); }
  static const T& Read(ArgValues args, size_t i) { return args.get<T>(i); }
};

// A parameter that may be NULL.
template <class T>
struct Parameter<std::optional<T>> {
  using Value = T;
  static bool Skips(ArgValues, size_t) { return false; }
  static std::optional<T> Read(ArgValues args, size_t i) {
    return args.null(i) ? std::nullopt : std::optional<T>(args.get<T>(i));
  }
};

template <class T>
using ParameterFor = Parameter<std::remove_cvref_t<T>>;

// Calls a function pointer, so that all signatures with the same types share one instantiation.
template <class Result, class... Args>
class FunctionCall final : public RowCall {
 public:
  using Function = std::optional<Result> (*)(const Call&, Args...);

  static ExpressionPtr Make(CallSpec spec, Signature::AnyFunction function) {
    return ExpressionPtr(new FunctionCall(std::move(spec), reinterpret_cast<Function>(function)));
  }

 private:
  FunctionCall(CallSpec spec, Function function) : RowCall(std::move(spec)), function_(function) {}

  void Compute(ArgValues args, Column& result, size_t row) override {
    if constexpr ((std::is_same_v<Args, ArgValues> || ...)) {
      result.Set(row, function_(*this, args));
    } else {
      result.Set(row, Apply(args, std::index_sequence_for<Args...>()));
    }
  }
  template <size_t... I>
  std::optional<Result> Apply([[maybe_unused]] ArgValues args, std::index_sequence<I...>) {
    if ((ParameterFor<Args>::Skips(args, I) || ...)) return std::nullopt;
    return function_(*this, ParameterFor<Args>::Read(args, I)...);
  }

  const Function function_;
};

}  // namespace internal

// The types are those of `function`, which returns nullopt for NULL.  If an argument is NULL, so is
// the result, unless the function takes that argument as a std::optional.
template <class Result, class... Args>
Signature Scalar(std::string_view name, std::optional<Result> (*function)(const Call&, Args...)) {
  return {name,
          EvalTypeOf<Result>(),
          {{EvalTypeOf<typename internal::ParameterFor<Args>::Value>()...}},
          &internal::FunctionCall<Result, Args...>::Make,
          reinterpret_cast<Signature::AnyFunction>(function)};
}

// `function` sees NULL arguments too.
template <class Result>
Signature Variadic(std::string_view name, Parameters parameters,
                   std::optional<Result> (*function)(const Call&, ArgValues)) {
  return {name, EvalTypeOf<Result>(), std::move(parameters),
          &internal::FunctionCall<Result, ArgValues>::Make,
          reinterpret_cast<Signature::AnyFunction>(function)};
}

// `Class` is constructed from a CallSpec.
template <class Class>
Signature Custom(std::string_view name, EvalType result, Parameters parameters) {
  return {name, result, std::move(parameters), [](CallSpec spec, Signature::AnyFunction) {
            return ExpressionPtr(new Class(std::move(spec)));
          }};
}

// Null if there is none of that name.  Thread-safe.
const Signature* FindSignature(std::string_view name);
const Signatures& AllSignatures();

// Checks the arguments against the signature and builds the call.  ENUM, SET and BIT arguments are
// read as strings where the signature wants that.  Returns null, with the context failed, if they
// do not fit.
ExpressionPtr MakeCall(EvalContext* context, const Signature& signature, FieldType type,
                       std::vector<ExpressionPtr> args, bool in_union = false);

// `expression` as that type, if it has it, is a NULL, or is an ENUM, SET or BIT.  Otherwise null.
ExpressionPtr Coerce(EvalContext* context, ExpressionPtr expression, EvalType type);

}  // namespace tikv::copr
