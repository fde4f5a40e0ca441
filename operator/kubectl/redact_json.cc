#include <fmt/core.h>
#include <re2/re2.h>

#include "operator/kube/object.h"
#include "operator/kubectl/redact.h"
#include "operator/spec/names.h"
#include "operator/spec/settings.h"

namespace tikv_operator::kubectl {
namespace {

using api::Json;

void RedactValue(const std::string& name, int depth, Json* value);

// What is empty stays, such as the open end of a key range.
void Hide(Json* value) {
  if (value->empty() || value->is_boolean() || *value == "") return;
  *value = value->is_array() ? Json::array({kRedacted}) : Json(kRedacted);
}

// Others may hold anything, such as a copy of the whole manifest.
bool IsKnownAnnotation(const std::string& name) {
  static const LazyRE2 kKnown = {
      R"(^(?:tikv\.org|meta\.helm\.sh|(?:pv|volume|cluster-autoscaler)\.kubernetes\.io)/)"};
  return RE2::PartialMatch(name, *kKnown) && name != "tikv.org/helm-values";
}

// `object` is the member `parent` of another, or an element of that list.
bool IsPrivateMember(const std::string& parent, const Json& object, const std::string& name) {
  static const LazyRE2 kKeys = {"(?i)(?:start|end)[-_]?key|buckets"};
  if (parent == "annotations") return !IsKnownAnnotation(name);
  if (parent == "env" || parent == "httpHeaders") return name == "value";
  if (parent == "terminated") return name == "message";  // The end of a log, cut anywhere.
  if (parent == "volumeAttributes" || parent == "options" || parent == "binaryData") return true;
  if (parent == "data" && object[name].is_string()) return name != "config.toml";
  if (parent == "httpGet" && name == "path")
    return kube::TextAt(object, {"path"}).find('?') != name.npos;
  if (name == "args") return !IsOwnContainer(kube::TextAt(object, {"name"}));
  return name == "command" || RE2::FullMatch(name, *kKeys) ||
         (NamesCredential(name) && !object[name].is_object());
}

// One setting a line, without the comments.
std::string RedactToml(const std::string& toml, int depth) {
  Json settings = spec::ReadSettings(toml);
  if (settings.empty()) return toml.empty() ? "" : kRedacted;
  RedactValue("", depth + 1, &settings);
  std::string out;
  for (const auto& [key, value] : settings.items())
    out += fmt::format("{} = {}\n", key, kube::ToText(value));
  return out;
}

std::string RedactString(const std::string& name, int depth, const std::string& text) {
  if (name == "config" || name == "config.toml") return RedactToml(text, depth);
  if (!text.starts_with('{')) return RedactText(text);
  Json inner = Json::parse(text, nullptr, false);  // Such as the specs in status.rollout.
  if (inner.is_discarded()) return kRedacted;
  RedactValue(name, depth + 1, &inner);
  return kube::ToText(inner);
}

void RedactValue(const std::string& name, int depth, Json* value) {
  constexpr int kMaxDepth = 64;
  if (depth > kMaxDepth) {
    Hide(value);
  } else if (value->is_string()) {
    *value = RedactString(name, depth, value->get<std::string>());
  } else if (value->is_array()) {
    for (Json& element : *value) RedactValue(name, depth + 1, &element);
  } else if (value->is_object()) {
    value->erase("managedFields");
    for (const auto& member : value->items()) {
      IsPrivateMember(name, *value, member.key())
          ? Hide(&member.value())
          : RedactValue(member.key(), depth + 1, &member.value());
    }
  }
}

// It may quote the output of a probe or hook.
bool IsEventOfOtherProgram(const Json& object) {
  static const LazyRE2 kContainer = {R"(\{(.*)\})"};
  std::string container;
  return RE2::PartialMatch(kube::TextAt(object, {"involvedObject", "fieldPath"}), *kContainer,
                           &container) &&
         !IsOwnContainer(container);
}

}  // namespace

bool IsOwnContainer(std::string_view name) {
  return name == spec::kPd || name == spec::kTikv || name == api::kCtl || name == api::kPreflight ||
         name == "operator";
}

Json RedactJson(Json value) {
  if (IsEventOfOtherProgram(value)) value["message"] = kRedacted;
  RedactValue("", 0, &value);
  return value;
}

}  // namespace tikv_operator::kubectl
