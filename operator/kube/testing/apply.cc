#include "operator/kube/testing/apply.h"

#include <absl/strings/str_split.h>

namespace tikv_operator::kube {
namespace {

void RemoveUnwanted(const Json& applied, const Json& wanted, Json* object) {
  if (!applied.is_object() || !object->is_object()) return;
  for (const auto& [name, before] : applied.items()) {
    const auto here = object->find(name);
    if (here == object->end()) continue;
    const auto now = wanted.find(name);
    if (now == wanted.end()) {
      // Members below that others have set stay.
      if (before.is_object()) RemoveUnwanted(before, Json::object(), &*here);
      if (!before.is_object() || here->empty()) object->erase(name);
    } else if (now->is_object()) {
      RemoveUnwanted(before, *now, &*here);
    }
  }
}

void Merge(const Json& wanted, Json* object) {
  for (const auto& [name, value] : wanted.items()) {
    Json& place = (*object)[name];
    if (value.is_object() && place.is_object()) {
      Merge(value, &place);
    } else {
      place = value;
    }
  }
}

}  // namespace

void ApplyOwned(const Json& applied, const Json& wanted, Json* object) {
  RemoveUnwanted(applied, wanted, object);
  Merge(wanted, object);
}

bool ApplyJsonPatch(const Json& patch, Json* object) {
  try {
    *object = object->patch(patch);
    return true;
  } catch (const Json::exception&) {
    return false;
  }
}

bool Selects(const std::string& selector, const Json& object) {
  const std::vector<std::string> parts = absl::StrSplit(selector, ',', absl::SkipEmpty());
  for (const std::string& part : parts) {
    const size_t equals = part.find('=');
    const bool wanted = equals == std::string::npos || equals == 0 || part[equals - 1] != '!';
    const std::string name =
        part.substr(0, equals == std::string::npos ? equals : equals - !wanted);
    const Json* label = Find(object, {"metadata", "labels", name.c_str()});
    if (equals == std::string::npos) {
      if (label == nullptr) return false;
    } else if ((label != nullptr && *label == part.substr(equals + 1)) != wanted) {
      return false;
    }
  }
  return true;
}

}  // namespace tikv_operator::kube
