// How the operator's own kinds are read: metadata, spec and status.
#pragma once

#include "lib/base/status.h"
#include "operator/api/meta.h"

namespace tikv_operator::api {

template <class T>
absl::StatusOr<T> ParseCustom(const Json& object) {
  T out;
  ASSIGN_OR_RETURN(out.meta, Meta::Parse(object));
  out.meta.Trim();
  absl::Status status;
  Reader reader(object, std::string(T::kResource.kind), &status);
  reader("spec", out.spec);
  reader("status", out.status);
  if (!status.ok()) return status;
  return out;
}

}  // namespace tikv_operator::api
