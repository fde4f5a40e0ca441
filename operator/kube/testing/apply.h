// What the API server's ways of patching make of an object.  Pure.
#pragma once

#include <string>

#include "operator/kube/object.h"

namespace tikv_operator::kube {

// Server-side apply, cut down: `applied` is what the manager has applied before (null: nothing).
// Members that it had and `wanted` has not are removed, then `wanted` is merged; lists are one
// value each.
void ApplyOwned(const Json& applied, const Json& wanted, Json* object);

// RFC 6902; false: a test failed or a path is not there.
bool ApplyJsonPatch(const Json& patch, Json* object);

// "a=b,c!=d,e": whether an object with these labels is meant.
bool Selects(const std::string& selector, const Json& object);

}  // namespace tikv_operator::kube
