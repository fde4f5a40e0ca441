// How objects are read, and what the operator's own kinds consist of.
#pragma once

#include "lib/base/status.h"
#include "operator/api/resource.h"

namespace tikv_operator::api {

// Parses the metadata of a T, and has `read(reader, object)` fill in the rest.  The labels and
// annotations are trimmed after that, unless `trim` is false.
template <class T, class Read>
absl::StatusOr<T> ParseObject(const Json& json, Read read, bool trim = true) {
  T out;
  ASSIGN_OR_RETURN(out.meta, Meta::Parse(json));
  absl::Status status;
  read(Reader(json, std::string(T::kResource.kind), &status), out);
  RETURN_IF_ERROR(status);
  if (trim) out.meta.Trim();
  return out;
}

template <class T>
absl::StatusOr<T> ParseCustom(const Json& json) {
  return ParseObject<T>(json, [](const Reader& reader, T& out) {
    reader("spec", out.spec);
    reader("status", out.status);
  });
}

// An object of one of the operator's own kinds.
template <const Resource& kKind, class Spec, class Status>
struct Custom {
  static constexpr const Resource& kResource = kKind;
  Meta meta;
  Spec spec;
  Status status;

  static absl::StatusOr<Custom> Parse(const Json& object) { return ParseCustom<Custom>(object); }
};

}  // namespace tikv_operator::api
