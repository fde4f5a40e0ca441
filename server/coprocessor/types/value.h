// The C++ type of each EvalType, and what works on all of them.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <type_traits>

#include "server/coprocessor/types/date_time.h"
#include "server/coprocessor/types/decimal.h"
#include "server/coprocessor/types/field_type.h"
#include "server/coprocessor/types/float_vector.h"
#include "server/coprocessor/types/json.h"

namespace tikv::copr {

// An unsigned integer is held as the int64_t with the same bits; its FieldType tells them apart.
template <class T>
constexpr EvalType EvalTypeOf() {
  if constexpr (std::is_same_v<T, int64_t>)
    return EvalType::kInt;
  else if constexpr (std::is_same_v<T, double>)
    return EvalType::kReal;
  else if constexpr (std::is_same_v<T, Decimal>)
    return EvalType::kDecimal;
  else if constexpr (std::is_same_v<T, std::string_view>)
    return EvalType::kString;
  else if constexpr (std::is_same_v<T, DateTime>)
    return EvalType::kDateTime;
  else if constexpr (std::is_same_v<T, SqlDuration>)
    return EvalType::kDuration;
  else if constexpr (std::is_same_v<T, Json>)
    return EvalType::kJson;
  else {
    static_assert(std::is_same_v<T, FloatVector>);
    return EvalType::kVector;
  }
}

// Calls `visit` with a default value of the type's C++ type.
template <class Visitor>
decltype(auto) VisitType(EvalType type, Visitor&& visit) {
  switch (type) {
    case EvalType::kInt:
      return visit(int64_t{});
    case EvalType::kReal:
      return visit(double{});
    case EvalType::kDecimal:
      return visit(Decimal{});
    case EvalType::kString:
      return visit(std::string_view{});
    case EvalType::kDateTime:
      return visit(DateTime{});
    case EvalType::kDuration:
      return visit(SqlDuration{});
    case EvalType::kJson:
      return visit(Json{});
    case EvalType::kVector:
      break;
  }
  return visit(FloatVector{});
}

// The value, with the bytes that it points to (if any) copied into `storage`.
template <class T>
T Own(const T& value, std::string* storage) {
  if constexpr (std::is_same_v<T, std::string_view>) {
    return storage->assign(value);
  } else if constexpr (requires { value.bytes(); }) {
    return T::FromValid(storage->assign(value.bytes()));
  } else {
    return value;
  }
}

// Orders two values of one field type: negative, zero or positive.
template <class T>
int CompareValues(const T& a, const T& b, const FieldType& type) {
  const auto sign = [](auto x, auto y) { return (y < x) - (x < y); };
  if constexpr (std::is_same_v<T, int64_t>) {
    const bool is_unsigned = type.is_unsigned() || type.is_hybrid();
    return is_unsigned ? sign(static_cast<uint64_t>(a), static_cast<uint64_t>(b)) : sign(a, b);
  } else if constexpr (std::is_same_v<T, std::string_view>) {
    return type.collation->Compare(a, b);
  } else if constexpr (std::is_same_v<T, DateTime>) {
    return sign(a.order(), b.order());
  } else if constexpr (requires { a.Compare(b); }) {
    return a.Compare(b);
  } else {
    return sign(a, b);
  }
}

}  // namespace tikv::copr
