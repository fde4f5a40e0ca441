// JSON that others wrote: bodies of requests, and what any etcd client may have put into the store.
#pragma once

#include <absl/status/statusor.h>

#include <nlohmann/json.hpp>
#include <optional>
#include <string_view>
#include <type_traits>

namespace tikv::pd {

// InvalidArgument for what is no JSON, OutOfRange for what is nested more than 64 deep: copying and
// writing recurse, so that a text of brackets only would exhaust the stack.
absl::StatusOr<nlohmann::ordered_json> ParseJson(std::string_view text);

// Whole, not negative, below 2^64; floats that are whole count.
std::optional<uint64_t> AsUint(const nlohmann::ordered_json& value);

// A member of an object; `missing` when it is not there or of another type.  The library's own
// value() throws for the latter.
template <class T>
T JsonMember(const nlohmann::ordered_json& object, const char* name, T missing) {
  auto it = object.find(name);
  if (it == object.end()) return missing;
  if constexpr (std::is_same_v<T, bool>) {
    return it->is_boolean() ? it->template get<bool>() : missing;
  } else if constexpr (std::is_integral_v<T>) {
    return it->is_number_integer() ? it->template get<T>() : missing;
  } else {
    return it->is_string() ? it->template get<T>() : missing;
  }
}

}  // namespace tikv::pd
