#include "operator/spec/user_metadata.h"

#include <absl/strings/ascii.h>

#include <algorithm>

#include "lib/base/status.h"
#include "operator/api/core.h"

namespace tikv_operator::spec {
namespace {

using api::Json;

bool IsOwnKey(const std::string& key) {
  return (key.starts_with("tikv.org/") && key != "tikv.org/client-of") ||
         key == api::kComponentLabel || key == api::kAppInstanceLabel ||
         key == "app.kubernetes.io/name" || key == "app.kubernetes.io/managed-by" ||
         api::PruneGuards().contains(key);
}

bool IsWord(std::string_view text, std::string_view punctuation, size_t longest) {
  const auto allowed = [&](char c) {
    return absl::ascii_isalnum(c) || punctuation.find(c) != std::string_view::npos;
  };
  return !text.empty() && text.size() <= longest && absl::ascii_isalnum(text.front()) &&
         absl::ascii_isalnum(text.back()) && std::ranges::all_of(text, allowed);
}

bool IsName(std::string_view text) { return IsWord(text, "-_.", 63); }

bool IsKey(std::string_view key) {
  const size_t slash = key.find('/');
  if (slash == std::string_view::npos) return IsName(key);
  const std::string_view prefix = key.substr(0, slash);
  return IsWord(prefix, "-.", 253) && std::ranges::none_of(prefix, absl::ascii_isupper) &&
         IsName(key.substr(slash + 1));
}

}  // namespace

absl::Status CheckUserMetadata(const api::UserMetadata& given, std::string_view field) {
  for (const auto* entries : {&given.labels, &given.annotations}) {
    for (const auto& [key, value] : *entries) {
      if (!IsKey(key)) return tikv::InvalidArgument("{}: \"{}\" is not a valid key", field, key);
      if (IsOwnKey(key))
        return tikv::InvalidArgument("{}: remove {}, which the operator manages", field, key);
      if (entries == &given.labels && !value.empty() && !IsName(value))
        return tikv::InvalidArgument("{}: \"{}\" is not a valid label value", field, value);
    }
  }
  return absl::OkStatus();
}

api::UserMetadata LabelsOfTemplate(const api::RawJson& pod_template) {
  api::UserMetadata out;
  const Json pod = Json::parse(pod_template.text, nullptr, false);
  for (const auto& label : api::At(pod, {"metadata", "labels"}).items()) {
    if (label.value().is_string() && !IsOwnKey(label.key()))
      out.labels[label.key()] = label.value().get<std::string>();
  }
  return out;
}

std::optional<Json> UserMetadataPatch(const api::Meta& there, const api::UserMetadata& wanted) {
  const Json now = api::ToJson(wanted);
  const std::string record = wanted == api::UserMetadata() ? "" : now.dump();
  const std::string& recorded = there.Annotation(api::kUserMetadataAnnotation);
  if (recorded == record && !there.user_metadata_changed) return std::nullopt;
  const Json before = Json::parse(recorded, nullptr, false);
  Json patch;
  for (const char* kind : {"labels", "annotations"}) {
    for (const auto& entry : api::At(before, {kind}).items()) {
      if (!IsOwnKey(entry.key())) patch[kind][entry.key()] = nullptr;
    }
    for (const auto& entry : api::At(now, {kind}).items()) patch[kind][entry.key()] = entry.value();
  }
  patch["annotations"][api::kUserMetadataAnnotation] = record.empty() ? Json() : Json(record);
  return patch;
}

void AddUserMetadata(const api::UserMetadata& wanted, Json* object) {
  if (const auto patch = UserMetadataPatch({}, wanted)) (*object)["metadata"].merge_patch(*patch);
}

}  // namespace tikv_operator::spec
