#include "operator/api/fields.h"

#include "lib/base/status.h"

namespace tikv_operator::api {

const Json* Find(const Json& object, std::initializer_list<const char*> path) {
  const Json* at = &object;
  for (const char* name : path) {
    if (!at->is_object()) return nullptr;
    const auto it = at->find(name);
    if (it == at->end()) return nullptr;
    at = &*it;
  }
  return at;
}

const Json& At(const Json& object, std::initializer_list<const char*> path) {
  static const Json* const kNull = new Json();
  const Json* found = Find(object, path);
  return found != nullptr ? *found : *kNull;
}

std::string TextAt(const Json& object, std::initializer_list<const char*> path) {
  const Json& found = At(object, path);
  return found.is_string() ? found.get<std::string>() : std::string();
}

std::optional<int64_t> IntegerAt(const Json& object, std::initializer_list<const char*> path) {
  const Json& found = At(object, path);
  return found.is_number_integer() ? std::optional(found.get<int64_t>()) : std::nullopt;
}

std::string ToText(const Json& json) {
  return json.dump(-1, ' ', false, Json::error_handler_t::replace);
}

std::string FormatTime(absl::Time time) {
  return absl::FormatTime("%Y-%m-%dT%H:%M:%SZ", time, absl::UTCTimeZone());
}

const Json* Reader::Member(const char* name) const {
  if (!json_.is_object()) Fail(path_, "an object");
  const Json& member = At(json_, {name});
  return member.is_null() ? nullptr : &member;
}

Reader Reader::operator[](const char* name) const {
  static const Json* const kEmpty = new Json(Json::object());
  const Json* member = Member(name);
  return {member != nullptr ? *member : *kEmpty, path_ + "." + name, status_};
}

std::vector<Reader> Reader::Items(const char* name) const {
  return Has(name) ? (*this)[name].Items() : std::vector<Reader>();
}

std::vector<Reader> Reader::Items() const {
  std::vector<Reader> items;
  if (!json_.is_array() && !json_.is_null()) Fail(path_, "a list");
  for (size_t i = 0; json_.is_array() && i < json_.size(); ++i) {
    items.emplace_back(json_[i], fmt::format("{}[{}]", path_, i), status_);
  }
  return items;
}

void Reader::Fail(const std::string& path, const char* wanted) const {
  if (status_->ok()) *status_ = tikv::InvalidArgument("{}: expected {}", path, wanted);
}

void Reader::Read(const Json& json, const std::string& path, std::string& value) const {
  if (!json.is_string()) return Fail(path, "a text");
  value = json.get_ref<const std::string&>();
}

void Reader::Read(const Json& json, const std::string& path, int64_t& value) const {
  if (!json.is_number_integer()) return Fail(path, "a whole number");
  value = json.get<int64_t>();
}

void Reader::Read(const Json& json, const std::string& path, uint64_t& value) const {
  if (!json.is_number_unsigned()) return Fail(path, "a non-negative whole number");
  value = json.get<uint64_t>();
}

void Reader::Read(const Json& json, const std::string& path, double& value) const {
  if (!json.is_number()) return Fail(path, "a number");
  value = json.get<double>();
}

void Reader::Read(const Json& json, const std::string& path, bool& value) const {
  if (!json.is_boolean()) return Fail(path, "true or false");
  value = json.get<bool>();
}

void Reader::Read(const Json& json, const std::string& path, absl::Time& value) const {
  const bool read =
      json.is_string() &&
      absl::ParseTime(absl::RFC3339_full, json.get_ref<const std::string&>(), &value, nullptr);
  if (!read) Fail(path, "a time such as 2026-08-11T09:30:00Z");
}

void Reader::Read(const Json& json, const std::string& path, absl::Duration& value) const {
  const bool read =
      json.is_string() && absl::ParseDuration(json.get_ref<const std::string&>(), &value);
  if (!read) Fail(path, "a duration such as 10m");
}

void Reader::Read(const Json& json, const std::string& path, RawJson& value) const {
  value.text = json.empty() ? "" : ToText(json);
}

std::optional<Json> Writer::Write(const std::string& value) {
  return value.empty() ? std::nullopt : std::optional<Json>(value);
}

std::optional<Json> Writer::Write(absl::Time value) {
  return value == kNever ? std::nullopt : std::optional<Json>(api::FormatTime(value));
}

std::optional<Json> Writer::Write(absl::Duration value) { return absl::FormatDuration(value); }

std::optional<Json> Writer::Write(const RawJson& value) {
  if (value.text.empty()) return std::nullopt;
  return Json::parse(value.text, nullptr, false);
}

}  // namespace tikv_operator::api
